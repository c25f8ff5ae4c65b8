"""RocketMQ's Java clients, unmodified, across the loss and the restore of a default cluster."""

import json
import unittest

import pytest

from tests.interop.agent import AgentError, java, java_built
from tests.testkit.archive.archives import DirectoryArchive
from tests.testkit.archive.backups import (
    QUICK,
    destroy,
    now_ms,
    replace_nodes,
    restore_nodes,
    send,
    start_nodes,
    wait_archived,
)
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import secret_of
from tests.testkit.codes import Request

SIGNED = ["-DaccessKey=shop", f"-DsecretKey={secret_of('shop')}"]


@pytest.mark.long
@unittest.skipUnless(java_built("5.5.0"), "rocketmq-client 5.5.0 could not be built")
class JavaRestore(unittest.TestCase):
    def test_a_running_producer_is_checked_back_and_a_consumer_goes_on(self):
        archive = self.enterContext(DirectoryArchive())
        cluster = self.enterContext(Cluster(secured=True, settings={
            **QUICK, **archive.settings, "transactionTimeOut": 1000,
            "transactionRollbackGrace": 500,
            "transactionCheckInterval": 1000, "transactionCheckMax": 1000}))
        cluster.wait_ready()
        cluster.create_topic("Pay")
        cluster.add_user("shop", "Pub,Sub", "Topic:*", "Group:*")
        client = self.enterContext(java("5.5.0", cluster, options=SIGNED))
        consumed, unread, kept, undone = (
            [f"{kind}-{number}" for number in range(6)]
            for kind in ("consumed", "unread", "kept", "undone"))

        def offsets():
            total = 0
            for group in cluster.group_names:
                with cluster.connect(group) as connection:
                    table = json.loads(
                        connection.invoke(Request.GET_ALL_CONSUMER_OFFSET).body)["offsetTable"]
                total += sum(table.get("Pay@Billing", {}).values())
            return total

        def send_fresh():
            try:
                return client("half", "Pay", "t", "fresh", "commit")
            except AgentError:
                return None  # Its route still has the old nodes.

        client("txproducer", "TP")
        client("consumer", "Billing", "Pay", "*")
        for key in consumed:
            client("half", "Pay", "t", key, "commit")
        wait_for("the offsets", lambda: offsets() == len(consumed), 120)
        client("consumerstop")
        for key in unread:
            client("half", "Pay", "t", key, "commit")
        for key in kept + undone:
            client("half", "Pay", "t", key, "unknown")
        wait_archived(cluster)

        destroy(cluster)
        replace_nodes(cluster, (7, 8, 9))
        restore_nodes(cluster)
        for keys, decision in ((kept, "commit"), (undone, "rollback")):
            for key in keys:
                client("decide", key, decision)
        start_nodes(cluster)
        wait_for("a new transaction", send_fresh, 120)
        wait_for("all decisions", lambda: json.loads(
            cluster.cli("txn", "list", "-o", "json")) == [], 120)
        client("consumer", "Billing", "Pay", "*")
        wait_for("the rest", lambda: all(map(client.seen, [*unread, *kept, "fresh"])), 120)
        self.assertEqual({client.seen(key) for key in consumed + unread + kept}, {1})
        self.assertEqual({client.seen(key) for key in undone}, {0})

    def test_running_consumers_skip_nothing_after_a_restore_to_an_earlier_time(self):
        archive = self.enterContext(DirectoryArchive())
        cluster = self.enterContext(Cluster(settings={**QUICK, **archive.settings}))
        cluster.wait_ready()
        cluster.create_topic("T", 1)
        clients = {}
        for version in "4.9.8", "5.5.0":
            for kind, rest in ("consumer", ["*"]), ("broadcast", []), ("sqlpuller", ["TRUE"]):
                name = f"{kind}{version[0]}"
                clients[name] = self.enterContext(java(version, cluster, fast=False, name=name))
                clients[name](kind, name, "T", *rest)

        def send_and_await(name, count):
            keys = [f"{name}-{number}" for number in range(count)]
            for key in keys:
                send(cluster, "T", b"body", KEYS=key)
            for name, client in clients.items():
                wait_for(f"the last message at {name}", lambda c=client: c.seen(keys[-1]), 180)
                wait_for(f"all messages at {name}", lambda c=client: all(map(c.seen, keys)))

        send_and_await("old", 50)
        moment = now_ms()
        send_and_await("lost", 100)
        wait_archived(cluster, through=moment)
        destroy(cluster)
        restore_nodes(cluster, "--to", moment)
        start_nodes(cluster)
        send_and_await("new", 150)
