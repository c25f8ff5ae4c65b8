"""The record's ports move, the record is given up, and a move loses its target."""

import unittest
from pathlib import Path

from tests.integration.remoting import RemotingError, read_queue
from tests.testkit.clients.operations import end, send_half
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.secured import Signed
from tests.testkit.clusters.written import WrittenCluster

GROUPS = "broker-a", "broker-b", "broker-c"


class RecordChanges(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(WrittenCluster())
        self.cluster.wait_well()

    def restart(self, node, offset):
        cluster = self.cluster
        self.assertEqual(cluster.stop(node), 0)
        with open(cluster.files / cluster.host(node) / "broker.conf", "a") as file:
            file.write(f"metadataPortOffset={offset}\n")
        if offset == 0:
            Path(cluster.directory, f"node-{node}", "topology.json").unlink()
        cluster.start(node)

    def join(self):
        self.cluster.join(4)
        self.wait_node_4()

    def wait_node_4(self):
        wait_for("node 4", lambda: "This was a dry run" in self.cluster.cli(
            "broker-group", "move", "broker-a", "--to", 4, "--dry-run", expect=None))

    def test_a_move_fails_with_its_target(self):
        cluster = self.cluster
        self.join()

        def move_to_a_dead_node():
            """The plan is blocked if the controller notices the death first."""
            cluster.kill(4)
            plan = cluster.json("broker-group", "move", "broker-a", "--from", 3, "--to", 4,
                                "--no-wait", "--yes")
            if plan["blockers"]:
                self.assertEqual(plan["blockers"], ["Node 4 is down."])
                cluster.start(4)
                self.wait_node_4()
            return plan["operation"]

        move = wait_for("a move to a dead node", move_to_a_dead_node)
        cluster.cli("node", "decommission", 4, "--yes", "--grace", 0)
        self.assertIn("failed: broker-a did not move: node 4 was decommissioned",
                      cluster.cli("operation", "wait", move, expect=1))
        self.assertEqual([row["state"] for row in cluster.json("operation", "list")],
                         ["failed", "done"])
        self.assertEqual(cluster.groups()["broker-a"]["nodes"], [1, 2, 3])

    def test_the_offset_changes_on_all_nodes(self):
        cluster = self.cluster
        self.join()
        for node in 4, 1, 2, 3:
            self.restart(node, 5)
        cluster.wait_well()
        cluster.cli("broker-group", "add", "broker-d", "--nodes", "2,3,4", "--within", 60)

    def commit_twins(self, topic, groups):
        """By check-back, so that only one of them is delivered."""
        def on(group, action, *arguments, **options):
            def attempt():
                try:
                    with Signed(wait_for("a route", lambda: self.cluster.routed(group)),
                                "app") as connection:
                        return [action(connection, *arguments, **options)]
                except RemotingError as error:
                    raise OSError(error) from error

            return wait_for(f"{action.__name__} at {group}", attempt)[0]

        halves = {group: on(group, send_half, topic, "twin") for group in groups}
        for group, half in halves.items():
            on(group, end, half, check=len(groups) > 1)
        wait_for("the delivery", lambda: any(on(group, read_queue, topic, 0) for group in groups))
        self.assertEqual(sum(len(on(group, read_queue, topic, 0)) for group in groups), 1)

    def create(self, topic, *options):
        wait_for("the topic", lambda: "raftmq:" not in self.cluster.cli(
            "topic", "create", topic, *options, expect=None))

    def test_transactions_work_without_the_record_and_with_it_again(self):
        cluster = self.cluster
        cluster.add_user("app", "Pub,Sub", "Topic:*", "Group:*")
        self.create("Before")
        self.commit_twins("Before", GROUPS)
        for node in cluster.founders:
            self.restart(node, 0)
        self.create("Without")
        self.commit_twins("Without", GROUPS)
        wait_for("broker-a to stop announcing", lambda: any(
            "broker-a: topics need no announcement" in cluster.log(n) for n in cluster.founders))

        for node in cluster.founders:
            cluster.stop(node)
        for node in cluster.founders:
            cluster._spawn(f"node-{node}", [*cluster.node_arguments(node), "-sgroups=broker-a"])
        wait_for("broker-a alone", lambda: cluster.routed("broker-a"))
        self.create("Alone", "-b", "broker-a")
        self.commit_twins("Alone", GROUPS[:1])

        for node in cluster.founders:
            self.restart(node, -1)
        cluster.wait_well()
        self.create("Again")
        self.commit_twins("Again", GROUPS)
