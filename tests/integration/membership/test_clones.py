"""Copies of a cluster's hosts that run in the same network."""

import contextlib
import re
import shutil
import signal
import subprocess
import unittest
from pathlib import Path

import pytest

from tests.testkit.cli.findings import of_doctor, wait_findings
from tests.testkit.cli.remedies import wait_gone
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.written import WrittenCluster
from tests.testkit.hosts.disk_images import copy_data

CLONE = 10  # Clone N has the address and the files of node N + CLONE.


class TwoSites(WrittenCluster):
    """Commands go to production, or within `staging()` to its copy."""

    site = 0

    @property
    def namesrv(self):
        return ";".join(f"{self.host(node + self.site)}:9876" for node in self.founders)

    @contextlib.contextmanager
    def staging(self):
        self.site = CLONE
        yield
        self.site = 0


class Clones(unittest.TestCase):
    def setUp(self):
        self.cluster = cluster = self.enterContext(TwoSites())
        cluster.wait_well()
        cluster.cli("topic", "create", "T")
        self.send("before")

    def send(self, key):
        for group in "broker-a", "broker-b", "broker-c":
            wait_for(f"a send to {group}", lambda group=group: self.cluster.json(
                "message", "send", "T", key, "--keys", key, "-b", group))

    def count(self, key):
        """The broker groups that have a message with that key."""
        return len({row["broker"] for row in self.cluster.json("message", "query", "T", key) or []})

    def clone(self, nodes, moved):
        """Copy the nodes at one moment, with new addresses for the nodes in `moved`. A later copy
        could hold entries of a term that the earlier ones go on to use for others."""
        cluster = self.cluster
        for node in nodes:
            cluster.stop(node)
        for node in nodes:
            copy_data(Path(cluster.directory, f"node-{node}"),
                      Path(cluster.directory, f"node-{node + CLONE}"))
            self.copy_files(node, moved)
        for node in nodes:
            cluster.start(node)
        cluster.wait_well()

    def copy_files(self, node, moved):
        cluster = self.cluster
        files = shutil.copytree(cluster.files / cluster.host(node),
                                cluster.files / cluster.host(node + CLONE))
        for path in files.glob("*.conf"):
            text = path.read_text()
            for other in moved:
                text = re.sub(rf"{re.escape(cluster.host(other))}\b", cluster.host(other + CLONE),
                              text)
            path.write_text(text)

    def test_a_staging_copy_never_dials_production(self):
        cluster = self.cluster
        self.clone(cluster.founders, cluster.founders)
        self.send("production")
        cluster.stop(1)  # Its place is free, as if it had moved.
        for node in cluster.founders:
            cluster.start_nameserver(node + CLONE)
        # The third one is not there yet, and its place in the copied record is production's.
        for node in 1, 2:
            cluster.start(node + CLONE)
        with cluster.staging():
            self.send("staging")
            cluster.stop(1 + CLONE)
            cluster.start(1 + CLONE)
            self.send("staging")
            cluster.start(3 + CLONE)
            cluster.wait_well()
            self.assertEqual([self.count(key) for key in ("before", "production")], [3, 0])

        cluster.start(1)
        cluster.wait_well()
        self.assertEqual([self.count(key) for key in ("before", "production", "staging")],
                         [3, 3, 0])
        for node in cluster.founders:
            self.assertNotRegex(cluster.log(node),
                                r"another address|second node|rejected a replica")
        self.assertIn("`nodes` overrules the recorded address", cluster.log(1 + CLONE))

    @pytest.mark.long
    def test_a_copy_must_list_the_nodes_that_joined(self):
        cluster = self.cluster
        members = (1, 2, 4)
        cluster.join(4)
        wait_for("node 4", lambda: "to node 4" in cluster.cli(
            "node", "decommission", 3, "--dry-run", expect=None))
        cluster.cli("node", "decommission", 3, "--yes", "--grace", 0)
        cluster.stop(3)
        self.clone(members, (1, 2, 3, 4))
        self.send("production")
        for node in members:
            cluster.stop(node)
        founder = (cluster.files / cluster.host(1) / "broker.conf").read_text()
        ports = re.search(r"(?m)^nodes *=.*?(:\d+:\d+)", founder)[1]
        listed = ";".join(f"{node}@{cluster.host(node + CLONE)}{ports}" for node in members)
        for node in members:
            path = cluster.files / cluster.host(node + CLONE) / "broker.conf"
            done = subprocess.run(cluster.node_arguments(node + CLONE), capture_output=True,
                                  text=True, timeout=60, check=False)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn("add every node to `nodes`", done.stderr)
            path.write_text(re.sub(r"(?m)^nodes *=.*", f"nodes={listed}", path.read_text()))
        for node in 1, 2:
            cluster.start_nameserver(node + CLONE)
        for node in members:
            cluster.start(node + CLONE)
        for node in members:
            cluster.start(node)
        with cluster.staging():
            self.send("staging")
        cluster.wait_well()
        self.assertEqual([self.count(key) for key in ("production", "staging")], [3, 0])

    def test_a_second_node_with_the_same_id_does_not_displace_the_first(self):
        cluster = self.cluster
        self.clone([3], [3])
        self.send("production")
        cluster.start(3 + CLONE)
        wait_for("the copy to give up all four groups",
                 lambda: cluster.log(3 + CLONE).count("another running node has this nodeId") == 4)
        self.assertTrue(any(f"address={cluster.host(3 + CLONE)}" in line
                            for node in (1, 2) for line in cluster.log(node).splitlines()
                            if "rejected a second node with a member's id" in line))
        wait_findings(lambda: of_doctor(cluster.cli, "--node", cluster.host(3 + CLONE)),
                      "node-id-taken")
        # The copy does not take the place of a node that merely restarts.
        cluster.stop(3)
        self.send("restart")
        cluster.start(3)
        cluster.wait_well()
        cluster.stop(1)
        self.send("after")
        self.assertEqual(self.count("after"), 3)
        for node in cluster.founders:
            self.assertEqual([line for line in cluster.log(node).splitlines()
                              if "another address" in line and "new rejection" not in line], [])
        cluster.stop(3 + CLONE)
        cluster.start(1)
        wait_gone(cluster.cli, "node-id-taken")
        wait_findings(lambda: of_doctor(cluster.cli))


