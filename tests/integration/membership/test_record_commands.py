"""The CLI shows the cluster record, leaves changes with it, and repairs its group."""

import json
import shutil
import unittest

from tests.testkit.cluster import METADATA_GROUP, Cluster, wait_for
from tests.testkit.clusters.record import document, listed, wait_current
from tests.testkit.codes import Request
from tests.testkit.tier import LONG


class RecordCommands(unittest.TestCase):
    def test_a_cluster_without_a_record_is_healthy_and_does_not_guess(self):
        with Cluster(nodes=2, groups=2, settings={
                "metadataPortOffset": 0, "groups": "broker-a@1;broker-b@2"}) as cluster:
            cluster.wait_ready()
            self.assertNotIn("record", json.loads(cluster.cli("cluster", "status", "-ojson"))[0])
            self.assertIn("has no record", cluster.cli("cluster", "rebalance", expect=3))
            for noun in "topic", "group":
                cluster.cli(noun, "create", "OnlyThere", "-b", "broker-b")
            cluster.kill(2)
            wait_for("a route without it", lambda: not cluster.routed_leader("broker-b"))
            for noun in "topic", "group":
                with self.subTest(noun):
                    said = cluster.cli(noun, "create", "OnlyThere", expect=4)
                    self.assertNotIn("OnlyThere", cluster.cli(noun, "list", expect=4))
                    self.assertIn("OnlyThere may be on broker-b", said)
                    self.assertIn("broker-b", cluster.cli(noun, "create", "New", "-b", "broker-a"))
                    self.assertIn("updated", cluster.cli(noun, "create", "New", expect=4))

    def test_changes_wait_for_a_broker_group_that_is_down(self):
        with Cluster(groups=2, settings={"groups": "broker-a@1,2;broker-b@3"}) as cluster:
            wait_current(cluster)
            wait_for("routes", lambda: all(map(cluster.routed_leader, cluster.group_names)))
            cluster.create_topic("Old")
            cluster.cli("group", "create", "Gone")
            cluster.cli("topic", "create", "OnlyThere", "-b", "broker-b")
            with cluster.connect("broker-a") as broker:
                wait_for("the record", lambda: json.loads(
                    broker.invoke(Request.RAFTMQ_CLUSTER_STATUS,
                                  {"topic": "OnlyThere"}).body)["holders"] == ["broker-b"])
            cluster.kill(3)
            wait_for("a route without it", lambda: not cluster.routed_leader("broker-b"))
            self.assertIn("OnlyThere is on broker-b, which is down",
                          cluster.cli("topic", "create", "OnlyThere", "-q", "16", expect=4))
            for command in ("topic", "purge", "Old", "--all"), ("topic", "usage"):
                said = cluster.cli(*command, expect=4)
                self.assertIn("broker-b: no replica responds", said)
                self.assertIn("broker-a", said)
            cluster.cli("topic", "purge", "Old", "--all", "-b", "broker-a")
            for command in ("topic", "delete", "Old"), ("group", "delete", "Gone"):
                self.assertIn("broker-b is down; the cluster record",
                              cluster.cli(*command, expect=None))
            # A young controller vouches for no group, and the command then changes nothing.
            wait_for("the record's word", lambda: "broker-b is down; the cluster record" in
                     cluster.cli("group", "create", "New", "-r", "7", expect=None))
            wait_for("the drift", lambda: "pending changes: 3" in cluster.cli(
                "cluster", "status", expect=5))
            cluster.start(3)

            def state():
                with cluster.connect("broker-b") as broker:
                    groups = json.loads(broker.invoke(
                        Request.GET_ALL_SUBSCRIPTIONGROUP_CONFIG).body)["subscriptionGroupTable"]
                    return (b'"Old"' in broker.invoke(Request.GET_ALL_TOPIC_CONFIG).body,
                            "Gone" in groups,
                            groups.get("New", {}).get("retryMaxTimes"))

            wait_for("the changes", lambda: state() == (False, False, 7))

    def test_the_metadata_group_is_led_and_recovered_by_name(self):
        with Cluster(groups=1, secured=True) as cluster:
            cluster.wait_ready()
            wait_current(cluster)
            target = wait_for("a leader", lambda: cluster.leader(METADATA_GROUP)) % 3 + 1
            cluster.cli_when_well("leader", "transfer", METADATA_GROUP, "-m", str(target))
            self.assertEqual(cluster.leader(METADATA_GROUP), target)
            self.assertIn("is not waiting", cluster.cli(
                "broker-group", "accept-loss", METADATA_GROUP, expect=1))
            cluster.kill(2)
            cluster.kill(3)
            recover = ("broker-group", "unsafe-recover", "--yes-lose-data")
            for group in ("broker-a", METADATA_GROUP):
                wait_for("no leader", lambda group=group: cluster.leader(group) is None)
            cluster.cli(*recover, "broker-a")
            self.assertIn(f"{METADATA_GROUP}: no leader",
                          cluster.cli("cluster", "status", expect=5))
            cluster.cli(*recover, METADATA_GROUP)
            wait_for("the record to follow", lambda: [
                row["nodes"] for row in listed(cluster).values()] == [[1], [1]])
            self.assertIn("1 of 3 replicas", cluster.cli("cluster", "status", expect=5))
            if LONG:
                self.bring_back(cluster)

    def bring_back(self, cluster):
        for node in (2, 3):
            shutil.rmtree(f"{cluster.directory}/node-{node}/{METADATA_GROUP}")
            shutil.rmtree(f"{cluster.directory}/node-{node}/broker-a")
            cluster.start(node)
        for node in ("2", "3"):
            wait_for("the move", lambda node=node: "is done" in cluster.cli(
                "broker-group", "move", "broker-a", "--to", node, "-W", "60", expect=None), 90)
        wait_for("three replicas of both groups", lambda: [
            row.get("healthy") for row in listed(cluster).values()] == [[1, 2, 3]] * 2)

    def test_a_retired_group_is_not_missed_although_it_is_configured(self):
        with Cluster(nodes=1, groups=2, secured=True) as cluster:
            cluster.wait_ready()
            wait_current(cluster)
            cluster.cli("broker-group", "retire", "broker-b", "--force", "--yes", "--grace", "0")
            wait_for("its route to go", lambda: not cluster.routed_leader("broker-b"))
            cluster.cli("user", "create", "app", "--file", cluster.credentials("app"))
            for command in ("user list", "topic create T", "group create G", "cluster status",
                            "topic delete T", "config list"):
                self.assertNotIn("broker-b", cluster.cli(*command.split()))

    def test_the_next_command_finds_the_groups_that_an_operation_has_left(self):
        with Cluster(nodes=1, groups=1, spare_groups=3) as cluster:
            wait_current(cluster)
            cluster.cli("topic", "create", "T")
            for name in "broker-b", "broker-c", "broker-d":
                cluster.cli("broker-group", "add", name)
                cluster.cli("topic", "expand", "T", "-b", name, "--move-keys")
            cluster.cli("broker-group", "retire", "broker-d", "--force", "--yes", "--grace", "0")
            self.assertNotIn("broker-d", cluster.cli("topic", "list"))

    def test_the_next_command_plans_with_the_members_that_a_node_command_has_left(self):
        with Cluster(secured=True) as cluster:
            cluster.wait_ready()
            wait_current(cluster)
            for group in "broker-a", "broker-b":
                cluster.cli_when_well("node", "remove", "3", "-b", group)
                self.assertIn("from 2 replicas to 1", cluster.cli(
                    "broker-group", "move", group, "--from", "2", "--dry-run"))

    def test_no_topic_is_left_only_where_it_is_about_to_go(self):
        with Cluster(nodes=1, groups=3) as cluster:
            def run(command, expect=0):
                return cluster.cli(*command.split(), expect=expect)

            def wait_until_sent(command, expect):
                wait_for(command, lambda: ("SEND_OK" in run(command, None)) == expect)

            wait_current(cluster)
            for topic, group in ("T", "a"), ("T", "b"), ("W", "a"), ("W", "c"):
                run(f"topic create {topic} -b broker-{group}")
            run("topic withdraw W -b broker-a --move-keys --grace 600 --wait 0", 1)
            wait_for("the plan to be blocked", lambda: "only on broker-c: 1, such as W" in run(
                "broker-group retire broker-c --dry-run", None))

            wait_until_sent("message send T body -b broker-b", True)
            run("broker-group retire broker-b --yes --grace 600 --no-wait")
            wait_until_sent("message send T body -b broker-b", False)
            self.assertIn("no other broker group takes messages",
                          run("topic withdraw T -b broker-a --move-keys --dry-run", 1))
            for command in "create New", "create W", "expand W --move-keys":
                self.assertIn("broker-b is being retired", run(f"topic {command} -b broker-b", 1))
            self.assertNotIn("broker-b", run("topic expand W --move-keys"))

    def test_a_topic_with_its_own_retention_leaves_a_group_only_with_a_warning(self):
        with Cluster(nodes=1, groups=2) as cluster:
            def run(command, expect=0):
                return cluster.cli(*command.split(), expect=expect)

            wait_current(cluster)
            run("topic create Plain")
            run("topic create Audit --retention unlimited")
            wait_for("the warning", lambda: "their own retention: 1, such as Audit" in run(
                "broker-group retire broker-b --dry-run", None))
            withdraw = "topic withdraw Audit -b broker-b --move-keys --grace 0"
            self.assertIn("although its retention is unlimited", run(f"{withdraw} --dry-run"))
            self.assertIn("confirm with --yes", run(withdraw, 1))
            run(f"{withdraw} --yes")
            self.assertNotIn("broker-b", run("topic usage Audit"))

    def test_a_new_group_takes_no_name_that_is_in_use(self):
        cluster = self.enterContext(Cluster(nodes=1, groups=1, spare_groups=1))
        self.enterContext(Cluster(nodes=1, groups=["foreign"], nameservers=0, settings={
            "namesrvAddr": cluster.namesrv, "brokerClusterName": "Other"}))

        def plan(name):
            return cluster.cli("broker-group", "add", name, "--via", "broker-a", "--dry-run",
                               expect=None)

        wait_for("both clusters", lambda: len(document(cluster, "cluster", "status")) == 2
                 and "starts a replica" in plan("broker-b"))
        self.assertIn("exists already", plan("broker-a"))
        self.assertIn("outside this cluster record", plan("foreign"))
        self.assertIn("blocked: ", plan("lock"))
        cluster.cli("topic", "create", "Orders", "-b", "broker-a")
        wait_for("the record to know the topic", lambda: "blocked: A topic" in plan("Orders"))

    def test_a_group_that_left_the_configuration_is_not_missed(self):
        with Cluster(nodes=1, groups=2) as cluster:
            wait_current(cluster)
            cluster.stop(1)
            cluster.settings["groups"] = "broker-a"
            cluster.start(1)
            wait_for("one healthy group", lambda: [
                (group["group"], group["healthy"], "sync" in group.get("record", {}))
                for group in document(cluster, "cluster", "status")] == [("broker-a", True, True)])
            cluster.cli("cluster", "status")

    def test_cancel_and_remove(self):
        with Cluster(groups=2) as cluster:
            cluster.wait_ready()
            wait_current(cluster)
            self.assertIn("blocked: ", cluster.cli("node", "decommission", "9", expect=1))
            retire = ("broker-group", "retire", "broker-b", "--yes")
            self.assertIn("operation 1 goes on", cluster.cli(*retire, "--within", "1", expect=4))
            self.assertIn("operation wait 1", cluster.cli(*retire, "--no-wait"))
            self.assertIn("is canceled", cluster.cli("operation", "cancel", "1"))
            cluster.cli("operation", "wait", "1", expect=1)
            cluster.cli("operation", "wait", "2", expect=3)
            self.assertEqual(listed(cluster)["broker-b"]["state"], "active")
            cluster.cli_when_well("node", "remove", "3")
            self.assertEqual(listed(cluster)[METADATA_GROUP]["nodes"], [1, 2])
            cluster.stop(3)
            cluster.cli("node", "decommission", "3")
            cluster.cli("cluster", "rebalance", "--replicas", "2")
            cluster.cli("cluster", "status")
