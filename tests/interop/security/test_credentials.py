"""Unmodified clients with credentials and the least rights, on a cluster with a cluster key."""

import os
import unittest
from pathlib import Path
from unittest import mock

import pytest

from tests.interop.agent import AgentError, java, java_built
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import secret_of
from tests.testkit.stock.probes import probe

SETTINGS = {"transactionTimeOut": 1000, "transactionCheckInterval": 1000,
            "transactionRollbackGrace": 500,
            "transactionCheckMax": 1000, "messageDelayLevel": "1s 1s 1s 1s"}
PLAIN_ACL = """accounts:
  - accessKey: payments
    secretKey: secret-of-payments
    whiteRemoteAddress:
    topicPerms: [Orders=PUB|SUB]
    groupPerms: [G=SUB]
"""


class Credentials(unittest.TestCase):
    def start(self, cluster):
        self.cluster = self.enterContext(cluster)
        cluster.wait_ready()
        cluster.create_topic("Orders")
        cluster.create_topic("Private")

    def start_java(self, version, cluster):
        if not java_built(version):
            self.skipTest(f"rocketmq-client {version} could not be built")
        self.start(cluster)
        self.client = self.enterContext(java(version, cluster, options=[
            "-DaccessKey=payments", f"-DsecretKey={secret_of('payments')}",
            "-Drocketmq.client.rebalance.waitInterval=1000"]))
        Path(cluster.directory, "mqadmin/conf/tools.yml").write_text(
            f"accessKey: admin\nsecretKey: {secret_of('admin')}\n")
        self.mqadmin("updateTopic -c TestCluster -t Scratch", "success")
        self.mqadmin("deleteTopic -c TestCluster -t Scratch", "from NameServer success")

    def mqadmin(self, line, expected):
        printed = self.client.mqadmin(*line.split(), "-n", self.cluster.namesrv)
        self.assertNotIn("Exception", printed)
        self.assertIn(expected, printed)

    def fail_over(self):
        leader = self.cluster.wait_leader("broker-a")
        self.cluster.kill(leader)
        self.cluster.wait_leader("broker-a", other_than=leader)

    def transact_across_a_failover(self):
        client = self.client
        client("producer", "P")
        client("send", "Orders", "t", "plain")
        with self.assertRaises(AgentError):
            client("send", "Private", "t", "denied")
        client("flaky", "G", "Orders", 1, 5)
        wait_for("a retry", lambda: client.seen("plain") >= 2, 60)
        client("txproducer", "Payers")
        groups = {client("half", "Orders", "t", f"k{i}", "unknown").split()[-1] for i in range(12)}
        self.assertIn("broker-a", groups)
        self.fail_over()
        for i in range(12):
            client("decide", f"k{i}", "rollback" if i % 2 else "commit")
        wait_for("the commits", lambda: all(client.seen(f"k{i}") for i in range(0, 12, 2)), 120)
        wait_for("all decisions", lambda: "Payers" not in self.cluster.cli("txn", "list"), 60)
        self.assertFalse(any(client.seen(f"k{i}") for i in range(1, 12, 2)))

    def assert_only_denied(self, text):
        for node in self.cluster.nodes:
            for line in self.cluster.log(node).splitlines():
                if "audit: denied" in line:
                    self.assertIn(text, line)

    def is_rejected(self):
        try:
            self.client("send", "Orders", "t", "late")
        except AgentError:
            return any("disabled user" in self.cluster.log(node) for node in self.cluster.nodes)
        return False

    def test_java_550_with_users_from_mqadmin(self):
        self.start_java("5.5.0", Cluster(secured=True, settings=SETTINGS))
        subject = "-c TestCluster -s User:payments"
        for line, expected in (
                ("createUser -c TestCluster -u payments -p first", "success"),
                (f"updateUser -c TestCluster -u payments -p {secret_of('payments')}", "success"),
                (f"createAcl {subject} -r Topic:Orders,Topic:Private -a Pub,Sub -d Allow",
                 "success"),
                (f"updateAcl {subject} -r Group:G* -a Sub -i 127.0.0.0/8 -d Allow", "success"),
                (f"deleteAcl {subject} -r Topic:Private", "success"),
                ("getUser -c TestCluster -u payments", "Normal"),
                ("listUser -c TestCluster", "payments"),
                (f"getAcl {subject}", "127.0.0.0/8"),
                ("listAcl -c TestCluster", "Topic:Orders"),
                ("updateSubGroup -c TestCluster -g GPop", "success"),
                ("setConsumeMode -c TestCluster -g GPop -t Orders -m POP", "success")):
            self.mqadmin(line, expected)
        self.cluster.wait_applied()
        self.client("popper", "GPop", "Orders")
        self.transact_across_a_failover()
        wait_for("the pops", lambda: self.client("poptotal") == "7", 120)
        self.assert_only_denied("Pub on Topic:Private")
        self.mqadmin("deleteUser -c TestCluster -u payments", "success")
        self.assertTrue(self.is_rejected())

    def test_java_498_with_plain_acl(self):
        cluster = Cluster(secured=True, settings=SETTINGS)
        path = Path(cluster.directory, "plain_acl.yml")
        path.write_text(PLAIN_ACL)
        cluster.settings |= {"aclEnable": "true", "aclFilePath": path}
        self.start_java("4.9.8", cluster)
        self.transact_across_a_failover()
        self.assert_only_denied("Pub on Topic:Private")
        path.write_text("accounts: []")
        wait_for("the revocation", self.is_rejected)

    @pytest.mark.long
    def test_go(self):
        self.start(Cluster(secured=True, settings=SETTINGS | {"transactionTimeOut": 8000}))
        self.cluster.add_user("payments", "Pub,Sub", "Topic:Orders", "Group:COrders")
        with mock.patch.dict(os.environ, ACCESS_KEY="payments", SECRET_KEY=secret_of("payments")):
            client = self.enterContext(probe(self.cluster, "Orders", "go"))
        wait_for("a delivery", lambda: client("send", "plain"), 60)
        keys = {f"k{i}" for i in range(12)}
        for key in keys:
            client("transaction", key)
        self.assertIn("broker-a", self.cluster.cli("txn", "list"))
        self.fail_over()
        wait_for("the commits", lambda: keys <= set(client("received").split()), 150)
        self.assert_only_denied("nothing")
        self.cluster.cli("user", "delete", "payments")
        with self.assertRaises(AgentError):
            client("send", "late")