class JoinedNode(unittest.TestCase):
    """A cluster that has grown from one founder, so that each `nodes` has one entry."""

    def setUp(self):
        self.cluster = cluster = self.enterContext(WrittenCluster(founders=1))
        cluster.wait_well()
        for node in 2, 3:
            cluster.join(node)
        wait_for("the rebalance", lambda: "is done" in cluster.cli(
            "cluster", "rebalance", "--replicas", 3, "--yes", expect=None), 90)
        self.wait_at(1, 2, 3)

    def configure(self, node, setting, value):
        path = self.cluster.files / self.cluster.host(node) / "broker.conf"
        path.write_text(re.sub(rf"(?m)^{setting} *=.*", f"{setting}={value}", path.read_text()))

    def list_nodes(self, node, places):
        self.configure(node, "nodes", ";".join(
            f"{member}@{self.cluster.host(place)}:10911:20911" for member, place in places.items()))

    def wait_at(self, *places):
        cluster = self.cluster
        wait_for("the addresses", lambda: [
            row["address"] for row in cluster.json("node", "list", "--record") or []] == [
                f"{cluster.host(place)}:10911" for place in places])
        cluster.wait_well()

    def test_a_copy_of_an_earlier_release_s_disk_is_refused_and_a_move_is_not(self):
        cluster = self.cluster
        cluster.stop(3)
        Path(cluster.directory, "node-3", "raftmq.addresses").unlink()
        self.list_nodes(3, {3: 3 + CLONE})
        self.configure(3, "namesrvAddr", f"{cluster.host(1 + CLONE)}:9876")
        done = subprocess.run(cluster.node_arguments(3), capture_output=True, text=True,
                              timeout=30, check=False)
        self.assertIn("add every node to `nodes`", done.stderr)
        self.configure(3, "namesrvAddr", f"{cluster.host(1)}:9876")
        cluster.start(3)
        self.wait_at(1, 2, 3 + CLONE)

    def test_one_that_lists_its_peers_joins_with_an_empty_disk(self):
        cluster = self.cluster
        cluster.stop(3)
        shutil.rmtree(Path(cluster.directory, "node-3"))
        self.list_nodes(3, {1: 1, 2: 2, 3: 3})
        cluster.start(3)
        self.wait_at(1, 2, 3)
        cluster.stop(1)
        wait_for("a majority with node 3", lambda: cluster.json("topic", "create", "T"))

    @pytest.mark.long
    def test_a_node_returns_to_an_address_that_nodes_once_overruled(self):
        cluster = self.cluster
        for node in 2, 3:
            cluster.stop(node)
            self.list_nodes(node, {1: 1, 2: 2, 3: 3 + CLONE})
        for node in 2, 3:
            cluster.start(node)
        self.wait_at(1, 2, 3 + CLONE)
        book = Path(cluster.directory, "node-2", "raftmq.addresses")
        wait_for("the overruling to end", lambda: f"{cluster.host(3)}:" not in book.read_text())
        cluster.stop(3)
        self.list_nodes(3, {3: 3})
        cluster.start(3)
        self.wait_at(1, 2, 3)

    @pytest.mark.long
    def test_a_member_that_has_moved_is_not_called_another_broker(self):
        cluster = self.cluster
        cluster.stop(2)
        cluster.stop(1)
        # Its nameserver moves too, to an address that commands ask, and lists no other member.
        cluster._end("nameserver-1", signal.SIGTERM)
        path = cluster.files / cluster.host(1) / "namesrv.conf"
        path.write_text(path.read_text().replace(cluster.host(1), cluster.host(2)))
        cluster.start_nameserver(1)
        for node in 1, 2, 3:
            self.configure(node, "namesrvAddr", f"{cluster.host(2)}:9876")
        self.list_nodes(1, {1: 1 + CLONE, 2: 2, 3: 3})
        cluster.start(1)
        wait_for("the registrations", lambda: len(cluster.json("cluster", "status") or []) == 3)
        cluster.stop(3)
        for node in 2, 3:
            cluster.start(node)
        self.wait_at(1 + CLONE, 2, 3)
        for node in 2, 3:
            self.assertNotIn("another broker has this broker name", cluster.log(node))
