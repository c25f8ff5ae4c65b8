"""The checker of the manual's Java example tells two attempts at one order apart."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

import pytest

from tests.interop.agent import java_built
from tests.testkit.paths import ROOT

pytestmark = pytest.mark.ci

EXAMPLE = ROOT / "deploy/examples/java/FirstTransaction.java"
ATTEMPTS = """
import org.apache.rocketmq.common.message.MessageExt;

public class Attempts {
    static MessageExt attempt(String transactionId) {
        MessageExt message = new MessageExt();
        message.setKeys("order-1");
        message.setTransactionId(transactionId);
        return message;
    }

    public static void main(String[] arguments) {
        FirstTransaction listener = new FirstTransaction();
        listener.executeLocalTransaction(attempt("succeeded"), null);
        System.out.println(listener.checkLocalTransaction(attempt("timed out")));
        System.out.println(listener.checkLocalTransaction(attempt("succeeded")));
    }
}
"""


@unittest.skipUnless(java_built("5.5.0"), "rocketmq-client 5.5.0 is not available")
class ExampleChecker(unittest.TestCase):
    def test_it_commits_only_the_attempt_that_paid(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="raftmq-test-")))
        (folder / "Attempts.java").write_text(ATTEMPTS)
        class_path = f"{folder}:{os.environ['RAFTMQ_INTEROP']}/java-5.5.0/lib/*"
        subprocess.run(["javac", "-proc:none", "-cp", class_path, "-d", folder, EXAMPLE,
                        folder / "Attempts.java"], check=True)
        answers = subprocess.check_output(["java", "-cp", class_path, "Attempts"], text=True)
        self.assertEqual(answers.split(), ["UNKNOW", "COMMIT_MESSAGE"])
