"""Paged delays and pops on three nodes with the least memory, through a leader kill."""

import json
import time

from tests.integration.one_cluster import OneCluster
from tests.integration.remoting import read_queue, send_fields
from tests.testkit.clients.operations import call, pop, wait_for_level
from tests.testkit.cluster import wait_for
from tests.testkit.codes import Request

HELD = 10000
HOUR_MS = 3600 * 1000


class Paged(OneCluster):
    options = {"groups": 1, "settings": {"memoryBudget": "6MiB", "checkpointIntervalMs": 200,
                                         "recallMessageEnable": "true"}}

    def setUp(self):
        wait_for_level(self.cluster)

    def kill_leader(self):
        leader = self.cluster.wait_leader("broker-a")
        self.cluster.kill(leader)
        self.cluster.wait_leader("broker-a", other_than=leader)
        self.cluster.start(leader)
        self.cluster.wait_ready()

    def listed(self, topic, *options):
        return json.loads(self.cluster.cli("message", "delayed", topic, "-o", "json", *options))

    def test_the_messages_behind_ten_thousand_held_ones_are_delivered(self):
        self.cluster.create_topic("Held", queues=1)
        with self.cluster.connect("broker-a") as connection:
            while int(call(connection, Request.GET_MAX_OFFSET, topic="Held",
                           queueId=0).fields["offset"]) < HELD + 100:
                self.cluster.cli("bench", "send", "-T", "Held", "-S", "1", "-B", "64", "-r", "170",
                                 "-s", "1", "-w", "0")
            held = []
            while len(held) < HELD + 100:
                found = pop(connection, "G", "Held", maxMsgNums=32)
                self.assertTrue(found, f"nothing is delivered behind {len(held)}")
                held += found
        self.assertEqual([m.queue_offset for m in held], list(range(len(held))))
        self.kill_leader()
        with self.cluster.connect("broker-a") as connection:
            call(connection, Request.ACK_MESSAGE, **held[HELD].receipt)
            call(connection, Request.CHANGE_MESSAGE_INVISIBLETIME, invisibleTime=1,
                 **held[HELD + 1].receipt)
            again = wait_for("a redelivery", lambda: [
                m for m in pop(connection, "G", "Held", maxMsgNums=32) if m.retries > 0])
        self.assertEqual([m.queue_offset for m in again], [HELD + 1])

    def test_waiting_delays_are_listed_by_due_time_and_recalled(self):
        self.cluster.create_topic("Timers", queues=1)
        first_ms = int(time.time() * 1000) + HOUR_MS
        handles = {}
        with self.cluster.connect("broker-a") as connection:
            for number in (n * 7 % 50 for n in range(50)):
                timer = {"TIMER_DELIVER_MS": first_ms + number * 1000, "UNIQ_KEY": f"K{number}"}
                sent = connection.send(send_fields("Timers", 0, timer), f"body {number}".encode())
                handles[number] = sent.fields["recallHandle"]
        self.kill_leader()
        self.cluster.cli("message", "recall", "Timers", handles[1])
        rows = self.listed("Timers")
        self.assertEqual([round((row["dueTime"] - first_ms) / 1000) for row in rows],
                         [0, *range(2, 50)])
        self.assertEqual(self.listed("Timers", "--time", str(rows[10]["dueTime"]), "--max", "3"),
                         [*rows[10:12], {**rows[12], "more": True}])
        self.assertIn("body 2", self.cluster.cli("message", "get", rows[1]["offsetId"]))

    def test_a_transaction_with_a_delay_becomes_visible_once_at_its_time(self):
        self.cluster.create_topic("Orders", queues=1)
        with self.cluster.connect("broker-a") as connection:
            half = {"TRAN_MSG": "true", "PGROUP": "P", "UNIQ_KEY": "H", "TIMER_DELAY_MS": 1500}
            connection.send({**send_fields("Orders", 0, half), "f": "4"}, b"half")
        self.assertEqual(self.listed("Orders"), [])
        (pending,) = json.loads(self.cluster.cli("txn", "list", "-o", "json"))
        before_ms = time.time() * 1000
        self.cluster.cli("txn", "commit", pending["id"])
        self.kill_leader()
        with self.cluster.connect("broker-a") as connection:
            (message,) = wait_for("the message", lambda: read_queue(connection, "Orders", 0))
        self.assertEqual(message.body, b"half")
        self.assertGreaterEqual(message.store_ms, before_ms + 1400)  # The log has its own clock.
        self.assertEqual(self.listed("Orders"), [])
