"""Header fields of Apache RocketMQ 5.5.1 that its usual clients leave out. Each takes effect or is
rejected; docs/reference/protocol.md lists both those and the few that change nothing."""

import json
import unittest

from cluster import wait_for
from one_cluster import OneCluster
from operations import call, heartbeat
from remoting import RESPONSE, encode, message_position, messages, send_fields

NOT_SUPPORTED = 3
QUEUE = {"consumerGroup": "G", "topic": "T", "queueId": 0}
PULL = {**QUEUE, "queueOffset": 0, "maxMsgNums": 1, "sysFlag": 4, "subscription": "*"}
HANDLE = {**QUEUE, "offset": 0, "extraInfo": "0 1 1 0 0 broker-a 0 0", "invisibleTime": 1}
QUERY = {"topic": "T", "key": "K"}

# The request's code and fields; a field, its harmless value, and one that Apache would act on.
REJECTED = [
    (11, PULL, "liteTopic", "", "chat"),
    (361, PULL, "liteTopic", " ", "chat"),
    (11, PULL, "requestSource", 2, 1),
    (29, {**QUEUE, "timestamp": 0}, "liteTopic", "", "chat"),
    (200051, HANDLE, "liteTopic", "", "chat"),
    (200053, HANDLE, "liteTopic", "", "chat"),
    (200054, {**QUEUE, "pollTime": 0}, "isLiteConsumer", False, True),
    (12, QUERY, "indexType", "K", "T"),
    (12, QUERY, "lastKey", "", "1@T@K"),
    (21, {"maxTopicNum": 2000}, "topicSeq", 0, 2000),
    (201, {"maxGroupNum": 2000}, "groupSeq", 0, 2000),
]


class RequestFields(OneCluster):
    options = {"nodes": 1, "groups": 1}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for topic in "T", "Other":
            cls.cluster.create_topic(topic, queues=1)

    def setUp(self):
        self.broker = self.enterContext(self.cluster.connect("broker-a"))

    def test_a_field_that_cannot_take_effect_is_rejected_by_name(self):
        for code, fields, name, harmless, effective in REJECTED:
            with self.subTest(code=code, field=name):
                plain = call(self.broker, code, expect=None, **fields)
                call(self.broker, code, expect=plain.code, **fields, **{name: harmless})
                frame = call(self.broker, code, expect=NOT_SUPPORTED, **fields, **{name: effective})
                self.assertIn(name, frame.remark)

    def test_index_type_u_finds_only_unique_keys(self):
        self.broker.send(send_fields("Other", 0, {"UNIQ_KEY": "same"}), b"by id")
        self.broker.send(send_fields("Other", 0, {"KEYS": "same"}), b"by key")
        found = call(self.broker, 12, topic="Other", key="same", indexType="U")
        self.assertEqual([message.body for message in messages(found.body)], [b"by id"])

    def test_offline_clones_the_topics_that_a_connected_group_has_left(self):
        for topic in "T", "Other":
            call(self.broker, 15, consumerGroup="Source", topic=topic, queueId=0, commitOffset=0)
        heartbeat(self.broker, "Source", "T")
        for offline, topics in (False, ["T"]), (True, ["Other", "T"]):
            call(self.broker, 314, srcGroup="Source", destGroup=f"Clone{offline}", offline=offline)
            table = json.loads(call(self.broker, 43).body)["offsetTable"]
            self.assertEqual(sorted(key.split("@")[0] for key in table
                                    if key.endswith(f"@Clone{offline}")), topics)

    def test_a_queue_query_shows_the_subscription_of_its_consumer_group(self):
        def query(group):
            return json.loads(call(self.broker, 321, topic="T", queueId=0, index=0, count=1,
                                   consumerGroup=group).body)

        heartbeat(self.broker, "Reader", "T", "a || b")
        self.assertEqual(query("Reader").get("subscriptionData", {}).get("subString"), "a || b")
        self.assertEqual(query("Away").get("filterData"), "Away@T is not online!")

    def test_unit_mode_marks_what_it_creates_and_reaches_the_asker(self):
        sent = self.broker.send({**send_fields("Unit", 0, {}), "k": "true"}, b"x")
        heartbeat(self.broker, "Units", "Unit", unitMode=True)
        call(self.broker, 36, offset=message_position(sent.fields["msgId"]), group="Back",
             delayLevel=1, unitMode=True)
        for topic, flag in ("Unit", 1), ("%RETRY%Units", 2), ("%RETRY%Back", 2):
            with self.subTest(topic):
                config = wait_for(topic, lambda topic=topic: call(
                    self.broker, 351, expect=None, topic=topic).body)
                self.assertEqual(json.loads(config)["topicSysFlag"], flag)
        with self.cluster.connect("broker-a") as asker:
            call(asker, 34, {"clientID": "asker", "producerDataSet": [{"groupName": "P"}]})
            reply = send_fields("T", 0, {"REPLY_TO_CLIENT": "asker"})
            self.broker.oneway(325, {**reply, "k": "true"})
            push = asker.receive()
            asker.send_raw(encode(0, {}, opaque=push.opaque, flag=RESPONSE))
            self.assertEqual(push.fields["unitMode"], "true")


if __name__ == "__main__":
    unittest.main()
