"""Whatever an application has committed is delivered or listed. The default cluster, stock Java."""

import os
import unittest
from unittest import mock

from tests.integration.remoting import read_queue
from tests.testkit.clients.operations import end, send_half
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.secured import Signed, secret_of
from tests.testkit.clusters.written import WrittenCluster
from tests.testkit.codes import Response
from tests.testkit.stock.probes import probe

GROUPS = ("broker-a", "broker-b", "broker-c")


class OrdinaryApplications(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(WrittenCluster())
        cls.cluster.wait_well()
        for topic in ("Events", "Notices", "Payments", "Refunds"):
            cls.cluster.cli("topic", "create", topic, "-q", 1)
        cls.cluster.add_user("shop", "Pub,Sub", "Topic:*")
        cls.cluster.cli("acl", "grant", "shop", "Sub", "Group:*")

    def connect(self, group):
        return Signed(wait_for("a route", lambda: self.cluster.routed(group)), "shop")

    def delivered(self, topic):
        found = []
        for group in GROUPS:
            with self.connect(group) as connection:
                found += [f"{message.body.decode()}>{message.properties.get('recipient')}"
                          for message in read_queue(connection, topic, 0)]
        return found

    def listed(self, state):
        return self.cluster.json("txn", "list", "--state", state)

    def test_forwarded_events_and_slow_local_transactions(self):
        for number in range(5):
            self.cluster.cli("message", "send", "Events", f"event-{number}")
        with mock.patch.dict(os.environ, ACCESS_KEY="shop", SECRET_KEY=secret_of("shop")):
            client = self.enterContext(probe(self.cluster, "Events", main="Forwarder"))
        client("forward", "Events", "Notices")
        for number in range(30):
            client("slow", "Payments", f"payment-{number}")
        wait_for("80 local commits", lambda: len(client("rows").split()) == 80, 120)
        wait_for("all outcomes", lambda: self.listed("pending") == [], 180)
        for topic, prefix in (("Notices", "event"), ("Payments", "payment")):
            with self.subTest(topic):
                self.assertCountEqual(self.delivered(topic), [
                    row for row in client("rows").split() if row.startswith(prefix)])

    def contradict(self, key, first):
        with self.connect("broker-a") as connection:
            half = send_half(connection, "Refunds", key, key.encode())
            name = f"broker-a:{half['commitLogOffset']}"
            self.cluster.cli("txn", first, name)
            end(connection, half, commit=first == "rollback", expect=Response.SYSTEM_ERROR)
        return name

    def test_operators_find_and_settle_contradictions_after_a_failover(self):
        cluster = self.cluster
        lost = self.contradict("refund-1", "rollback")
        unwanted = self.contradict("refund-2", "commit")
        leader = cluster.groups()["broker-a"]["leaderId"]
        cluster.kill(leader)
        cluster.start(leader)
        cluster.wait_well()
        wait_for("both in the list", lambda: len(self.listed("contradicted") or []) == 2)
        self.assertEqual({row["id"]: row["contradiction"] for row in self.listed("contradicted")},
                         {lost: "lost", unwanted: "delivered"})
        wait_for("a warning",
                 lambda: "contradicted" in cluster.cli("cluster", "status", expect=None))
        self.assertEqual(cluster.json("txn", "show", lost)["message"]["body"], "refund-1")
        for key in ("refund-1", "refund-2"):
            (trace,) = cluster.json("message", "trace", "Refunds", key)
            self.assertIn("contradicted", [event["event"] for event in trace["events"]])

        cluster.cli("txn", "commit", lost, expect=1)
        cluster.cli("txn", "resend", unwanted, expect=1)
        cluster.cli("txn", "resend", lost)
        self.assertIn("already", cluster.cli("txn", "resend", lost, expect=1))
        cluster.cli("txn", "resolve", "dismiss", "--state", "contradicted", "--yes")
        wait_for("the claim", lambda: self.listed("pending") == [])
        self.assertEqual(self.listed("contradicted"), [])
        self.assertCountEqual(self.delivered("Refunds"), ["refund-1>None", "refund-2>None"])
