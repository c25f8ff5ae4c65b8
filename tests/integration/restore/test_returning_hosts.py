"""Hosts that were left out of a restore, and come back with their old disks."""

import json
import shutil
import subprocess
import unittest
from pathlib import Path

import pytest

from tests.integration.ports import port_run
from tests.testkit.archive.archives import DirectoryArchive
from tests.testkit.archive.backups import (
    QUICK,
    archive_of,
    bodies,
    config,
    send,
    tool,
    tool_json,
    wait_archived,
)
from tests.testkit.cluster import METADATA_GROUP, Cluster, wait_for
from tests.testkit.clusters.record import wait_current


class OldHost(unittest.TestCase):
    def setUp(self):
        archive = self.enterContext(DirectoryArchive())
        self.cluster = cluster = self.enterContext(
            Cluster(secured=True, settings={**QUICK, **archive.settings}))
        cluster.wait_ready()
        wait_current(cluster)
        cluster.create_topic("T", 1)
        send(cluster, "T", b"old")
        wait_archived(cluster)
        self.old_id = archive_of(cluster, "broker-a")["clusterId"]
        self.old_record = self.record_of(3)

    def topology_of(self, node):
        return Path(self.cluster.directory, f"node-{node}", "topology.json")

    def record_of(self, node):
        path = self.topology_of(node)
        return json.loads(path.read_text())["id"] if path.exists() else None

    def restore(self, nodes, *options):
        cluster = self.cluster
        words = ("restore", "cluster", *options, "-c")
        for node in nodes:
            cluster.kill(node)
            shutil.rmtree(Path(cluster.directory, f"node-{node}"))
        point = tool_json(cluster, *words, config(cluster))["point"]
        for node in nodes:
            tool(cluster, *words, config(cluster, node), "--point", point)
        self.expect_no_start_with_a_damaged_mark()
        for node in nodes:
            cluster.start(node)
        record = wait_for("one record", lambda: self.record_of(1) == self.record_of(2)
                          and self.record_of(1), 60)
        self.assertNotEqual(record, self.old_record)
        wait_for("no mark", lambda: not self.topology_of(1).with_name("raftmq.restored").exists())
        return record

    def expect_no_start_with_a_damaged_mark(self):
        mark = self.topology_of(1).with_name("raftmq.restored")
        whole = mark.read_bytes()
        mark.write_bytes(whole[:-1])
        done = subprocess.run(self.cluster.node_arguments(1), capture_output=True, text=True,
                              timeout=30, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn("cannot read raftmq.restored", done.stderr)
        mark.write_bytes(whole)

    def expect_node_3_to_follow(self, record):
        cluster = self.cluster
        wait_for("the remedy", lambda: "node 3: no cluster record: this node's topology.json is of "
                 "another cluster" in cluster.cli("cluster", "status", expect=None), 60)
        cluster.cli("cluster", "status", expect=5)
        cluster.stop(3)
        self.topology_of(3).unlink()
        cluster.start(3)
        cluster.wait_ready(60)
        wait_for("the new record at node 3", lambda: self.record_of(3) == record)
        send(cluster, "T", b"new")
        wait_archived(cluster)
        self.assertEqual(bodies(cluster, "T"), [b"old", b"new"])
        self.assertNotEqual(archive_of(cluster, "broker-a")["clusterId"], self.old_id)
        tool(cluster, "backup", "verify", "-c", config(cluster), "--from", self.old_id)

    @pytest.mark.long
    def test_it_boots_after_the_restore(self):
        self.cluster.kill(3)
        record = self.restore((1, 2))
        self.cluster.start(3)
        self.expect_node_3_to_follow(record)

    def test_it_has_run_all_the_time(self):
        self.expect_node_3_to_follow(self.restore((1, 2)))

    def test_it_had_joined_and_the_metadata_group_is_skipped(self):
        self.cluster.join_node()
        wait_for("the record at node 4", lambda: self.record_of(4), 60)
        for node in 1, 2, 3:
            self.cluster.kill(node)
        wait_for("its first warning", lambda: "accepts no report" in self.cluster.log(4), 60)
        self.restore((1, 2, 3), "--skip", METADATA_GROUP)
        wait_for("a word to node 4",
                 lambda: "topology.json is of another cluster" in self.cluster.log(4), 60)


class LostDisk(unittest.TestCase):
    def expect_a_grown_cluster_to_be_noticed(self, cluster, root):
        """The configuration of its first node names no other."""
        port = cluster.node_ports[3]
        alone = {"storePathRootDir": root,
                 "nodes": f"3@127.0.0.1:{port}:{port + cluster.raft_offset}"}
        for user, text in ("admin", "would replace"), ("former", "denies the status"):
            words = ("restore", "cluster", "-c",
                     config(cluster, 3, **alone, adminCredentialsPath=cluster.credentials(user)))
            point = tool_json(cluster, *words)["point"]
            self.assertIn(text, tool(cluster, *words, "--point", point, expect=1).stderr)

    def test_a_node_is_not_restored_beside_a_majority(self):
        archive = self.enterContext(DirectoryArchive())
        cluster = self.enterContext(
            Cluster(secured=True, settings={**QUICK, **archive.settings}))
        cluster.wait_ready()
        wait_current(cluster)
        cluster.create_topic("T", 1)
        wait_archived(cluster)
        root = Path(cluster.directory, "new-disk")
        # It depends on nothing that only clients need.
        blind = {"namesrvAddr": f"127.0.0.1:{port_run(1)}",
                 "adminCredentialsPath": cluster.credentials("former")}
        for port in (cluster.node_ports[3], port_run(cluster.run_length)):
            nodes = ";".join(f"{node}@127.0.0.1:{first}:{first + cluster.raft_offset}"
                             for node, first in {**cluster.node_ports, 3: port}.items())
            words = ("restore", "cluster", "-c",
                     config(cluster, 3, storePathRootDir=root, nodes=nodes, **blind))
            words += ("--point", tool_json(cluster, *words)["point"])
            self.assertIn("still serves", tool(cluster, *words, expect=1).stderr)
            self.assertIn("still serves", tool(cluster, *words, "--dry-run").stderr)
            self.assertFalse(root.exists())
        skipping = (*words[:-2], "--skip", ",".join(cluster.group_names))
        skipping += ("--point", tool_json(cluster, *skipping)["point"])
        self.assertIn(f"{METADATA_GROUP} still serves", tool(cluster, *skipping, expect=1).stderr)
        self.assertIn("still serves", tool(cluster, *words, "--accept-loss").stderr)
        shutil.rmtree(root)
        self.expect_a_grown_cluster_to_be_noticed(cluster, root)
