"""Header fields of Apache RocketMQ 5.5.1 that its usual clients leave out. Each takes effect or is
rejected; docs/reference/protocol.md lists both those and the few that change nothing."""

import json

from tests.integration.one_cluster import OneCluster
from tests.integration.remoting import RESPONSE, encode, message_position, messages, send_fields
from tests.testkit.clients.operations import call, heartbeat
from tests.testkit.cluster import wait_for
from tests.testkit.codes import Request, Response

QUEUE = {"consumerGroup": "G", "topic": "T", "queueId": 0}
PULL = {**QUEUE, "queueOffset": 0, "maxMsgNums": 1, "sysFlag": 4, "subscription": "*"}
HANDLE = {**QUEUE, "offset": 0, "extraInfo": "0 1 1 0 0 broker-a 0 0", "invisibleTime": 1}
QUERY = {"topic": "T", "key": "K"}

# The request's code and fields; a field, its harmless value, and one that Apache would act on.
REJECTED = [
    (Request.PULL_MESSAGE, PULL, "liteTopic", "", "chat"),
    (Request.LITE_PULL_MESSAGE, PULL, "liteTopic", " ", "chat"),
    (Request.PULL_MESSAGE, PULL, "requestSource", 2, 1),
    (Request.SEARCH_OFFSET_BY_TIMESTAMP, {**QUEUE, "timestamp": 0}, "liteTopic", "", "chat"),
    (Request.ACK_MESSAGE, HANDLE, "liteTopic", "", "chat"),
    (Request.CHANGE_MESSAGE_INVISIBLETIME, HANDLE, "liteTopic", "", "chat"),
    (Request.NOTIFICATION, {**QUEUE, "pollTime": 0}, "isLiteConsumer", False, True),
    (Request.QUERY_MESSAGE, QUERY, "indexType", "K", "T"),
    (Request.QUERY_MESSAGE, QUERY, "lastKey", "", "1@T@K"),
    (Request.GET_ALL_TOPIC_CONFIG, {"maxTopicNum": 2000}, "topicSeq", 0, 2000),
    (Request.GET_ALL_SUBSCRIPTIONGROUP_CONFIG, {"maxGroupNum": 2000}, "groupSeq", 0, 2000),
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
                frame = call(self.broker, code, expect=Response.REQUEST_CODE_NOT_SUPPORTED,
                             **fields, **{name: effective})
                self.assertIn(name, frame.remark)

    def test_index_type_u_finds_only_unique_keys(self):
        self.broker.send(send_fields("Other", 0, {"UNIQ_KEY": "same"}), b"by id")
        self.broker.send(send_fields("Other", 0, {"KEYS": "same"}), b"by key")
        found = call(self.broker, Request.QUERY_MESSAGE, topic="Other", key="same", indexType="U")
        self.assertEqual([message.body for message in messages(found.body)], [b"by id"])

    def test_offline_clones_the_topics_that_a_connected_group_has_left(self):
        for topic in "T", "Other":
            call(self.broker, Request.UPDATE_CONSUMER_OFFSET, consumerGroup="Source", topic=topic,
                 queueId=0, commitOffset=0)
        heartbeat(self.broker, "Source", "T")
        for offline, topics in (False, ["T"]), (True, ["Other", "T"]):
            call(self.broker, Request.CLONE_GROUP_OFFSET, srcGroup="Source",
                 destGroup=f"Clone{offline}", offline=offline)
            table = json.loads(call(self.broker,
                                    Request.GET_ALL_CONSUMER_OFFSET).body)["offsetTable"]
            self.assertEqual(sorted(key.split("@")[0] for key in table
                                    if key.endswith(f"@Clone{offline}")), topics)

    def test_a_queue_query_shows_the_subscription_of_its_consumer_group(self):
        def query(group):
            return json.loads(call(self.broker, Request.QUERY_CONSUME_QUEUE, topic="T", queueId=0,
                                   index=0, count=1, consumerGroup=group).body)

        heartbeat(self.broker, "Reader", "T", "a || b")
        self.assertEqual(query("Reader").get("subscriptionData", {}).get("subString"), "a || b")
        self.assertEqual(query("Away").get("filterData"), "Away@T is not online!")

    def test_unit_mode_marks_what_it_creates_and_reaches_the_asker(self):
        sent = self.broker.send({**send_fields("Unit", 0, {}), "k": "true"}, b"x")
        heartbeat(self.broker, "Units", "Unit", unitMode=True)
        call(self.broker, Request.CONSUMER_SEND_MSG_BACK,
             offset=message_position(sent.fields["msgId"]), group="Back",
             delayLevel=1, unitMode=True)
        for topic, flag in ("Unit", 1), ("%RETRY%Units", 2), ("%RETRY%Back", 2):
            with self.subTest(topic):
                config = wait_for(topic, lambda topic=topic: call(
                    self.broker, Request.GET_TOPIC_CONFIG, expect=None, topic=topic).body)
                self.assertEqual(json.loads(config)["topicSysFlag"], flag)
        with self.cluster.connect("broker-a") as asker:
            call(asker, Request.HEART_BEAT,
                 {"clientID": "asker", "producerDataSet": [{"groupName": "P"}]})
            reply = send_fields("T", 0, {"REPLY_TO_CLIENT": "asker"})
            self.broker.oneway(Request.SEND_REPLY_MESSAGE_V2, {**reply, "k": "true"})
            push = asker.receive()
            asker.send_raw(encode(0, {}, opaque=push.opaque, flag=RESPONSE))
            self.assertEqual(push.fields["unitMode"], "true")
