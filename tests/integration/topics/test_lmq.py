"""LMQs and lite topics over remoting, on a secured cluster whose leader dies."""

import concurrent.futures
import json
import unittest

import pytest

from tests.integration.remoting import messages, pull, send_fields
from tests.testkit.clients.operations import DISPATCH, LITE, OFFSETS, call
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import Signed
from tests.testkit.codes import Request, Response

pytestmark = pytest.mark.quick

A = "broker-a"
READER = "%LMQ%client@1"


def seen(frame):
    return [(m.body.decode(), m.topic, m.queue_offset,
             m.properties[DISPATCH], m.properties[OFFSETS])
            for m in messages(frame.body)]


class Lmq(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(secured=True, http=True))
        cls.cluster.wait_ready()
        wait_for("feature level 4", lambda: all(
            cls.cluster.status(node, group)["featureLevel"] >= 4
            for node in cls.cluster.nodes for group in cls.cluster.group_names))

    def rows(self, *arguments):
        return json.loads(self.cluster.cli("topic", "lite", *arguments, "-ojson"))

    def follower_address(self):
        leader = self.cluster.wait_leader(A)
        node = next(n for n in self.cluster.nodes if n != leader and self.cluster.running(n))
        return self.cluster.address(node, A)

    def follower(self, **options):
        return self.cluster.open(self.follower_address(), **options)

    def test_a_message_is_stored_once_and_read_from_each_lmq_after_a_failover(self):
        cluster, home, all_of = self.cluster, "%LMQ%home%door", "%LMQ%home%#"
        cluster.create_topic("Mqtt")
        with self.follower() as connection:
            for body, names, tag in ("0", all_of, "a"), ("1", f"{home},{all_of}", "b"):
                connection.send(send_fields("Mqtt", 0, {DISPATCH: names, "TAGS": tag}),
                                body.encode())
            call(connection, Request.QUERY_CONSUMER_OFFSET, expect=Response.QUERY_NOT_FOUND,
                 topic=all_of, queueId=0, consumerGroup=READER, setZeroIfNotFound="false")
            call(connection, Request.UPDATE_CONSUMER_OFFSET, topic=all_of, queueId=0,
                 consumerGroup=READER, commitOffset=1)
        leader = cluster.wait_leader(A)
        cluster.kill(leader)
        self.addCleanup(cluster.wait_ready)
        self.addCleanup(cluster.start, leader)
        cluster.wait_leader(A, other_than=leader)
        with self.follower(timeout=60) as connection, cluster.connect(A) as sender, \
                concurrent.futures.ThreadPoolExecutor() as pool:
            wait_for("the follower", lambda: pull(connection, home, 0, 0, group=READER).code == 0)
            self.assertEqual(seen(pull(connection, home, 0, 0, group=READER)),
                             [("1", "Mqtt", 0, home, "0")])
            self.assertEqual(seen(pull(connection, all_of, 0, 0, group=READER, tags="b")),
                             [("1", "Mqtt", 1, all_of, "1")])
            self.assertEqual([
                call(connection, code, topic=all_of, queueId=0, consumerGroup=READER,
                     timestamp=2 ** 62).fields["offset"]
                for code in (Request.GET_MIN_OFFSET, Request.QUERY_CONSUMER_OFFSET,
                             Request.GET_MAX_OFFSET, Request.SEARCH_OFFSET_BY_TIMESTAMP)],
                list("0122"))
            self.assertEqual(pull(connection, "%LMQ%unknown", 0, 0, group=READER).code,
                             Response.PULL_NOT_FOUND)
            wait_for("a move",
                     lambda: pull(connection, home, 0, 9,
                                  group=READER).code == Response.PULL_OFFSET_MOVED)
            waiting = pool.submit(pull, connection, home, 0, 1, group=READER, suspend_ms=50000)
            sender.send(send_fields("Mqtt", 1, {DISPATCH: home}), b"2")
            self.assertEqual(seen(waiting.result()), [("2", "Mqtt", 1, home, "1")])
            sender.send(send_fields("%RETRY%G", 0, {DISPATCH: home}), b"again")
        self.assertEqual([(row["name"], row["end"], row["lag"]) for row in self.rows(
            "%LMQ%", "-g", READER, "-b", A)], [(all_of, 2, 1), (home, 2, 2)])

    def test_a_long_lmq_is_deleted_through_a_follower(self):
        door = "%LMQ%$SYS%客厅 door"
        self.cluster.create_topic("Sensors")
        with self.follower() as connection:
            for _ in range(260):  # More than one sweep removes.
                connection.send(send_fields("Sensors", 0, {DISPATCH: door}), b"x")
            self.assertEqual(call(connection, Request.GET_MAX_OFFSET, topic=door,
                                  queueId=0).fields["offset"],
                             "260")
            call(connection, Request.DELETE_TOPIC_IN_BROKER, topic=door)
            self.assertEqual(call(connection, Request.GET_MAX_OFFSET, topic=door,
                                  queueId=0).fields["offset"],
                             "0")

    def test_a_replayed_priority_message_goes_to_the_queue_of_its_rank(self):
        cluster = self.cluster
        cluster.cli("topic", "create", "Jobs", "-q", "4", "-A", "+message.type=PRIORITY")
        cluster.cli("group", "create", "Workers")
        with cluster.connect(A) as connection:
            connection.send(send_fields("Jobs", 0, {"_SYS_MSG_PRIORITY_": "2"}), b"urgent")
            job = messages(pull(connection, "Jobs", 2, 0, group="Workers").body)[0]
            call(connection, Request.CONSUMER_SEND_MSG_BACK, group="Workers", offset=job.position,
                 delayLevel=-1)
            wait_for("the dead letter", lambda: call(
                connection, Request.GET_MAX_OFFSET, topic="%DLQ%Workers",
                queueId=0).fields["offset"] == "1")
            cluster.cli("dlq", "replay", "Workers", "--all")
            again = wait_for("the replay", lambda: messages(
                pull(connection, "%RETRY%Workers", 2, 0, group="Workers").body))
            self.assertEqual([message.body for message in again], [b"urgent"])

    def test_what_cannot_be_served_is_rejected(self):
        self.cluster.create_topic("Plain")
        with self.cluster.connect(A) as connection:
            for pairs in ({DISPATCH: "no-prefix"}, {DISPATCH: "%LMQ%a,%LMQ%a"}, {LITE: "name"},
                          {DISPATCH: "%LMQ%$Chats$a"}, {DISPATCH: "%LMQ%a/b"}):
                connection.invoke(Request.SEND_MESSAGE_V2, send_fields("Plain", 0, pairs), b"x",
                                  expect=Response.MESSAGE_ILLEGAL)
            call(connection, Request.POP_MESSAGE, expect=Response.REQUEST_CODE_NOT_SUPPORTED,
                 topic="%LMQ%a", consumerGroup="G", queueId=0)
            call(connection, Request.UPDATE_AND_CREATE_STATIC_TOPIC,
                 expect=Response.REQUEST_CODE_NOT_SUPPORTED, topic="Static")
        for attributes in ("+lite.topic.expiration=5", "+cleanup.policy=COMPACTION",
                           "+message.type=LITE,+lite.topic.expiration=0"):
            self.cluster.cli("topic", "create", "Bad", "-A", attributes, expect=1)
        self.assertIn("not supported", self.cluster.cli(
            "group", "create", "Bad", "-A", "+lite.sub.wildcard=true", expect=1))

    def test_a_dispatch_that_no_reader_would_get_is_rejected(self):
        self.cluster.cli("topic", "create", "Mixed", "-A", "+message.type=LITE")
        self.cluster.create_topic("%LMQ%ordinary")
        with self.cluster.connect(A) as connection:
            for pairs in {DISPATCH: "%LMQ%a,%LMQ%ordinary"}, {LITE: "a", DISPATCH: "%LMQ%a"}:
                with self.subTest(pairs):
                    connection.invoke(Request.SEND_MESSAGE_V2, send_fields("Mixed", 0, pairs), b"x",
                                      expect=Response.MESSAGE_ILLEGAL)
            # As a message has them that was read under its LMQ name.
            connection.send(send_fields("Mixed", 0, {LITE: "b", DISPATCH: "%LMQ%$Mixed$a"}), b"x")

    def test_a_created_lmq_group_can_be_disabled(self):
        with self.cluster.connect(A) as connection:
            call(connection, Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP,
                 {"groupName": "%LMQ%off", "consumeEnable": False})
            self.assertEqual(pull(connection, "%LMQ%none", 0, 0, group="%LMQ%off").code,
                             Response.NO_PERMISSION)

    def test_a_reset_that_would_not_move_lite_consumers_is_rejected(self):
        cluster = self.cluster
        cluster.cli("topic", "create", "Tasks", "-A", "+message.type=LITE")
        cluster.cli("group", "create", "Bound", "-A", "+lite.bind.topic=Tasks")
        cluster.cli("group", "create", "Unbound")
        reset = "offset", "reset", "-T", "Tasks", "--earliest", "-g"
        self.assertIn("lite.bind.topic", cluster.cli(*reset, "Bound", expect=1))
        cluster.cli(*reset, "Unbound")

    def test_a_listing_shows_only_the_groups_that_the_user_may_see(self):
        cluster = self.cluster
        cluster.cli("topic", "create", "Desks", "-A", "+message.type=LITE")
        for group in "Mine", "Theirs":
            cluster.cli("group", "create", group, "-A", "+lite.bind.topic=Desks")
        cluster.add_user("viewer", "Get", "Topic:Desks", "Group:Mine")
        with cluster.connect(A) as connection:
            connection.send(send_fields("Desks", 0, {LITE: "a"}), b"x")
        rows = json.loads(cluster.cli("topic", "lite", "Desks", "-ojson", user="viewer"))
        self.assertEqual([row["group"] for row in rows], ["Mine"])
        self.assertIn("needs Get on Group:Theirs", cluster.cli(
            "topic", "lite", "Desks", "-g", "Theirs", user="viewer", expect=1))
        with Signed(self.follower_address(), "viewer") as relayed:
            self.assertFalse(relayed.allowed(
                Request.RAFTMQ_LITE_LIST, {"topic": "Desks", "consumerGroup": "Theirs"}))

    def test_metrics_count_what_exists_until_its_topic_is_deleted(self):
        cluster, broker = self.cluster, "broker-c"  # No other test sends there.

        def wait_counts(**counts):
            for name, count in counts.items():
                cluster.wait_metric(f"raftmq_{name}", count, node_id=broker)

        cluster.cli("topic", "create", "Counted", "-A", "+message.type=LITE")
        cluster.cli("group", "create", "Counter", "-A", "+lite.bind.topic=Counted")
        with cluster.connect(broker) as connection:
            for pairs in ({LITE: "a"}, {LITE: "a"}, {LITE: "b"}, {DISPATCH: "%LMQ%c,%LMQ%d"},
                          *[{"TIMER_DELAY_SEC": "9000"}] * 6):
                connection.send(send_fields("Counted", 0, pairs), b"x")
            call(connection, Request.RAFTMQ_LITE_SYNC, b"a,b,unborn", topic="Counted",
                 consumerGroup="Counter", clientId="client", action=0)
        wait_counts(lite_topics=4, lite_messages=5, lite_subscriptions=3, delayed_messages=6)
        cluster.cli("topic", "delete", "Counted")
        wait_counts(lite_topics=0, lite_messages=0, lite_subscriptions=0, delayed_messages=0)

    def test_rights_are_those_of_the_lmq_or_of_the_parent(self):
        cluster = self.cluster
        cluster.cli("topic", "create", "Rooms", "-A", "+message.type=LITE")
        cluster.add_user("wide", "Pub,Sub", "Topic:%LMQ%*", "Group:G")
        cluster.add_user("narrow", "Pub,Sub", "Topic:Rooms", "Group:G")
        address = cluster.address(1, A)
        with Signed(address, "narrow") as narrow, Signed(address, "wide") as wide:
            narrow.send(send_fields("Rooms", 0, {LITE: "a"}), b"secret")
            narrow.invoke(Request.SEND_MESSAGE_V2, send_fields("Rooms", 0, {DISPATCH: "%LMQ%a"}),
                          b"x", expect=Response.NO_PERMISSION)
            self.assertEqual(seen(pull(narrow, "%LMQ%$Rooms$a", 0, 0)),
                             [("secret", "Rooms", 0, "%LMQ%$Rooms$a", "0")])
            self.assertEqual(pull(wide, "%LMQ%$Rooms$a", 0, 0).code, Response.NO_PERMISSION)
            self.assertEqual(pull(narrow, "%LMQ%a", 0, 0).code, Response.NO_PERMISSION)
            door = "%LMQ%$home%客厅 door"
            self.assertEqual(pull(wide, door, 0, 0).code, Response.PULL_NOT_FOUND)
            self.assertEqual(pull(narrow, door, 0, 0).code, Response.NO_PERMISSION)
            call(narrow, Request.DELETE_TOPIC_IN_BROKER, expect=Response.NO_PERMISSION,
                 topic="%LMQ%$Rooms$a")

    def test_lite_topics_are_listed_in_pages_with_their_lag(self):
        cluster = self.cluster
        cluster.cli("topic", "create", "Chats", "-A", "+message.type=LITE")
        for group in "Bots", "Agents":
            cluster.cli("group", "create", group, "-A", "+lite.bind.topic=Chats")
        names = [f"c{number:03}" for number in range(300)]
        for broker, some in (A, names[5:]), ("broker-b", names[:5]):
            with cluster.connect(broker) as connection:
                for name in some:
                    connection.send(send_fields("Chats", 0, {LITE: name}), b"x")
        with cluster.connect(A) as connection:
            call(connection, Request.UPDATE_CONSUMER_OFFSET, topic="%LMQ%$Chats$c005", queueId=0,
                 consumerGroup="Bots", commitOffset=1)
        self.assertEqual([row["name"] for row in self.rows("Chats", "-m", "999", "-g", "Bots")],
                         names)
        self.assertEqual(
            [(row["name"], row["broker"], row["group"], row["lag"])
             for row in self.rows("Chats", "--after", "c003", "-m", "2")],
            [("c004", "broker-b", "Agents", 1), ("c004", "broker-b", "Bots", 1),
             ("c005", A, "Agents", 1), ("c005", A, "Bots", 0)])
        self.assertIn("300 in all; continue with --after c099",
                      cluster.cli("topic", "lite", "Chats"))
        self.assertEqual(json.loads(cluster.cli("group", "describe", "Bots", "-ojson"))["lag"], 299)
        cluster.cli("topic", "lite", "Absent", expect=3)
        self.assertIn("does not exist", cluster.cli("topic", "lite", "Chats", "-g", "Typo",
                                                    expect=3))
