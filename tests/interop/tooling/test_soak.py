"""The soak notices a planted loss, and a short one passes through all its phases."""

import subprocess
import unittest

import pytest

from tests.interop.agent import java_built
from tests.testkit.paths import TESTS

RUN = TESTS / "soak/run"


@pytest.mark.long
class Soak(unittest.TestCase):
    def soak(self, *options):
        if not java_built("5.5.0"):
            self.skipTest("Java or rocketmq-client 5.5.0 could not be had")
        done = subprocess.run([RUN, *options], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout)

    def test_a_planted_loss_is_noticed(self):
        self.soak("--self-test")

    def test_a_short_soak(self):
        self.soak("--minutes", "4")
