"""Findings about stock clients, with the default periods of both the clients and the brokers."""

import time
import unittest
from pathlib import Path

from tests.interop.agent import Agent, java_built
from tests.testkit.clients.applications import findings
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.paths import BUILT, INTEROP
from tests.testkit.stock.grpc_sdks import QUICK_JVM

SOURCE = INTEROP / "applications" / "Applications.java"
TOPICS = ("Orders", "Payments", "Traced", "Events")
DELAY = 60  # findingDelayMs, in seconds.


class StockClients(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        if not java_built("5.5.0"):
            self.skipTest("rocketmq-client 5.5.0 could not be built")
        cluster = self.cluster = Cluster(secured=True, grpc=True)
        cluster.settings = {key: value for key, value in cluster.settings.items()
                            if not key.startswith("transaction")}
        self.enterContext(cluster)
        cluster.wait_ready()
        cluster.wait_spread()
        cluster.add_user("shop", "Pub,Sub", "Group:*", *(f"Topic:{name}*" for name in TOPICS))
        for topic in TOPICS:
            cluster.create_topic(topic, 2)
        self.one, self.two = self.java("one"), self.java("two")

    def java(self, name):
        home = Path(self.cluster.directory, name)
        return self.enterContext(Agent([
            "java", *QUICK_JVM, "-Xmx256m", f"-Duser.home={home}",
            f"-Drocketmq.namesrv.addr={self.cluster.namesrv}", "-Drocketmq.client.logLevel=WARN",
            "-cp", f"{BUILT}/java-5.5.0/lib/*", SOURCE], f"{home}.log", self.cluster.directory))

    def look(self):
        time.sleep(1)  # Doctor measures the disks.
        return {(row["code"], row["subject"]): row for row in findings(self.cluster)}

    def test_mistakes_are_named(self):
        for client, tag in ((self.one, "a"), (self.two, "b")):
            client("consume", "Twins", "Orders", "*", "named")
            client("consume", "Differ", "Orders", tag, "plain")
        self.one("consume", "Hangs", "Orders", "*", "hangs")
        self.one("consume", "Typo", "Orders-typo", "*", "plain")
        self.one("transact", "Checkout", "Payments")  # Several topics are no mistake.
        self.two("transact", "Checkout", "Events")
        self.one("produce", "Orders")
        self.two("produce", "Traced", "traces")
        wanted = {("client-id-shared", "Twins"), ("subscriptions-differ", "Differ"),
                  ("queue-stuck", "Hangs"), ("topic-missing", "Orders-typo"),
                  ("trace-denied", "RMQ_SYS_TRACE_TOPIC")}
        found = {}

        def all_found():
            found.update(now := self.look())
            self.assertLessEqual(set(now), wanted, now)
            # Each leader reports its queues in its own time.
            return set(now) == wanted and (
                "Orders/broker-a/0@1" in now["queue-stuck", "Hangs"]["evidence"]["queues"])

        try:
            wait_for("the findings", all_found, 3 * DELAY)
        finally:
            print("", *(row["detail"] for row in found.values()), sep="\n")
        self.assertEqual(len(found["client-id-shared", "Twins"]["evidence"]["clients"]), 2)

        self.two("stop", "Twins")
        self.two("stop", "Differ")
        wait_for("their end", lambda: not {"Twins", "Differ"} & {key[1] for key in self.look()})
