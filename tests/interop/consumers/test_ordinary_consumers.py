"""Consumers start without a stall, and requests are answered. The default cluster, stock Java."""

import os
import unittest
from unittest import mock

from tests.integration.remoting import message_position, send_fields
from tests.testkit.clients.operations import call
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.secured import Signed, secret_of
from tests.testkit.clusters.written import WrittenCluster
from tests.testkit.codes import Request
from tests.testkit.stock.probes import probe, repeat_if_cold

GROUPS = ("broker-a", "broker-b", "broker-c")
BEFORE_NEXT_HEARTBEAT = 15  # Seconds; the client's period is 30.


class OrdinaryConsumers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(WrittenCluster())
        cls.cluster.wait_well()
        cls.cluster.add_user("shop", "Pub,Sub", "Topic:*")
        cls.cluster.cli("acl", "grant", "shop", "Sub", "Group:*")

    def client(self, topic, *options):
        self.cluster.cli("topic", "create", topic, "-q", 2, *options)
        wait_for("a route",
                 lambda: self.cluster.ask_nameserver(Request.GET_ROUTEINFO_BY_TOPIC, topic=topic))
        with mock.patch.dict(os.environ, ACCESS_KEY="shop", SECRET_KEY=secret_of("shop")):
            return self.enterContext(probe(self.cluster, topic, main="Services"))

    def send(self, group, topic, queue, body, tag="new"):
        connection = self.enterContext(Signed(self.cluster.routed(group), "shop"))
        fields = send_fields(topic, queue, {"TAGS": tag, "UNIQ_KEY": body})
        return connection, connection.send(fields, body.encode())

    def test_two_consumers_of_a_new_group_start_one_after_the_other(self):
        client = self.client("Orders")
        for number, way in enumerate(["sql"] * 8 + ["tag"] * 2 + ["broadcast"] * 2):
            with self.subTest(way, number=number):
                group = f"Pair-{number}"
                client("consume", group, "Orders", way)
                client("consume", group, "Orders", way)
                wanted = set()
                for broker in GROUPS:
                    for queue in range(2):
                        self.send(broker, "Orders", queue, f"{number}-{broker}-{queue}")
                        wanted.add(f"{group}:{number}-{broker}-{queue}")
                wait_for("a message of each queue",
                         lambda wanted=wanted: wanted <= set(client("received").split()),
                         BEFORE_NEXT_HEARTBEAT)

    def test_an_sql_consumer_that_skips_its_heartbeats_gets_what_it_now_wants(self):
        client = self.client("Parcels", "-b", "broker-a")
        for way in ("sql", "broadcast"):
            with self.subTest(way):
                group = f"Skips-{way}"

                def deliver(body, tag, group=group):
                    self.send("broker-a", "Parcels", 0, f"{group}-{body}", tag)
                    wait_for(body, lambda: f"{group}:{group}-{body}" in client("received").split(),
                             BEFORE_NEXT_HEARTBEAT)

                client("consume", group, "Parcels", way)
                deliver("first", "new")
                client("resubscribe", "Parcels", "TAGS<>'old'")
                deliver("second", "new")  # This may answer a pull from before the change.
                deliver("third", "newer")

    def test_asynchronous_replies_on_a_topic_in_one_group(self):
        client = self.client("Questions", "-b", "broker-b")
        client("answer", "Questions")
        for number in range(12):
            self.assertEqual(repeat_if_cold(client, "ask", "Questions", f"q{number}"), f"q{number}")

    def test_a_running_orderly_consumer_gets_a_replay(self):
        client = self.client("Steps", "-b", "broker-a")
        # The client would take 40 s to find a new retry topic.
        self.cluster.cli("topic", "create", "%RETRY%InOrder", "-q", 1, "-b", "broker-a")
        client("consume", "InOrder", "Steps", "orderly")
        connection, sent = self.send("broker-a", "Steps", 0, "step")
        wait_for("the message", lambda: client("received") == "InOrder:step", 60)
        call(connection, Request.CONSUMER_SEND_MSG_BACK,
             offset=message_position(sent.fields["msgId"]), group="InOrder", delayLevel=-1)
        self.cluster.cli("dlq", "replay", "InOrder", "--all")
        wait_for("its replay", lambda: client("received") == "InOrder:step InOrder:step", 60)
