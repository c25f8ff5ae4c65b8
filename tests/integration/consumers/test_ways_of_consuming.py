"""New topics, replies, retries and replays reach their clients. The default cluster."""

import concurrent.futures
import unittest

from tests.integration.remoting import (
    RESPONSE,
    encode,
    message_position,
    messages,
    pull,
    read_queue,
    send_fields,
)
from tests.testkit.clients.operations import call, heartbeat, pop
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import Signed
from tests.testkit.clusters.written import WrittenCluster
from tests.testkit.codes import Request

A, B, C = GROUPS = ("broker-a", "broker-b", "broker-c")


class Replies(unittest.TestCase):
    def reply(self, group, client):
        fields = send_fields("DefaultCluster_REPLY_TOPIC", 0, {"REPLY_TO_CLIENT": client})
        return self.connect(group).invoke(Request.SEND_REPLY_MESSAGE_V2, fields, group.encode(),
                                          expect=None)

    def expect_replies(self, asker, client):
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            for group in GROUPS:
                replied = pool.submit(self.reply, group, client)
                push = asker.receive()
                self.assertEqual((push.code, push.body),
                                 (Request.PUSH_REPLY_MESSAGE_TO_CLIENT, group.encode()))
                asker.send_raw(encode(0, {}, opaque=push.opaque, flag=RESPONSE))
                self.assertEqual(replied.result().code, 0)
                self.assertEqual(replied.result().fields["queueId"], "0")


