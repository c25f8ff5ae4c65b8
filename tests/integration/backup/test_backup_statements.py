"""A backup that is called complete is complete: after a stop, an outage, or a node's wrong URL."""

import re
import shutil
import signal
import time
from pathlib import Path

import pytest

from tests.testkit.archive.backup_case import BackupTest
from tests.testkit.archive.backups import (
    archive_of,
    bodies,
    config,
    now_ms,
    restore_nodes,
    send,
    start_nodes,
    status_rows,
    tool,
    tool_json,
    wait_archived,
)
from tests.testkit.cluster import METADATA_GROUP, wait_for

HOUR_MS = 3600 * 1000
FIFTY = [b"%d" % number for number in range(50)]


def reachable_time(complaint):
    return re.search(r"complete only through .*--to (\S+Z)", complaint)[1]


class Unflushed(BackupTest):
    """No upload comes by itself, after the first."""

    def start_slow(self, **options):
        cluster = self.start(archiveIntervalMs=HOUR_MS, **options)
        for group in (*cluster.group_names, METADATA_GROUP):
            wait_for("a backup", lambda group=group: (archive := archive_of(cluster, group)).get(
                "restorable") and "clusterId" in archive)
        return cluster

    def restored_after_stop(self):
        for node in self.cluster.nodes:
            shutil.rmtree(Path(self.cluster.directory, f"node-{node}"))
        restore_nodes(self.cluster)
        start_nodes(self.cluster)
        return bodies(self.cluster, "T")

    def test_a_topic_right_after_its_deletion_and_a_node_right_after_its_stop(self):
        cluster = self.start_slow()
        cluster.create_topic("Doomed", 1)
        send(cluster, "Doomed", *FIFTY)
        cluster.cli_when_well("topic", "delete", "Doomed")
        with self.subTest("deleted"):
            cluster.cli("restore", "topic", "Doomed", "--as", "Back", "-c", config(cluster))
            self.assertEqual(bodies(cluster, "Back"), FIFTY)
        cluster.create_topic("Doomed", 1)
        with self.subTest("created again, as by a running producer"):
            self.assertIn("created again", cluster.cli(
                "restore", "topic", "Doomed", "--as", "Empty", "-c", config(cluster), "--dry-run"))
        send(cluster, "T", *FIFTY)
        with self.subTest("a moment ago"):
            moment = now_ms() + 1
            wait_for("that moment", lambda: now_ms() > moment)
            cluster.cli("restore", "topic", "T", "--as", "U", "--to", str(moment),
                        "-c", config(cluster))
            self.assertEqual(bodies(cluster, "U"), FIFTY)
        send(cluster, "T", b"last")
        cluster.stop(1)
        self.assertEqual(self.restored_after_stop(), [*FIFTY, b"last"])

    def test_a_cluster_whose_leader_stops_last(self):
        cluster = self.start_slow(nodes=3)
        send(cluster, "T", *FIFTY)
        leader = cluster.wait_leader("broker-a")
        for node in set(cluster.nodes) - {leader}:
            cluster.kill(node)
        wait_for("a group without a leader", lambda: not cluster.leader("broker-a"))
        cluster.stop(leader)
        self.assertEqual(self.restored_after_stop(), FIFTY)

    @pytest.mark.long
    def test_a_cluster_that_stops_at_once_or_node_by_node(self):
        cluster = self.start_slow(nodes=3)
        send(cluster, "T", *FIFTY)
        for node in cluster.nodes:
            cluster.processes[f"node-{node}"].send_signal(signal.SIGTERM)
        for node in cluster.nodes:
            cluster.processes.pop(f"node-{node}").wait(60)
        old = tool_json(cluster, "backup", "list", "-c", config(cluster))[0]["clusterId"]
        self.assertEqual(self.restored_after_stop(), FIFTY)
        for group in (*cluster.group_names, METADATA_GROUP):
            wait_for("a backup", lambda group=group: (archive := archive_of(cluster, group)).get(
                "restorable") and "clusterId" in archive)
        for path in self.archive.root.glob("catalog/*"):
            if path.name not in {archive_of(cluster, group)["backup"]
                                 for group in (*cluster.group_names, METADATA_GROUP)}:
                shutil.rmtree(path)
        self.assertNotIn(old, tool(cluster, "backup", "list", "-c", config(cluster)).stdout)
        send(cluster, "T", b"one")
        cluster.stop(cluster.wait_leader("broker-a"))
        cluster.wait_leader("broker-a")
        send(cluster, "T", b"two")
        for node in cluster.nodes:
            cluster.stop(node)
        self.assertEqual(self.restored_after_stop(), [*FIFTY, b"one", b"two"])


