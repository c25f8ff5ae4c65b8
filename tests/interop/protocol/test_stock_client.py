"""What the stock Java client sees of three nodes with three broker groups."""

import collections
import os
import unittest
from unittest import mock

import pytest

from tests.integration.remoting import read_queue, send_fields
from tests.testkit.clients.operations import call, wait_for_level
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import secret_of
from tests.testkit.codes import Request
from tests.testkit.stock.probes import probe, repeat_if_cold
from tests.testkit.tier import by_tier

Counts = collections.namedtuple("Counts", "done failed moved")


class StockClient(unittest.TestCase):
    def begin(self, **settings):
        self.cluster = self.enterContext(Cluster(settings=settings))
        self.cluster.wait_ready()
        wait_for_level(self.cluster)
        self.cluster.create_topic("T")
        self.client = self.enterContext(probe(self.cluster, "T"))

    def counts(self):
        return Counts(*map(int, self.client("counts").split()))

    def progress(self, count):
        target = self.counts().done + count
        wait_for(f"{count} more sends", lambda: self.counts().done >= target, 120)

    def total(self, counter):
        return sum(
            self.cluster.status(self.cluster.wait_leader(group), group)["counters"][counter]
            for group in self.cluster.group_names
        )

    def send_ten(self):
        connection = self.enterContext(self.cluster.connect("broker-a"))
        for i in range(10):
            connection.send(send_fields("T", 0, {}), b"%d" % i)
        return connection

    def test_transactions_are_delivered_once_through_kills(self):
        self.cluster = self.enterContext(Cluster(secured=True))
        self.cluster.wait_ready()
        self.cluster.create_topic("T")
        self.cluster.add_user("payments", "Pub", "Topic:T")
        with mock.patch.dict(os.environ, ACCESS_KEY="payments", SECRET_KEY=secret_of("payments")):
            self.client = self.enterContext(probe(self.cluster, "T"))
        self.client("transactions")
        for kill in range(int(os.environ.get("RAFTMQ_KILLS", "3"))):
            self.progress(by_tier(300, 2500))
            self.cluster.kill(kill % 3 + 1)
            self.cluster.wait_ready()
            self.cluster.start(kill % 3 + 1)
            self.cluster.wait_ready()
        committed = collections.Counter(self.client("stop").split())
        wait_for("all check-backs", lambda: self.total("pending") == 0, 180)
        visible = collections.Counter()
        for group in self.cluster.group_names:
            with self.cluster.connect(group) as connection:
                for queue in range(4):
                    visible.update(m.body.decode() for m in read_queue(connection, "T", queue))
        print(
            f"{self.counts()}, {len(committed)} committed, "
            f"{self.total('halfDuplicates')} duplicate half messages"
        )
        self.assertEqual((visible - committed, committed - visible), ({}, {}))

    def test_a_planned_restart_fails_no_send_and_an_election_moves_no_key(self):
        self.begin(electionTimeoutMs=1000)
        self.client("keyed", by_tier(100, 30000))
        self.progress(48)
        failed = self.counts().failed  # The first sends of a cold JVM may time out.
        self.cluster.cli("node", "drain", "1", "--wait", *by_tier(["--client-refresh", "1"], []))
        self.cluster.stop(1)
        self.progress(by_tier(48, 1000))
        self.assertEqual(self.counts().failed, failed)
        self.cluster.start(1)
        self.cluster.wait_ready()
        self.cluster.kill(2)
        self.cluster.wait_ready()
        self.progress(48)
        self.assertEqual(self.counts().moved, 0)

    def test_seek_and_the_admin_tools_lower_an_offset(self):
        self.begin(electionTimeoutMs=1000)
        connection = self.send_ten()

        def stands(group, offset):
            wait_for(
                f"{group} at {offset}",
                lambda: (
                    call(connection, Request.QUERY_CONSUMER_OFFSET, consumerGroup=group, topic="T",
                         queueId=0).fields["offset"]
                    == offset
                ),
            )

        for group in ("Seek", "Reset", "Clone"):
            call(connection, Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, {"groupName": group})
            call(connection, Request.UPDATE_CONSUMER_OFFSET, consumerGroup=group, topic="T",
                 queueId=0, commitOffset=10)
        self.assertEqual(repeat_if_cold(self.client, "seek", "Seek", 2), "2")
        stands("Seek", "3")
        self.client("resetold", "Reset")
        stands("Reset", "0")
        call(connection, Request.CLONE_GROUP_OFFSET, srcGroup="Seek", destGroup="Clone", topic="T",
             offline=True)
        stands("Clone", "3")

    @pytest.mark.long
    def test_a_reset_reaches_every_broadcasting_member(self):
        self.begin()
        self.send_ten()
        repeat_if_cold(self.client, "consume", "BROADCASTING", 30000)
        self.client("consume", "BROADCASTING", 30000)
        wait_for("20 deliveries", lambda: len(self.client("received").split()) == 20, 60)
        self.client("reset", "CT")
        wait_for("20 more", lambda: len(self.client("received").split()) == 40, 120)
