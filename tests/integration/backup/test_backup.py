"""The loss of a whole cluster under load, and its restore from S3 by docs/guide/backup.md."""

import json
import threading
import unittest

import pytest

from tests.integration.remoting import RemotingError, send_fields
from tests.testkit.archive.archives import Minio, SeaweedFS
from tests.testkit.archive.backups import (
    QUICK,
    archive_of,
    bodies,
    by_group,
    config,
    destroy,
    now_ms,
    quiet_moment,
    read,
    replace_nodes,
    restore_nodes,
    send,
    start_nodes,
    tool,
    tool_json,
    wait_archived,
)
from tests.testkit.archive.s3_gateway import DISTANT_S, Gateway
from tests.testkit.cli.manual import Page
from tests.testkit.clients.operations import call, end, send_half
from tests.testkit.cluster import METADATA_GROUP, Cluster, wait_for
from tests.testkit.clusters.record import wait_current
from tests.testkit.clusters.secured import Signed
from tests.testkit.clusters.web import commit_offset
from tests.testkit.codes import Request
from tests.testkit.tier import by_tier

CONFIG = "/etc/raftmq/broker.conf"
HOUR_MS = 3600 * 1000


class Load(threading.Thread):
    """Commits three transactions in four, and rolls back the fourth, through any faults."""

    def __init__(self, cluster, group):
        super().__init__(daemon=True)
        self.cluster, self.group = cluster, group
        self.committed = {}  # When each was acknowledged.
        self.rolled_back = set()
        self.number = 0
        self.stopping = threading.Event()

    def transact(self, connection):
        self.number += 1
        key = f"{self.group}-{self.number}"
        half = send_half(connection, "payments", key, key.encode())
        if self.number % 4 == 0:
            self.rolled_back.add(key.encode())
        end(connection, half, self.number % 4 != 0)
        if self.number % 4 != 0:
            self.committed[key.encode()] = now_ms()

    def run(self):
        while not self.stopping.wait(0.05):
            try:
                address = self.cluster.routed_leader(self.group)
                if address is None:
                    continue
                with Signed(address, "payer") as connection:
                    while not self.stopping.wait(0.005):
                        self.transact(connection)
            except (OSError, RemotingError):
                pass

    def wait_progress(self):
        count = len(self.committed)
        wait_for(f"commits in {self.group}", lambda: len(self.committed) > count + 20, 60)


