"""Backups and history in S3 stores that are distant, odd, read-only, or that lose objects."""

import concurrent.futures
import shlex
import unittest

import pytest

from tests.integration.remoting import messages, send_fields
from tests.testkit.archive.archives import Minio, SeaweedFS
from tests.testkit.archive.backups import (
    QUICK,
    archive_of,
    archive_tool,
    bodies,
    config,
    destroy,
    objects,
    read,
    send,
    start_nodes,
    status_rows,
    tool,
    tool_json,
    wait_archived,
)
from tests.testkit.archive.s3_gateway import DISTANT_S, Gateway
from tests.testkit.clients.operations import call, wait_for_level
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request
from tests.testkit.sizes import MIB, SEGMENT
from tests.testkit.tier import LONG

QUEUES, BODY, OBJECTS = 128, 100 * 1024, 24


def body_of(queue):
    return b"%03d" % queue * (BODY // 3)


class OnMinio(unittest.TestCase):
    """One cluster goes through all of it, because history takes 128 MiB of sends."""

    def store(self):
        return Minio()

    def start_without_credentials(self):
        credentials = self.gateway.store.credentials_file
        aside = credentials.rename(credentials.with_name("aside"))
        self.cluster = cluster = self.enterContext(Cluster(nodes=1, groups=1, settings={
            **QUICK, **self.gateway.settings, "archiveIntervalMs": 100, "logSizeMax": 2 * SEGMENT}))
        try:
            with self.subTest("no credentials file at the start"):
                wait_for("the node", lambda: not cluster.running(1) or cluster.leader("broker-a"))
                self.assertTrue(cluster.running(1))
                cluster.wait_ready()
                wait_for("the report", lambda: "S3 credentials" in archive_of(
                    cluster, "broker-a").get("error", ""))
                self.assertIn("archive failing", cluster.cli("backup", "status", expect=5))
        finally:
            aside.rename(credentials)
        if not cluster.running(1):
            start_nodes(cluster)
        wait_for_level(cluster)

    def fill(self):
        cluster = self.cluster
        cluster.create_topic("Wide", QUEUES)
        for topic in ("Filler", "T"):
            cluster.create_topic(topic, 1)
        with cluster.connect("broker-a") as connection:
            for queue in range(QUEUES):
                connection.send(send_fields("Wide", queue, {"KEYS": f"k{queue}"}), body_of(queue))
        send(cluster, "Filler", *[bytes(4 * MIB - 1024)] * 30)
        wait_for("the trim", lambda: cluster.status(1, "broker-a")["logFirstPosition"] > 0, 120)
        self.small = [b"%d" % number for number in range(OBJECTS)]
        for body in self.small:  # Each gets an object of its own.
            send(cluster, "T", body)
            wait_for("its upload", lambda: archive_of(cluster, "broker-a")["lagBytes"] == 0)
        wait_archived(cluster)

    def empty_the_cache(self):
        self.cluster.stop(1)
        start_nodes(self.cluster)
        wait_archived(self.cluster)
        self.gateway.forget()

    def check_wide(self, cluster, topic="Wide", readers=1):
        with concurrent.futures.ThreadPoolExecutor(readers) as pool:
            found = pool.map(lambda queue: read(cluster, topic, queue=queue)[0].body, range(QUEUES))
            self.assertTrue(list(found) == [body_of(queue) for queue in range(QUEUES)])

    def check_history_reads(self):
        cluster, gateway = self.cluster, self.gateway
        self.empty_the_cache()
        with self.subTest("exact ranges"), cluster.connect("broker-a") as connection:
            found = messages(call(connection, Request.QUERY_MESSAGE, topic="Wide", key="k9").body)
            self.assertEqual([message.queue_id for message in found], [9])
            self.assertEqual([request for request in gateway.requests if request.beyond_end], [])
        gateway.latency = DISTANT_S
        with self.subTest("a consumer that takes the queues in turn"):
            self.check_wide(cluster)
            self.assertLess(len(gateway.history_reads()), QUEUES / 4)
        gateway.latency = 0
        self.empty_the_cache()
        gateway.latency = 5 * DISTANT_S  # Requests overlap even on a busy machine.
        with self.subTest("consumers that take them at once"):
            self.check_wide(cluster, readers=64)
            self.assertGreater(gateway.most_reads, 6)
        gateway.latency = 0

    def check_parallel(self, name, run):
        with self.subTest(name):
            self.gateway.forget()
            self.gateway.latency = DISTANT_S
            try:
                run()
            finally:
                self.gateway.latency = 0
            self.assertGreater(self.gateway.most_reads, OBJECTS / 2)

    def check_drill(self):
        """It runs on a store that rejects its writes."""
        door = Gateway(self.gateway.store)
        door.writes = 403, "AccessDenied"
        drill = Cluster(nodes=1, groups=1, settings={
            **self.cluster.settings, **door.settings, "archiveReadOnly": "true"})
        with door.serving():
            words = shlex.split(tool_json(drill, "restore", "cluster", "-c", config(drill), "--to",
                                          self.moment)["command"])[1:]
            tool(drill, *words)
            with drill:
                drill.wait_ready()
                self.check_wide(drill)
                send(drill, "T", b"drill")
                self.assertEqual(bodies(drill, "T"), [*self.small, b"drill"])
                self.assertNotIn("archive failing", drill.cli("cluster", "status", expect=None))
        self.assertEqual({request.method for request in door.requests}, {"GET"})

    def check_silence(self):
        self.gateway.store.hang()
        try:
            self.assertIn("archive does not respond",
                          self.cluster.cli("backup", "status", expect=5))
        finally:
            self.gateway.store.hang(False)
        wait_for("a healthy backup",
                 lambda: {row["health"] for row in status_rows(self.cluster).values()} == {"ok"})

    def check_lost_packs(self):
        cluster = self.cluster
        self.assertEqual(status_rows(cluster)["broker-a"]["health"], "ok")
        for key in objects(self.gateway, "/history/"):
            archive_tool(self.gateway, "remove", key)
        with self.subTest("status after the loss of packs"):
            row = wait_for("the loss", lambda: (row := status_rows(cluster)["broker-a"])[
                "health"] != "ok" and row, 15)
            self.assertRegex(row["error"], "lacks history.*/history/")
            self.assertFalse(row["restorable"])
        with self.subTest("a topic without its packs"):
            self.assertIn("/history/", cluster.cli("restore", "topic", "Wide", "--as", "Lost", "-c",
                                                   config(cluster), "--dry-run", expect=1))
        destroy(cluster)
        with self.subTest("a cluster without its packs"):
            words = shlex.split(
                tool_json(cluster, "restore", "cluster", "-c", config(cluster))["command"])[1:]
            self.assertIn("lacks history", tool(cluster, *words, expect=1).stderr)
            self.check_parallel("restore cluster", lambda: tool(cluster, *words, "--accept-loss"))
            start_nodes(cluster)
            self.assertEqual(bodies(cluster, "T"), self.small)

    def test_a_cluster_with_history(self):
        self.gateway = gateway = self.enterContext(Gateway(self.store()))
        self.start_without_credentials()
        cluster = self.cluster
        self.fill()
        verify = ("backup", "verify", "-c", config(cluster))
        self.moment = max(row["pointTime"] for row in tool_json(cluster, *verify))
        self.check_history_reads()
        with self.subTest("a store that lists by time"):
            gateway.lists_by_time = True
            try:
                tool(cluster, *verify)
            finally:
                gateway.lists_by_time = False
        self.check_parallel("verify", lambda: tool(cluster, *verify))
        self.check_parallel("restore topic", lambda: cluster.cli(
            "restore", "topic", "Wide", "--as", "Copy", "-c", config(cluster)))
        self.check_wide(cluster, "Copy")
        with self.subTest("a drill"):
            self.check_drill()
        with self.subTest("rekey finds the cluster by the file"):
            tool(cluster, "backup", "rekey", archive_of(cluster, "broker-a")["clusterId"],
                 "-c", config(cluster))
        if LONG:
            with self.subTest("status while the store hangs"):
                self.check_silence()
        self.check_lost_packs()


@pytest.mark.long
class OnSeaweedFS(OnMinio):
    def store(self):
        return SeaweedFS()
