"""RocketMQ's Java client, unmodified, reads a history that is mostly in MinIO."""

import json
import unittest

from tests.integration.remoting import send_fields
from tests.interop.agent import java, java_built
from tests.testkit.archive.archives import Minio
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import secret_of
from tests.testkit.sizes import SEGMENT
from tests.testkit.tier import by_tier

A = "broker-a"
LOCAL = 2 * SEGMENT
SEGMENTS = by_tier(3, 20)  # The long tier has ten times the local limit.
QUEUES = 4
BODY = bytes(64 * 1024)


class JavaHistory(unittest.TestCase):
    def test_a_consumer_reads_all_history_in_order(self):
        if not java_built("5.5.0"):
            self.skipTest("Java or rocketmq-client 5.5.0 could not be had")
        archive = self.enterContext(Minio())
        cluster = self.enterContext(Cluster(secured=True, settings={
            **archive.settings, "logSizeMax": LOCAL, "checkpointIntervalMs": 500}))
        cluster.wait_ready()
        cluster.cli("topic", "create", "Old", "-b", A, "-q", str(QUEUES))
        with cluster.connect(A) as connection:
            for number in range(SEGMENTS * SEGMENT // len(BODY)):
                connection.send(send_fields("Old", number % QUEUES, {}), BODY)

        def trimmed():
            statuses = [cluster.status(node, A) for node in cluster.nodes]
            return all(s and s["logEndPosition"] - s["logFirstPosition"] <= LOCAL for s in statuses)

        wait_for("the log to be within its limit", trimmed, 300)
        usage, = json.loads(cluster.cli("topic", "usage", "Old", "-o", "json"))
        self.assertGreaterEqual(usage["messages"], SEGMENTS * SEGMENT // len(BODY))
        self.assertGreater(usage["historyMessages"] * len(BODY), (SEGMENTS - 2) * SEGMENT)

        cluster.add_user("reader", "Sub,Get", "Topic:Old", "Group:G")
        client = self.enterContext(java("5.5.0", cluster, options=[
            "-Xmx768m", "-DaccessKey=reader", f"-DsecretKey={secret_of('reader')}"]))
        client("orderly", "reader", "G", "Old")
        wait_for("each message",
                 lambda: int(client("orderlyseen").split()[0]) == usage["messages"], 600)
        _, gaps, overlaps, _ = client("orderlyseen").split()
        self.assertEqual((gaps, overlaps), ("0", "0"))