class Incomplete(BackupTest):
    def test_an_idle_group_is_complete_and_one_whose_uploads_failed_is_not(self):
        cluster = self.start()
        self.send_archived(b"one")
        plan = ("restore", "cluster", "-c", config(cluster))
        idle_ms = now_ms()
        with self.subTest("idle"):
            rows = tool_json(cluster, *plan, "--to", idle_ms)["groups"]
            self.assertEqual({row["completeTime"] for row in rows}, {idle_ms})

        # The tools see the archive as it is now, and the leader uploads to one that fails.
        cluster.processes["node-1"].send_signal(signal.SIGSTOP)
        frozen = shutil.copytree(self.archive.root, Path(cluster.directory, "frozen"))
        self.archive.stop()
        cluster.processes["node-1"].send_signal(signal.SIGCONT)
        send(cluster, "T", *FIFTY)
        moment = str(now_ms())
        topic = ("restore", "topic", "T", "-c", config(cluster, archiveUrl=frozen), "--as")
        for name, options in (("U", ()), ("V", ("--to", moment))):
            with self.subTest("topic", options=options):
                reachable_time(cluster.cli(*topic, name, *options, expect=1))
        with self.subTest("verify"):
            self.assertIn("complete only through",
                          self.rejected("backup", "verify", "--to", moment, archiveUrl=frozen))
        reached = reachable_time(self.rejected("restore", "cluster", "--to", moment,
                                               archiveUrl=frozen))
        cluster.cli(*topic, "W", "--to", reached)
        self.assertEqual(bodies(cluster, "W"), [b"one"])
        tool(cluster, *plan[:3], config(cluster, archiveUrl=frozen), "--to", moment,
             "--accept-loss")

        self.archive.start()
        cluster.cli(*topic[:4], config(cluster), "--as", "X", "--to", moment)
        self.assertEqual(bodies(cluster, "X"), [b"one", *FIFTY])

    def test_a_log_that_has_lost_its_end_is_not_an_idle_one(self):
        cluster = self.start()
        self.send_archived(b"one", b"two")
        cluster.stop(1)
        (self.archive.root / self.objects("log")[-1]).unlink()
        self.assertIn("has a gap", self.rejected("backup", "verify"))
        self.assertIn("--accept-loss", self.rejected("restore", "cluster"))

    @pytest.mark.long
    def test_a_group_that_ends_long_before_the_others(self):
        cluster = self.start()
        self.send_archived(b"one")
        backup = self.archive.root / archive_of(cluster, "broker-a")["backup"]
        cluster.stop(1)
        early = shutil.copytree(backup, Path(cluster.directory, "early"))
        start_nodes(cluster)
        self.send_archived(b"two")
        until = time.monotonic() + 12  # Three intervals and ten seconds.
        wait_for("the other group to go on", lambda: time.monotonic() > until)
        cluster.stop(1)
        shutil.rmtree(backup)
        early.rename(backup)
        for command in ("restore cluster", "backup verify"):
            self.assertIn("its cluster ran until", self.rejected(*command.split()))


class Places(BackupTest):
    def test_a_node_with_another_url_is_named_and_another_path_to_the_same_place_is_not(self):
        cluster = self.start(nodes=3, archiveIntervalMs=2000)
        wait_archived(cluster, through=1)  # From feature level 4 on.
        node = next(node for node in cluster.nodes if node != cluster.leader("broker-a"))
        other = Path(cluster.directory, "other")
        other.symlink_to(self.archive.root)
        cluster.stop(node)
        cluster.node_settings[node] = {"archiveUrl": other}
        cluster.start(node)
        wait_for("the node", lambda: "archive" in (cluster.status(node, "broker-a") or {}))
        wait_for("a healthy backup",
                 lambda: {row["health"] for row in status_rows(cluster).values()} == {"ok"})

        other.unlink()
        other.mkdir()
        row = status_rows(cluster)["broker-a"]
        self.assertEqual(row["health"], "nodes differ")
        self.assertIn(f"node {node} does not see", row["error"])

        # A new leader has stated nothing yet that the others could look for.
        for _ in range(3):
            send(cluster, "T", b"busy")
            cluster.transfer("broker-a", *set(cluster.nodes) - {node, cluster.leader("broker-a")})
            self.assertEqual(status_rows(cluster)["broker-a"]["health"], "nodes differ")

        # Under that leader the first place falls behind, and a restore from there must not pass.
        cluster.transfer("broker-a", node)
        wait_for("its upload", lambda: archive_of(cluster, "broker-a").get("rewinds"))
        send(cluster, "T", *FIFTY)
        wait_archived(cluster)
        self.assertEqual(status_rows(cluster)["broker-a"]["health"], "nodes differ")
        first = config(cluster, archiveUrl=self.archive.root)
        reachable_time(cluster.cli("restore", "topic", "T", "--as", "U", "-c", first, expect=1))
