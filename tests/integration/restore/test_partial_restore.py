"""A restore's command is run again, or on only some nodes of a cluster."""

import contextlib
import re
import shlex
import shutil
import signal
import unittest
from pathlib import Path

import pytest

from tests.integration.remoting import RemotingError
from tests.testkit.archive.archives import DirectoryArchive
from tests.testkit.archive.backups import (
    QUICK,
    archive_of,
    bodies,
    config,
    destroy,
    send,
    start_nodes,
    tool,
    tool_json,
    wait_archived,
)
from tests.testkit.cluster import METADATA_GROUP, Cluster, wait_for
from tests.testkit.clusters.record import wait_current


class Slips(unittest.TestCase):
    def setUp(self):
        self.archive = archive = self.enterContext(DirectoryArchive())
        self.cluster = cluster = self.enterContext(
            Cluster(secured=True, settings={**QUICK, **archive.settings}))
        cluster.wait_ready()
        wait_current(cluster)
        cluster.create_topic("T", 1)
        send(cluster, "T", b"old")
        wait_archived(cluster)

    def plan(self, *options):
        plan = tool_json(self.cluster, "restore", "cluster", "-c", config(self.cluster), *options)
        return shlex.split(plan["command"])[5:]

    def restore(self, node, options, expect=0):
        return tool(self.cluster, "restore", "cluster", "-c", config(self.cluster, node), *options,
                    expect=expect).stderr

    def lose_disk(self, node):
        self.cluster.kill(node)
        shutil.rmtree(Path(self.cluster.directory, f"node-{node}"))

    def test_a_point_is_used_again(self):
        cluster = self.cluster
        destroy(cluster)
        options = self.plan()
        for node in cluster.nodes:
            self.restore(node, options)
        start_nodes(cluster)
        wait_archived(cluster)
        cluster.stop(2)
        send(cluster, "T", b"on nodes 1 and 3")
        self.lose_disk(3)
        self.restore(3, options)
        cluster.stop(1)
        known = len(cluster.log(3))
        for node in 2, 3:
            cluster.start(node)
        wait_for("node 3 to wait for node 1", lambda: re.search(
            "broker-a: waiting for a node .* member=1", cluster.log(3)[known:]))
        cluster.start(1)
        cluster.wait_ready(60)
        self.assertEqual(bodies(cluster, "T"), [b"old", b"on nodes 1 and 3"])

        destroy(cluster)
        for further in [], ["--accept-loss"], ["--dry-run"]:
            self.assertIn("make a new plan", self.restore(1, options + further, expect=1))
        self.assertIn("began later", self.restore(1, options[:2]))
        self.restore(1, self.plan(*options[:2]))

    def test_two_late_nodes_do_not_begin_the_group_again(self):
        cluster = self.cluster
        destroy(cluster)
        options = self.plan()
        for node in cluster.nodes:
            self.restore(node, options)
        for node in 1, 2:
            cluster.start(node)
        wait_archived(cluster)
        send(cluster, "T", b"on nodes 1 and 2")
        self.lose_disk(2)
        self.assertIn("will catch up", self.restore(2, options))
        cluster.stop(1)
        known = len(cluster.log(2))
        for node in 2, 3:
            cluster.start(node)
        wait_for("node 2 to wait for node 1", lambda: re.search(
            "broker-a: waiting for a node .* member=1", cluster.log(2)[known:]))
        cluster.start(1)
        cluster.wait_ready(60)
        self.assertEqual(bodies(cluster, "T"), [b"old", b"on nodes 1 and 2"])

    def test_one_restored_node_does_not_replace_a_majority(self):
        cluster = self.cluster
        self.lose_disk(3)
        for node in 1, 2:
            cluster.kill(node)
        self.restore(3, self.plan())
        cluster.start(3)
        for node in 1, 2:
            cluster.start(node)
        wait_for("node 3's responses", lambda: all(
            cluster.log(node).count("member=3: its data is of another lineage")
            > len(cluster.group_names) for node in (1, 2)))
        send(cluster, "T", b"new")
        cluster.cli("cluster", "status", expect=5)
        self.lose_disk(3)
        cluster.start(3)
        cluster.wait_ready(60)
        self.assertEqual(bodies(cluster, "T"), [b"old", b"new"])
        self.assertEqual(list(Path(cluster.directory).glob("node-*/raftmq.quarantine")), [])

    def restore_without_node_3(self):
        self.cluster.kill(3)
        for node in 1, 2:
            self.lose_disk(node)
        options = self.plan()
        for node in 1, 2:
            self.restore(node, options)

    def let_node_3_lead(self):
        def leads():
            with contextlib.suppress(RemotingError):  # It resyncs first.
                self.cluster.transfer("broker-c", 3)
            return self.cluster.leader("broker-c") == 3

        self.cluster.start(3)
        wait_for("node 3 to lead", leads, 60)

    @contextlib.contextmanager
    def without_nameservers(self):
        """Then nobody tells node 3 the new cluster's id."""
        numbers = range(len(self.cluster.nameserver_ports))
        for number in numbers:
            self.cluster._end(f"nameserver-{number}", signal.SIGTERM)
        yield
        for number in numbers:
            self.cluster.start_nameserver(number)

    def assert_restores_new_message(self, source):
        options = self.plan("--from", source)
        for node in self.cluster.nodes:
            self.restore(node, options)
        start_nodes(self.cluster)
        self.assertEqual(bodies(self.cluster, "T", group="broker-c"), [b"new"])

    def test_a_host_that_was_left_out_leads_a_restored_group(self):
        cluster = self.cluster
        self.restore_without_node_3()
        for node in 1, 2:
            cluster.start(node)
        wait_archived(cluster)
        restored = archive_of(cluster, "broker-c")["clusterId"]
        self.let_node_3_lead()
        wait_for("the id", lambda: archive_of(cluster, "broker-c").get("clusterId") == restored)
        send(cluster, "T", b"new", group="broker-c")
        cluster.stop(3)
        with self.without_nameservers():
            self.let_node_3_lead()
            wait_archived(cluster)
            destroy(cluster)
        self.assert_restores_new_message(restored)

    @pytest.mark.long
    def test_a_host_that_was_left_out_is_the_first_to_sign(self):
        cluster = self.cluster
        old = archive_of(cluster, "broker-c")["clusterId"]
        self.restore_without_node_3()
        place = Path(self.archive.settings["archiveUrl"].removeprefix("file://"))
        away = place.rename(f"{place}.away")
        place.touch()
        with self.without_nameservers():
            for node in 1, 2:
                cluster.start(node)
            for group in *cluster.group_names, METADATA_GROUP:
                cluster.wait_leader(group)
            self.let_node_3_lead()
            send(cluster, "T", b"new", group="broker-c")
            place.unlink()
            away.rename(place)
            wait_archived(cluster)
            restored = archive_of(cluster, "broker-a")["clusterId"]
            stray = archive_of(cluster, "broker-c")["backup"]
            destroy(cluster)
        self.assertIn("add its id to --from", self.restore(1, ["--from", restored], expect=1))
        wait_for("the guard", lambda: "may be that of the restored cluster" in tool(
            cluster, "backup", "delete", old, "-c", config(cluster), "--offline",
            "--yes-lose-data", expect=1).stderr, 60)
        self.assert_restores_new_message(f"{restored},{stray}")
