"""The fixtures that every test may ask for, and the plugins that every run loads."""

import contextlib
import os

import pytest

from tests.testkit.cluster import BINARIES, Cluster
from tests.testkit.paths import BUILT

pytest_plugins = [f"tests.testkit.plugins.{name}"
                  for name in ("isolation", "reporting", "unittest_cases")]


def pytest_report_header():
    return [f"programs: {os.path.normpath(BINARIES)}", f"RocketMQ's clients: {BUILT}"]


@pytest.fixture
def start_cluster():
    """A function that takes the options of Cluster, and returns one that is ready. It is stopped
    after the test, which fails if a server has crashed."""
    with contextlib.ExitStack() as stack:
        def start(**options):
            cluster = stack.enter_context(Cluster(**options))
            cluster.wait_ready()
            return cluster

        yield start


@pytest.fixture
def cluster(start_cluster):
    """The default cluster: three nodes, three broker groups, secured."""
    return start_cluster(secured=True)
