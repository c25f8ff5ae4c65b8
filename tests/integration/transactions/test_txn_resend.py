"""An operator finds what check-backs rolled back, and delivers it, on the default cluster."""

import json
import unittest

from tests.testkit.archive import backups
from tests.testkit.clients.operations import end, send_half
from tests.testkit.cluster import FEATURE_LEVEL, Cluster, wait_for

A, B = "broker-a", "broker-b"
STATE = "--state", "rolledback-by-check"


class WrongRollbacks(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(secured=True, settings={"transactionRollbackGrace": 0})
        self.cluster.level = FEATURE_LEVEL
        self.enterContext(self.cluster).wait_ready()

    def roll_back(self, group, topic, key, check=True):
        with self.cluster.connect(group) as connection:
            half = send_half(connection, topic, key, key.encode())
            end(connection, half, commit=False, check=check)
        return f"{group}:{half['commitLogOffset']}"

    def txn(self, *arguments, **options):
        return json.loads(self.cluster.cli("txn", *arguments, "-ojson", **options))

    def listed(self, *filters):
        return [row["id"] for row in self.txn("list", *STATE, *filters)]

    def delivered(self):
        return sorted(body for group in (A, B)
                      for body in backups.bodies(self.cluster, "Orders", group))

    def test_they_are_listed_and_resent_once_across_a_failover(self):
        cluster = self.cluster
        for topic in "Orders", "Other":
            cluster.cli("topic", "create", topic, "-q1")
        cluster.add_user("watcher", "Get", "Cluster:*")
        first = self.roll_back(A, "Orders", "first")
        twins = [self.roll_back(group, "Orders", "twin") for group in (A, B)]
        other = self.roll_back(A, "Other", "other")
        failed = self.roll_back(A, "Orders", "failed", check=False)

        self.assertEqual(self.listed(), [first, twins[0], other, twins[1]])
        self.assertEqual(self.listed("--topic", "Orders", "--key", "twin"), twins)
        shown = self.txn("show", other)
        self.assertTrue(shown["resendable"])
        self.assertEqual(self.listed("-T", "Other", "--after", str(shown["storedTime"])), [other])
        self.assertEqual(self.listed("-T", "Other", "--after", str(shown["storedTime"] + 1)), [])
        self.assertIn(shown["transactionId"], cluster.cli("txn", "list", *STATE))
        self.assertEqual(len(self.txn("list", "--state", "rolledback")), 5)
        self.assertEqual([row.get("messageId") for row in self.txn("list", *STATE, user="watcher")],
                         [None] * 4)
        self.assertIn("access denied", cluster.cli("txn", "resend", first, user="watcher",
                                                   expect=None))
        cluster.cli("txn", "resend", failed, expect=1)
        cluster.cli("txn", "resolve", "dismiss", *STATE, expect=2)

        self.assertIn("--key", cluster.cli("txn", "resolve", "resend", *STATE, "--yes", expect=2))
        resolve = "resolve", "resend", *STATE, "--topic", "Orders", "--after", "1h ago"
        self.assertEqual(len(self.txn(*resolve, "--dry-run")), 3)
        self.assertEqual(self.delivered(), [])
        cluster.cli("txn", "resend", first)

        leader = cluster.wait_leader(A)
        cluster.kill(leader)
        cluster.wait_leader(A, other_than=leader)
        cluster.start(leader)
        cluster.wait_ready()
        cluster.wait_spread()
        self.assertIn("already", cluster.cli("txn", "resend", first, expect=1))
        self.assertEqual([row["id"] for row in self.txn(*resolve, "--yes")], twins)
        wait_for("the claims to end", lambda: not self.txn("list"))
        self.assertEqual(self.delivered(), [b"first", b"twin"])
        self.assertEqual(self.listed(), [other])
