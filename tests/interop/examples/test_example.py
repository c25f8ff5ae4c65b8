"""The program of docs/guide/java.md."""

import json
import os
import subprocess
import unittest

from tests.interop.agent import java_built
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.paths import ROOT


@unittest.skipUnless(java_built("5.5.1"), "rocketmq-client 5.5.1 is not available")
class FirstTransaction(unittest.TestCase):
    def test_the_example_commits_one_message(self):
        with Cluster() as cluster:
            cluster.wait_ready()
            self.assert_commits(cluster)

    def test_the_example_signs_with_a_credentials_file(self):
        with Cluster(secured=True) as cluster:
            cluster.wait_ready()
            credentials = os.path.join(cluster.directory, "shop.credentials")
            cluster.cli("user", "create", "shop", "--file", credentials)
            cluster.cli("acl", "grant", "shop", "Pub", "Topic:Orders")
            self.assert_commits(cluster, credentials)

    def assert_commits(self, cluster, *arguments):
        cluster.create_topic("Orders")
        done = subprocess.run(
            ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
             f"-Duser.home={cluster.directory}",
             "-cp", os.path.join(os.environ["RAFTMQ_INTEROP"], "java-5.5.1", "lib", "*"),
             os.path.join(ROOT, "deploy", "examples", "java", "FirstTransaction.java"),
             cluster.namesrv, *arguments],
            capture_output=True, text=True, timeout=180, check=False)
        self.assertIn("SEND_OK COMMIT_MESSAGE", done.stdout, done.stderr)
        wait_for("the commit", lambda: "checkout" in cluster.cli(
            "txn", "list", "--state", "committed", expect=None))
        found = json.loads(cluster.cli("message", "query", "Orders", "order-1", "-o", "json"))
        self.assertEqual([message["body"] for message in found], ["order-1 is paid"])
