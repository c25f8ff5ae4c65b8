"""Where routes have host names, a Java client responds to check-backs on a second connection."""

import unittest

import pytest

from tests.interop.agent import java, java_built
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import secret_of
from tests.testkit.stock.probes import repeat_if_cold

pytestmark = pytest.mark.ci

SETTINGS = {"transactionTimeOut": 1000, "transactionCheckInterval": 1000,
            "transactionRollbackGrace": 500, "transactionCheckMax": 1000}


class NamedCluster(Cluster):
    def node_arguments(self, node):
        return [word.replace("@127.0.0.1:", "@localhost:") for word in super().node_arguments(node)]

    def routed_leader(self, group, number=0):
        address = super().routed_leader(group, number)
        assert address is None or address.startswith("localhost:"), address
        return address and address.replace("localhost", "127.0.0.1")


@unittest.skipUnless(java_built("5.5.0"), "rocketmq-client 5.5.0 is not available")
class HostNames(unittest.TestCase):
    def test_a_checker_commits_and_rolls_back(self):
        cluster = self.enterContext(NamedCluster(secured=True, settings=SETTINGS))
        cluster.wait_ready()
        cluster.create_topic("Orders")
        cluster.add_user("shop", "Pub,Sub", "Topic:Orders", "Group:G")
        client = self.enterContext(java("5.5.0", cluster, options=[
            "-DaccessKey=shop", f"-DsecretKey={secret_of('shop')}"]))
        client("txproducer", "Payers")
        client("decide", "first", "rollback")
        repeat_if_cold(client, "half", "Orders", "t", "first", "unknown")
        outcomes = {f"k{i}": "rollback" if i % 2 else "commit" for i in range(12)}
        for key, outcome in outcomes.items():
            client("half", "Orders", "t", key, "unknown")
            client("decide", key, outcome)
        wait_for("all outcomes", lambda: "Payers" not in cluster.cli("txn", "list"), 60)
        client("consumer", "G", "Orders", "*")
        wait_for("the commits", lambda: client("total").endswith(" 6"), 60)
        self.assertEqual({key: "commit" if client.seen(key) else "rollback" for key in outcomes},
                         outcomes)