class WaysOfConsuming(Replies):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(WrittenCluster())
        cls.cluster.wait_well()
        cls.cluster.add_user("shop", "Pub,Sub", "Topic:*")
        cls.cluster.cli("acl", "grant", "shop", "Sub", "Group:*")
        for group in GROUPS:
            def granted(group=group):
                with Signed(wait_for("a route", lambda: cls.cluster.routed(group)), "shop") as shop:
                    return shop.allowed(Request.GET_CONSUMER_LIST_BY_GROUP, {"consumerGroup": "G"})
            wait_for("the user's rights", granted)

    def connect(self, group):
        return self.enterContext(
            Signed(wait_for("a route", lambda: self.cluster.routed(group)), "shop"))

    def test_an_lmq_consumer_that_is_ahead_of_its_heartbeat_misses_no_tag(self):
        connection = self.connect(A)
        properties = {"TAGS": "new", "INNER_MULTI_DISPATCH": "%LMQ%ahead"}
        connection.send(send_fields("Ahead", 0, properties), b"of a new tag")
        heartbeat(connection, "Ahead", "%LMQ%ahead", "old")
        for version, bodies in (1, []), (2, [b"of a new tag"]):
            frame = call(connection, Request.PULL_MESSAGE, expect=None, consumerGroup="Ahead",
                         topic="%LMQ%ahead",
                         queueId=0, queueOffset=0, maxMsgNums=1, sysFlag=0, subVersion=version)
            self.assertEqual([message.body for message in messages(frame.body)], bodies)

    # --- Topics that a send creates ---

    def places(self, topic):
        route = self.cluster.ask_nameserver(Request.GET_ROUTEINFO_BY_TOPIC,
                                            topic=topic) or {"queueDatas": []}
        return {row["brokerName"]: row["writeQueueNums"] for row in route["queueDatas"]}

    def create_by_send(self, topic, group=A):
        self.connect(group).send(send_fields(topic, 0, {}), b"first")
        wait_for(f"{topic} on all groups",
                 lambda: self.places(topic) == dict.fromkeys(GROUPS, 4), 10)

    def test_a_first_send_creates_its_topic_on_all_groups_in_each_of_its_lives(self):
        for group in GROUPS:
            self.create_by_send("Fresh", group)
            self.cluster.cli("topic", "delete", "Fresh")
            wait_for("the deletion", lambda: self.places("Fresh") == {})
            # A topic spreads only if the record knows of no other holder. It takes each group's
            # changes in their order, so it has heard of the deletions once these have spread.
            for holder in GROUPS:
                self.create_by_send(f"After-{group}-{holder}", holder)

    def test_a_send_undoes_no_choice_of_groups(self):
        self.cluster.cli("topic", "create", "Placed", "-b", B, "-q", 2)
        self.create_by_send("Narrowed")
        self.cluster.cli("topic", "delete", "Narrowed", "-b", C)
        self.connect(A).send(send_fields("Placed", 0, {}), b"by an old route")
        self.create_by_send("Later")  # The record takes a group's changes in their order.
        self.assertEqual(self.places("Placed"), {A: 4, B: 2})
        self.assertEqual(self.places("Narrowed"), {A: 4, B: 4})
        self.assertEqual(self.places(A), {A: 1})  # No send has created a group's own topic.

    # --- Replies ---

    def test_a_reply_to_any_group_reaches_a_client_of_one(self):
        asker = self.connect(B)
        call(asker, Request.HEART_BEAT,
             {"clientID": "asker@1", "producerDataSet": [{"groupName": "P"}]})
        self.expect_replies(asker, "asker@1")
        self.assertIn("nobody@1 is not connected", self.reply(A, "nobody@1").remark)

    def test_a_request_ahead_of_its_heartbeat_is_answered(self):
        self.cluster.cli("topic", "create", "Calls", "-b", C, "-q", 1)
        asker, forwarder = self.connect(C), self.connect(C)
        request = {"REPLY_TO_CLIENT": "asker@2"}
        forwarder.send(send_fields("Calls", 0, {**request, "CLUSTER": "other"}), b"forwarded")
        asker.send(send_fields("Calls", 0, request), b"request")
        self.expect_replies(asker, "asker@2")

    # --- Retries and replays ---

    def bury(self, connection, topic, group, body, **properties):
        fields = send_fields(topic, 0, {"UNIQ_KEY": body, **properties})
        sent = connection.send(fields, body.encode())
        call(connection, Request.CONSUMER_SEND_MSG_BACK,
             offset=message_position(sent.fields["msgId"]), group=group,
             delayLevel=-1, originTopic=topic)

    def test_a_replay_reaches_an_orderly_group_that_runs(self):
        self.cluster.cli("topic", "create", "Steps", "-q", 1)
        connection = self.connect(A)
        self.bury(connection, "Steps", "Orderly", "step")
        call(connection, Request.LOCK_BATCH_MQ, {"consumerGroup": "Orderly", "clientId": "c",
                                                 "mqSet": [{"topic": "Steps", "brokerName": A,
                                                            "queueId": 0}]})
        self.cluster.cli("dlq", "replay", "Orderly", "--all")
        (copy,) = read_queue(connection, "%RETRY%Orderly", 0)
        # Java gives it up by sending it to the retry topic with a delay.
        connection.send(send_fields("%RETRY%Orderly", 0, {**copy.properties, "DELAY": "3"}), b"x")
        self.assertEqual(len(read_queue(connection, "%DLQ%Orderly", 0)), 2)

    def test_a_replay_that_no_connected_consumer_would_read_is_rejected(self):
        self.cluster.cli("topic", "create", "Feeds", "-q", 1)
        for group, kind in (("Pullers", {"consumeType": "CONSUME_ACTIVELY"}),
                            ("Everyone", {"messageModel": "BROADCASTING"})):
            with self.subTest(group):
                connection = self.connect(A)
                self.bury(connection, "Feeds", group, "feed")
                heartbeat(connection, group, "Feeds", **kind)
                self.assertIn(f"do not read %RETRY%{group}",
                              self.cluster.cli("dlq", "replay", group, "--all", expect=1))
                self.assertEqual(len(self.cluster.json("dlq", "show", group)), 1)
                heartbeat(connection, group, f"%RETRY%{group}", **kind)
                self.cluster.cli("dlq", "replay", group, "--all")

    def test_a_replay_where_its_topic_has_gone_needs_a_consumer_that_looks_there(self):
        self.cluster.cli("topic", "create", "Moved", "-q", 1)
        connection = self.connect(C)
        self.bury(connection, "Moved", "Poppers", "left behind")
        self.cluster.cli("topic", "delete", "Moved", "-b", C)
        self.assertIn("topic expand Moved -b broker-c",
                      self.cluster.cli("dlq", "replay", "Poppers", "--all", expect=1))
        self.cluster.cli("topic", "expand", "Moved", "-b", C, "--move-keys")
        self.cluster.cli("dlq", "replay", "Poppers", "--all")
        self.assertEqual(len(read_queue(connection, "%RETRY%Poppers", 0)), 1)

    def test_a_group_that_turns_from_pops_to_pulls_gets_what_it_has_not_acknowledged(self):
        self.cluster.cli("topic", "create", "Jobs", "-q", 1)
        connection = self.connect(A)
        for number in range(4):
            connection.send(send_fields("Jobs", 0, {}), b"job-%d" % number)
        done, _, _ = pop(connection, "Workers", "Jobs", maxMsgNums=3)
        call(connection, Request.ACK_MESSAGE, **done.receipt)
        place = {"consumerGroup": "Workers", "topic": "Jobs", "queueId": 0}
        heartbeat(connection, "Workers", "Jobs", consumeType="CONSUME_ACTIVELY")
        for committed, start in ((None, 1), (1, 1), (2, 2), (4, 4)):
            if committed is not None:
                call(connection, Request.UPDATE_CONSUMER_OFFSET, commitOffset=committed, **place)
            self.assertEqual(call(connection, Request.QUERY_CONSUMER_OFFSET,
                                  **place).fields["offset"], str(start))
        self.assertEqual(self.cluster.json("topic", "remains", "Jobs")[0]["unacknowledged"], 0)

    def test_a_push_consumer_is_spared_what_its_group_has_popped_and_acknowledged(self):
        self.cluster.cli("topic", "create", "Tasks", "-q", 1)
        connection = self.connect(A)
        for number in range(8):
            connection.send(send_fields("Tasks", 0, {}), b"%d" % number)
        for message in pop(connection, "Pushed", "Tasks", maxMsgNums=6):
            if message.body not in (b"1", b"4"):
                call(connection, Request.ACK_MESSAGE, **message.receipt)
        heartbeat(connection, "Pushed", "Tasks")
        place = {"consumerGroup": "Pushed", "topic": "Tasks", "queueId": 0}

        def unread():
            start = int(call(connection, Request.QUERY_CONSUMER_OFFSET, **place).fields["offset"])
            frame = pull(connection, "Tasks", 0, start, group="Pushed")
            return b"".join(message.body for message in messages(frame.body))

        self.assertEqual(unread(), b"1467")
        call(connection, Request.UPDATE_CONSUMER_OFFSET, commitOffset=4, **place)
        self.assertEqual(unread(), b"1467")
        call(connection, Request.UPDATE_CONSUMER_OFFSET, commitOffset=6, **place)
        self.assertEqual(unread(), b"67")
        self.assertEqual(self.cluster.json("topic", "remains", "Tasks")[0]["unacknowledged"], 0)

    def test_a_replayed_lite_message_waits_for_its_subscriber(self):
        self.cluster.cli("topic", "create", "Chats", "-q", 1, "-A", "+message.type=LITE")
        self.cluster.cli("group", "create", "Agents",
                         "-A", "+lite.bind.topic=Chats,+lite.sub.model=Exclusive")
        connection = self.connect(A)

        def subscribe(client, name):
            call(connection, Request.RAFTMQ_LITE_SYNC, name.encode(), action=0, topic="Chats",
                 consumerGroup="Agents", clientId=client)

        def replayed(**client):
            """As the gateway asks. A pop that has only set messages aside is repeated."""
            while True:
                frame = call(connection, Request.POP_MESSAGE, expect=None, consumerGroup="Agents",
                             queueId=-1,
                             topic="%RETRY%Agents", originTopic="Chats", maxMsgNums=1, pollTime=0,
                             invisibleTime=600000, initMode=0, **client)
                if frame.code != 0 or frame.body:
                    return [message.body.decode() for message in messages(frame.body)]

        for name in ("taken", "ownerless", "left", "kept"):
            self.bury(connection, "Chats", "Agents", name, **{"__LITE_TOPIC": name})
        subscribe("first", "taken")
        subscribe("first", "kept")
        subscribe("second", "taken")
        self.cluster.cli("dlq", "replay", "Agents", "--all")
        self.assertEqual(replayed(clientId="first"), ["kept"])
        self.assertEqual(replayed(clientId="first"), [])
        self.assertEqual(replayed(clientId="second"), ["taken"])
        self.assertEqual(replayed(clientId="second"), [])
        subscribe("second", "ownerless")
        self.assertEqual(replayed(clientId="second"), ["ownerless"])
        self.assertEqual(replayed(), ["left"])  # A consumer of the whole topic.


class WithoutARecord(Replies):
    def connect(self, group):
        return self.enterContext(self.cluster.connect(group))

    def test_a_reply_to_any_group_reaches_a_client_of_one(self):
        self.cluster = self.enterContext(Cluster(nodes=1, settings={"metadataPortOffset": 0}))
        self.cluster.wait_ready()
        asker = self.connect(B)
        call(asker, Request.HEART_BEAT,
             {"clientID": "asker@1", "producerDataSet": [{"groupName": "P"}]})
        self.expect_replies(asker, "asker@1")