class Disaster(unittest.TestCase):
    def store(self):
        return Minio()

    def typed(self, start, node=None, **replacements):
        return self.page.words(start, {CONFIG: config(self.cluster, node), **replacements})

    def prepare(self):
        """Leaves state of every kind, and returns the pending transactions by group."""
        cluster = self.cluster
        cluster.wait_ready()
        wait_current(cluster)
        cluster.create_topic("payments", 1)
        cluster.create_topic("orders", 2)
        cluster.create_topic("later", 1)
        cluster.add_user("payer", "Pub", "Topic:payments")
        pending = {}
        for group in cluster.group_names:
            send(cluster, "orders", b"first", b"second", group=group, KEYS=f"key-{group}", TAGS="t",
                 UNIQ_KEY="U")
            send(cluster, "orders", b"other", group=group, queue=1, color="red")
            send(cluster, "later", b"late", group=group, TIMER_DELIVER_MS=now_ms() + HOUR_MS)
            with cluster.connect(group) as connection:
                commit_offset(connection, "G", "orders", 1)
                end(connection, send_half(connection, "orders", f"done-{group}", b"committed"))
                send_half(connection, "orders", f"doomed-{group}")
                pending[group] = send_half(connection, "payments", f"open-{group}", b"open")
        return pending

    def orders(self, topic):
        return {(group, queue): [(m.queue_offset, m.store_ms, m.born_ms, m.sys_flag, m.body,
                                  m.properties) for m in read(self.cluster, topic, group, queue)]
                for group in self.cluster.group_names for queue in (0, 1)}

    def suffer(self):
        """Returns the loads, and by group the time up to which `backup status` promised all."""
        cluster = self.cluster
        loads = [Load(cluster, group) for group in cluster.group_names]
        for load in loads:
            load.start()
            self.addCleanup(load.stopping.set)
        for turn in range(by_tier(2, 9)):
            victim = cluster.wait_leader(cluster.group_names[turn % 3])
            cluster.kill(victim)
            for load in loads:
                load.wait_progress()
            cluster.start(victim)
            wait_for("the node", lambda victim=victim: all(
                (cluster.status(victim, group) or {}).get("leaderId")
                for group in (*cluster.group_names, METADATA_GROUP)), 60)
        recovered_ms = now_ms()

        def promises():
            asked_ms = now_ms()
            output = cluster.cli(*self.typed("backup status"), "-o", "json", expect=None)
            rows = json.JSONDecoder().raw_decode(output)[0]
            promised = {row["group"]: asked_ms - row.get("lagMs", asked_ms) for row in rows}
            return (all(row["health"] == "ok" for row in rows) and len(rows) == 4
                    and min(promised.values()) > recovered_ms and promised)

        promised = wait_for("a healthy backup", promises, 60)
        destroy(cluster)
        for load in loads:
            load.stopping.set()
            load.join()
        return loads, promised

    def restore_by_the_page(self):
        cluster = self.cluster
        listed = by_group(tool_json(cluster, *self.typed("backup list")))
        self.assertEqual(set(listed), {*cluster.group_names, METADATA_GROUP})
        verified = by_group(tool_json(cluster, *self.typed("backup verify")))
        point = tool(cluster, *self.typed("restore cluster")).stdout.split()[-1]
        for node in cluster.nodes:
            rows = by_group(tool_json(cluster, *self.typed(
                f"restore cluster -c {CONFIG} --from", node, POINT=point,
                CLUSTER=listed["broker-a"]["clusterId"])))
            for group, row in verified.items():
                self.assertEqual((rows[group]["index"], rows[group]["stateHash"]),
                                 (row["index"], row["stateHash"]))
        start_nodes(cluster)
        return listed["broker-a"]["clusterId"]

    def answer_check(self, group, half):
        with Signed(self.cluster.routed_leader(group), "payer", timeout=60) as connection:
            call(connection, Request.HEART_BEAT,
                 {"clientID": "payer", "producerDataSet": [{"groupName": "P"}]})
            frames = iter(lambda: connection.unasked.pop() if connection.unasked
                          else connection.receive(), None)
            next(frame for frame in frames if frame.code == Request.CHECK_TRANSACTION_STATE
                 and frame.fields["commitLogOffset"] == str(half["commitLogOffset"]))
            end(connection, half, check=True)
        wait_for("the commit", lambda: b"open" in bodies(self.cluster, "payments", group))

    def check_replicas_agree(self):
        cluster = self.cluster
        for group in cluster.group_names:
            def states(group=group):
                statuses = [cluster.status(node, group, hash_too=True) for node in cluster.nodes]
                return ({status["stateHash"] for status in statuses}
                        if len({status["appliedIndex"] for status in statuses}) == 1 else None)
            self.assertEqual(len(wait_for("one index", states)), 1)

    def test_all_disks_are_lost(self):
        archive = self.enterContext(self.store())
        self.page = Page("guide/backup.md")
        self.cluster = cluster = self.enterContext(Cluster(secured=True, settings={
            **QUICK, **archive.settings, "archiveIntervalMs": 1000,
            "transactionCheckInterval": 500}))
        pending = self.prepare()
        orders = self.orders("orders")
        wait_archived(cluster)
        before_deletion, states = quiet_moment(cluster)
        cluster.cli_when_well("topic", "delete", "orders")
        loads, promised = self.suffer()

        replace_nodes(cluster, (7, 8, 9))
        original = self.restore_by_the_page()
        for load in loads:
            stored = bodies(cluster, "payments", load.group)
            owed = {body for body, ms in load.committed.items() if ms < promised[load.group]}
            self.assertGreater(len(owed), 20)
            self.assertEqual(owed - set(stored), set())
            self.assertEqual(load.rolled_back & set(stored), set())
            self.assertEqual(len(stored), len(set(stored)))
            self.assertNotIn(b"open", stored)
            self.answer_check(load.group, pending[load.group])
        delayed = json.loads(cluster.cli("message", "delayed", "later", "-o", "json"))
        self.assertEqual(len(delayed), 3)
        self.assertNotIn("orders", cluster.cli("topic", "list"))
        wait_current(cluster)
        cluster.cli(*self.typed("config set"))
        self.check_replicas_agree()

        wait_archived(cluster)
        self.assertIn("choose one with --from",
                      cluster.cli(*self.typed("restore topic"), expect=1))
        rows = json.loads(cluster.cli(*self.typed("restore topic"), "--from", original,
                                      "-o", "json"))
        self.assertEqual([(row["messages"], row["undecided"]) for row in rows], [(4, 1)] * 3)
        self.assertEqual(self.orders("orders-restored"), orders)
        self.assertEqual(cluster.cli("message", "query", "orders-restored", "key-broker-b").count(
            "key-broker-b"), 2)

        destroy(cluster)
        replace_nodes(cluster, (4,))
        rows = restore_nodes(cluster, "--from", original, "--to", before_deletion)
        self.assertEqual({group: (rows[group]["index"], rows[group]["stateHash"])
                          for group in states}, states)
        start_nodes(cluster)
        self.assertEqual(self.orders("orders"), orders)
        with cluster.connect("broker-c") as connection:
            self.assertEqual(call(connection, Request.QUERY_CONSUMER_OFFSET, consumerGroup="G",
                                  topic="orders", queueId=0).fields["offset"], "1")
            connection.send(send_fields("orders", 0, {}), b"new")

        wait_archived(cluster)
        own = archive_of(cluster, "broker-a")["clusterId"]
        self.assertIn("the running group",
                      cluster.cli(*self.typed("backup delete", CLUSTER=own), expect=1))
        cluster.cli(*self.typed("backup delete", CLUSTER=original))
        self.assertNotIn(original, tool(cluster, *self.typed("backup list")).stdout)
        tool(cluster, *self.typed("backup verify"), "--from", own)
        self.assertEqual(self.page.untyped, set())


@pytest.mark.long
class DisasterAtADistance(Disaster):
    def store(self):
        return Gateway(Minio(), DISTANT_S)


@pytest.mark.long
class DisasterOnSeaweedFS(Disaster):
    def store(self):
        return SeaweedFS()
