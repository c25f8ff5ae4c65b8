"""libraftmq's simple consumer, and `raftmq message pop` and `ack`, against a cluster of three groups
whose leaders die between a pop and its acknowledgement."""

import json
import unittest

from tests.integration.cluster import NotInTime, wait_for
from tests.integration.one_cluster import OneCluster
from tests.integration.remoting import send_fields
from tests.testkit.clients.member import Member
from tests.testkit.clients.operations import call, wait_for_level

SEND = 310
QUEUES = 4
FAILED = 1
NOT_FOUND = 3
HIDDEN_MS = 4000
LONG_MS = 120000
COUNT = 600


class Pop(OneCluster):
    def send(self, topic, bodies):
        """To all queues of all groups in turn."""
        names = self.cluster.group_names
        for place, group in enumerate(names):
            with self.cluster.connect(group) as connection:
                for number, body in enumerate(bodies[place::len(names)]):
                    connection.invoke(SEND, send_fields(topic, number % QUEUES, {}), body.encode())

    def pop(self, topic, group, *more):
        return json.loads(self.cluster.cli("message", "pop", topic, group, "-o", "json", *more))

    def pop_all(self, topic, group, hidden_ms):
        """Until there are none."""
        found = []
        while True:
            rows = self.pop(topic, group, "--invisible-ms", str(hidden_ms))
            if not rows:
                return found
            found += rows

    def ack(self, topic, group, handles, expect=0):
        said = self.cluster.cli("message", "ack", topic, group, *handles, "-o", "json",
                                expect=expect)
        return json.loads(said)

    def lag(self, group):
        """Of all queues: what was not popped, or was and is not acknowledged."""
        said = self.cluster.cli("group", "describe", group, "-o", "json")
        return json.loads(said)["lag"]

    def test_by_command_line(self):
        self.cluster.create_topic("Notes", queues=QUEUES)
        bodies = [f"note {n}" for n in range(24)]
        self.send("Notes", bodies)
        rows = self.pop_all("Notes", "Read", HIDDEN_MS)
        self.assertEqual(sorted(row["body"] for row in rows), sorted(bodies))
        self.assertEqual({row["attempt"] for row in rows}, {1})
        self.assertEqual({row["broker"] for row in rows}, set(self.cluster.group_names))
        done, left = rows[:20], rows[20:]
        handles = [row["handle"] for row in done]
        self.assertEqual(self.ack("Notes", "Read", handles), {"acknowledged": 20, "over": 0})
        self.assertEqual(self.ack("Notes", "Read", handles[:3], expect=FAILED),
                         {"acknowledged": 0, "over": 3})
        self.assertEqual(self.lag("Read"), 4)
        again = []
        while len(again) < len(left):  # Each waits for what is hidden to be visible again.
            found = self.pop("Notes", "Read", "--wait-ms", "20000", "--invisible-ms", str(LONG_MS))
            self.assertTrue(found)
            again += found
        self.assertEqual(sorted(row["body"] for row in again), sorted(row["body"] for row in left))
        self.assertEqual({row["attempt"] for row in again}, {2})
        self.ack("Notes", "Read", [left[0]["handle"]], expect=FAILED)  # Of the first delivery.
        self.ack("Notes", "Read", [row["handle"] for row in again])
        self.assertEqual(self.lag("Read"), 0)
        self.send("Notes", ["one more"])
        self.assertEqual([row["body"] for row in
                          self.pop("Notes", "Read", "--wait-ms", "20000", "--ack")], ["one more"])
        self.assertEqual(self.lag("Read"), 0)
        self.cluster.cli("message", "pop", "Nowhere", "Read", expect=NOT_FOUND)

    def make_dead_letters(self, topic, group, bodies):
        self.cluster.create_topic(topic, queues=QUEUES)
        self.cluster.cli("group", "create", group, "-r1")
        self.send(topic, bodies)
        self.fail_all(topic, group, len(bodies))

    def fail_all(self, topic, group, count):
        def dead():
            self.pop_all(topic, group, 1)
            shown = self.cluster.cli("dlq", "show", group, "-T", topic, "-ojson", expect=None)
            return shown.count('"letter"') == count

        wait_for("the dead letters", dead)

    def test_replayed_dead_letters_are_popped(self):
        bodies = [f"bill {n}" for n in range(6)]
        self.make_dead_letters("Bills", "Pay", bodies)
        self.cluster.cli("dlq", "replay", "Pay", "--all")
        self.fail_all("Bills", "Pay", len(bodies))
        self.cluster.cli("dlq", "replay", "Pay", "--all")
        acknowledged = self.pop("Bills", "Pay", "--ack")
        rows = self.pop_all("Bills", "Pay", LONG_MS)
        self.assertCountEqual([(row["body"], row["attempt"]) for row in acknowledged + rows],
                              [(body, 1) for body in bodies])
        self.ack("Bills", "Pay", [row["handle"] for row in rows])
        self.assertEqual(self.lag("Pay"), 0)

    def test_replayed_dead_letters_are_acknowledged_in_a_batch(self):
        self.make_dead_letters("Batches", "Sum", ["batch 1"])
        self.cluster.cli("dlq", "replay", "Sum", "--all")
        member = Member(self.cluster, "popping", "Sum", "Batches")
        self.addCleanup(member.stop)
        wait_for("the acknowledgement", lambda: member.bodies("done") and self.lag("Sum") == 0)
        self.assertEqual(member.bodies("done"), ["batch 1"])
        self.assertEqual(json.loads(self.cluster.cli("dlq", "show", "Sum", "-ojson")), [])

    def test_a_replayed_dead_letter_is_kept_for_a_subscriber_of_its_topic(self):
        self.make_dead_letters("Mine", "Mixed", ["mine"])
        self.cluster.create_topic("Other", queues=QUEUES)
        self.cluster.cli("dlq", "replay", "Mixed", "--all")
        wait_for_level(self.cluster)
        for _ in range(3):
            self.assertEqual(self.pop("Other", "Mixed", "--invisible-ms", str(LONG_MS)), [])
        self.assertEqual([(row["body"], row["attempt"]) for row in self.pop("Mine", "Mixed")],
                         [("mine", 1)])

    def test_a_simple_consumer_has_offsets_in_empty_queues_too(self):
        self.cluster.create_topic("Few", queues=QUEUES)
        self.send("Few", ["a", "b", "c"])
        member = Member(self.cluster, "popping", "Once", "Few")
        self.addCleanup(member.stop)
        wait_for("the messages", lambda: len(member.bodies("done")) == 3)
        for group in self.cluster.group_names:
            with self.cluster.connect(group) as connection:
                for queue in range(QUEUES):
                    call(connection, 14, consumerGroup="Once", topic="Few", queueId=queue,
                         setZeroIfNotFound=False)

    def test_a_group_that_found_nothing_has_lag_afterwards(self):
        self.cluster.create_topic("Empty", queues=QUEUES)
        self.assertEqual(self.pop("Empty", "Early"), [])
        self.send("Empty", [f"late {n}" for n in range(24)])
        self.assertEqual(self.lag("Early"), 24)
        self.assertEqual(len(self.pop("Empty", "Early")), 8, "all queues of one broker group")

    def test_handles_are_good_at_the_next_leader(self):
        self.cluster.create_topic("Orders", queues=QUEUES)
        self.send("Orders", [f"order {n}" for n in range(60)])
        rows = self.pop_all("Orders", "Ship", LONG_MS)
        self.assertEqual(len(rows), 60)
        leader = self.cluster.wait_leader("broker-b")
        self.cluster.kill(leader)
        try:
            self.cluster.wait_leader("broker-b", other_than=leader)
            self.assertEqual(
                self.ack("Orders", "Ship", [row["handle"] for row in rows]),
                {"acknowledged": 60, "over": 0})
            self.assertEqual(self.pop("Orders", "Ship"), [])
        finally:
            self.cluster.start(leader)
        self.cluster.wait_ready()
        self.assertEqual(self.lag("Ship"), 0)

    def test_nothing_is_lost_or_stuck_while_leaders_die(self):
        self.cluster.create_topic("Steps", queues=QUEUES)
        bodies = [f"{'once' if n % 50 == 0 else 'step'} {n}" for n in range(COUNT)]
        members = [Member(self.cluster, "popping", "Walk", "Steps") for _ in range(2)]
        try:
            self.send("Steps", bodies[:COUNT // 2])
            wait_for("some to be done", lambda: self.done(members) > 20)
            for group in ("broker-a", "broker-c"):
                leader = self.cluster.wait_leader(group)
                before = self.done(members)
                self.cluster.kill(leader)
                self.cluster.wait_leader(group, other_than=leader)
                self.cluster.start(leader)
                self.cluster.wait_ready(60)
                self.send("Steps", bodies[COUNT // 2:] if group == "broker-c" else ["extra"])
                wait_for("more to be done", lambda b=before: self.done(members) > b, 60)
            expected = sorted(bodies + ["extra"])

            def finished():
                return sorted(self.handled(members)) == expected and self.lag("Walk") == 0

            try:
                wait_for("all to be done", finished, 90)
            except NotInTime:
                missing = set(expected) - self.handled(members)
                self.fail(f"lag {self.lag('Walk')}, missing {sorted(missing)[:10]}")
            self.assertEqual({b for m in members for b in m.bodies("failed")},
                             {f"once {n}" for n in range(0, COUNT, 50)})
        finally:
            for member in members:
                self.assertEqual(member.stop(), 0)

    @staticmethod
    def handled(members):
        """Done, or told that another delivery or an answer that was lost had done it."""
        return {body for member in members for what in ("done", "over")
                for body in member.bodies(what)}

    @staticmethod
    def done(members):
        return sum(len(member.bodies()) for member in members)


if __name__ == "__main__":
    unittest.main()
