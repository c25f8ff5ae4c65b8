"""A secured cluster grows and shrinks under load, by the manual's commands alone."""

import collections
import json
import os
import unittest

from tests.testkit.clients.operations import call
from tests.testkit.cluster import METADATA_GROUP, wait_for
from tests.testkit.clusters.secured import Signed
from tests.testkit.clusters.written import Load, WrittenCluster
from tests.testkit.codes import Request

GRACE = ("--grace", 2)


class Scaling(unittest.TestCase):
    def grow(self, cluster):
        cluster.join(4)
        add = ("broker-group", "add", "broker-d", "--nodes", "2,3,4")
        wait_for("node 4", lambda: "blocked" not in cluster.cli(*add, "--dry-run", expect=None))
        self.assertNotIn("broker-d", cluster.groups())
        operation = cluster.json(*add, "--no-wait", expect=0)["operation"]
        with Signed(wait_for("its route", lambda: cluster.routed("broker-d")), "app") as first:
            settings = json.loads(call(first, Request.GET_SUBSCRIPTIONGROUP_CONFIG,
                                       group="Billing").body)
        self.assertEqual((settings["consumeMessageOrderly"], settings["retryMaxTimes"]), (True, 5))
        cluster.cli("operation", "wait", operation)
        cluster.group_count = 4
        cluster.cli("topic", "expand", "Orders", "-b", "broker-d", "--move-keys")

    def rebalance_through_a_kill(self, cluster, load):
        operation = cluster.json("cluster", "rebalance", *GRACE, "--no-wait", expect=0)["operation"]
        wait_for("a copy", lambda: any(4 in row["nodes"] for name, row in cluster.groups().items()
                                       if name not in ("broker-d", METADATA_GROUP)))
        leader = cluster.metadata_leader()
        self.assertRegex(cluster.cli("cluster", "status", expect=None),
                         f"operation {operation}: rebalance cluster is running")
        load.killing = True
        cluster.kill(leader)
        wait_for("another metadata leader", lambda: cluster.metadata_leader() != leader)
        cluster.start(leader)
        self.assertIn("is done", cluster.cli("operation", "wait", operation))
        cluster.wait_well()
        groups = [row for name, row in cluster.groups().items() if name != METADATA_GROUP]
        self.assertEqual(collections.Counter(n for row in groups for n in row["nodes"]),
                         dict.fromkeys((1, 2, 3, 4), 3))
        wait_for("one leader on each node", lambda: sorted(
            row.get("leaderId", 0) for name, row in cluster.groups().items()
            if name != METADATA_GROUP) == [1, 2, 3, 4])

    def retire_and_decommission(self, cluster):
        retire = ("broker-group", "retire", "broker-a", *GRACE)
        self.assertIn("warning: Ordering keys", cluster.cli(*retire, expect=1))
        self.assertEqual(cluster.groups()["broker-a"]["state"], "active")
        operation = cluster.json(*retire, "--yes", "--no-wait", expect=0)["operation"]
        output = cluster.cli("node", "decommission", 1, *GRACE)
        self.assertRegex(output, r"(?s)moves from node 1 to node.*Ctrl-C.*moves left.*is done")
        cluster.cli("operation", "wait", operation)
        cluster.group_count = 3
        wait_for("its data to go", lambda: not any(
            os.path.exists(f"{cluster.directory}/node-{node}/{group}")
            for node, group in [*((n, "broker-a") for n in range(1, 5)),
                                (1, "broker-b"), (1, "broker-c")]))
        self.assertEqual(cluster.stop(1), 0)

    def replace_a_dead_node(self, cluster, load):
        load.killing = True
        cluster.kill(2)
        cluster.cli("node", "decommission", 2, *GRACE)
        cluster.wait_well()
        self.assertEqual({name: row["nodes"] for name, row in cluster.groups().items()}, {
            "broker-a": [],
            **dict.fromkeys((METADATA_GROUP, "broker-b", "broker-c", "broker-d"), [3, 4, 5])})
        cluster.cli("cluster", "status")
        # The disk and the limits of the machine under test may be problems.
        self.assertEqual([row for row in cluster.json("doctor") if "remedy" in row and
                          row["check"] not in ("disk", "growth", "fsync", "descriptors", "clock")],
                         [])

    def audit(self, load):
        load.sending = False
        wait_for("all acknowledged messages",
                 lambda: all(body in load.received for body in list(load.acknowledged)))
        load.stop()
        self.assertEqual(load.failures, [])
        self.assertEqual(len(set(load.acknowledged.values())), 4)
        self.assertEqual(load.rolled_back & set(load.received), set())
        self.assertEqual({count for body, count in load.received.items() if "txn" in body}, {1})

    def test_grow_and_shrink_under_load(self):
        cluster = self.enterContext(WrittenCluster())
        cluster.wait_well()
        cluster.add_user("app", "Pub,Sub,Get", "Topic:Orders", "Group:Billing")
        cluster.cli("group", "create", "Billing", "--orderly", "-r", 5)
        cluster.cli("topic", "create", "Orders", "-q", 1)
        wait_for("a route",
                 lambda: cluster.ask_nameserver(Request.GET_ROUTEINFO_BY_TOPIC, topic="Orders"))
        load = Load(cluster, "app", "Orders", "Billing")
        load.start()
        self.addCleanup(load.stop)
        self.grow(cluster)
        self.rebalance_through_a_kill(cluster, load)
        load.forget_kill()
        self.retire_and_decommission(cluster)
        cluster.join(5)
        wait_for("node 5", lambda: "blocked" not in cluster.cli(
            "broker-group", "move", "broker-b", "--to", 5, "--dry-run", expect=None))
        self.replace_a_dead_node(cluster, load)
        self.audit(load)
