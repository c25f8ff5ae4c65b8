"""The commands of docs/guide/standby.md between default clusters, with a stock Java consumer."""

import json
import signal
import unittest

import pytest

from tests.interop.agent import java, java_built
from tests.testkit.cli.manual import Manual
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import secret_of
from tests.testkit.codes import Request
from tests.testkit.mirrors.mirroring import send
from tests.testkit.stock.grpc_sdks import Sdk, require

SIGNED = ["-DaccessKey=shop", f"-DsecretKey={secret_of('shop')}"]


def offsets(cluster):
    """Of the consumer group, summed over all queues."""
    total = 0
    for group in cluster.group_names:
        with cluster.connect(group) as connection:
            table = json.loads(
                connection.invoke(Request.GET_ALL_CONSUMER_OFFSET).body)["offsetTable"]
        total += sum(table.get("Orders@Billing", {}).values())
    return total


def copied(manual):
    return sum(row["messages"] for row in manual.rows("status"))


@pytest.mark.long
@unittest.skipUnless(java_built("5.5.0"), "rocketmq-client 5.5.0 could not be built")
class Promotion(unittest.TestCase):
    def test_a_consumer_goes_on_from_its_mirrored_offsets(self):
        first = self.enterContext(Cluster(secured=True))
        standby = self.enterContext(Cluster(secured=True))
        first.wait_ready()
        standby.wait_ready()
        first.create_topic("Orders")
        first.add_user("shop", "Pub,Sub", "Topic:*", "Group:*")
        manual = Manual("guide/standby.md", standby, first.namesrv, first.credentials("admin"))
        manual.step("start")
        consumed = [f"consumed-{number}" for number in range(60)]
        unread = [f"unread-{number}" for number in range(60)]
        with java("5.5.0", first, options=SIGNED) as client:
            client("producer", "P")
            client("consumer", "Billing", "Orders", "*")
            for key in consumed:
                client("send", "Orders", "t", key)
            wait_for("the offsets", lambda: offsets(first) == len(consumed), 120)
            client("consumerstop")
            for key in unread:
                client("send", "Orders", "t", key)
        # In each log, unread messages follow the offsets.
        wait_for("the copy", lambda: copied(manual) == len(consumed + unread))
        manual.step("status")
        self.assertIn("has responded", manual.run("promote --yes", (1,)))

        for node in first.nodes:
            first.kill(node)
        first._end("nameserver-0", signal.SIGKILL)
        wait_for("the silence", lambda: all(
            row.get("silentMs", 0) >= 10000 for row in manual.rows("status")), 60)
        self.assertRegex(manual.step("promote"), r"broker-c +done ")
        self.assertFalse(manual.left, "the test must run all of the page")
        standby.wait_ready()
        with java("5.5.0", standby, options=SIGNED) as client:
            client("consumer", "Billing", "Orders", "*")
            client("producer", "P")
            client("send", "Orders", "t", "fresh")
            wait_for("the rest", lambda: all(client.seen(key) for key in [*unread, "fresh"]), 120)
            self.assertEqual([key for key in consumed if client.seen(key)], [])


@pytest.mark.long
class GrpcClients(unittest.TestCase):
    def test_a_standby_serves_them_only_after_the_switch(self):
        require("java")
        first = self.enterContext(Cluster(secured=True, grpc=True))
        standby = self.enterContext(Cluster(secured=True, grpc=True))
        first.wait_ready()
        standby.wait_ready()
        first.create_topic("Orders")
        first.add_user("shop", "Pub,Sub", "Topic:*", "Group:*")
        old, early, new = (self.enterContext(Sdk("java", standby.directory)) for _ in range(3))
        for sdk, site in ((old, first), (early, standby), (new, standby)):
            sdk.run("connect", site.endpoints(), 10, "shop", secret_of("shop"))
        old.run("producer", "Orders")
        old.run("simple", "Billing", "Orders")
        old.run("send", "Orders", "consumed")
        old.wait_received("Billing", ["consumed"])
        wait_for("the ack", lambda: offsets(first) == 1)
        manual = Manual("guide/standby.md", standby, first.namesrv, first.credentials("admin"))
        manual.step("start")
        wait_for("the copy", lambda: copied(manual) == 1)
        self.assertTrue(early.attempt("producer", "Orders") or early.attempt("send", "Orders", "x"))
        old.process.kill()
        old.process.wait()
        # Where the group has no offset yet, a gRPC consumer would begin at the end.
        ((group, queue),) = (place for place, found in first.stored("Orders").items() if found)
        with first.connect(group) as connection:
            send(connection, "Orders", queue, "unread", TAGS="tag")
        manual.run("cutover --yes --pause 0")
        standby.wait_ready()
        new.run("producer", "Orders")
        new.run("simple", "Billing", "Orders")
        new.wait_received("Billing", ["unread"])
        wait_for("a new message", lambda: new.run("send", "Orders", "fresh")
                 or "fresh" in new.received("Billing"), 90)
        self.assertEqual(set(new.received("Billing")), {"unread", "fresh"})
