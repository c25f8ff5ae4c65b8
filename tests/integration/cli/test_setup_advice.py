"""What the CLI tells someone who is setting up a cluster."""

import shlex
import tempfile
import unittest

from tests.testkit.cli.dev import run
from tests.testkit.cluster import Cluster, wait_for

NOT_FOUND = 3


class FirstAdvice(unittest.TestCase):
    def test_cluster_init_ends_with_a_command_that_reaches_the_cluster(self):
        directory = self.enterContext(tempfile.TemporaryDirectory(prefix="it's $mine "))
        printed = run("cluster", "init", "a", "b", "::1", "-D", directory)
        self.assertEqual(shlex.split(printed.splitlines()[-1]),
                         ["raftmq", "doctor", "-n", "a:9876,b:9876,[::1]:9876",
                          "--credentials", f"{directory}/a/admin.credentials"])

    def test_a_send_before_any_broker_has_started_names_that_cause(self):
        with Cluster(nodes=0) as cluster:
            wait_for("the nameserver", lambda: "knows no broker group" in cluster.cli(
                "topic", "create", "T", expect=None))
            for noun in ("message", "txn"):
                self.assertIn("no broker is registered",
                              cluster.cli(noun, "send", "T", "x", expect=NOT_FOUND))

    def test_commands_say_what_they_have_done(self):
        with Cluster(groups=1) as cluster:
            cluster.wait_ready()
            cluster.create_topic("T")
            self.assertIn("nothing was changed",
                          cluster.cli("topic", "resize", "T", "-q", "9", "--dry-run"))
            self.assertIn("Node 2 is drained.",
                          cluster.cli("node", "drain", "2", "--wait", "--force"))
            self.assertEqual(cluster.cli("node", "drain", "2", "--undo", "-ojson"), "")
