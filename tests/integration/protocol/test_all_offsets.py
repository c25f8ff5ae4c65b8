"""Requests 43 and 45, with which Apache's tools read all consumer offsets and the delay levels'."""

import json
import unittest

from tests.integration.remoting import encode, send_fields
from tests.testkit.cluster import Cluster
from tests.testkit.codes import Request, Response

STALE = "25"


def commit(topic, group, queue, offset):
    return {"topic": topic, "consumerGroup": group, "queueId": str(queue),
            "commitOffset": str(offset)}


class AllOffsets(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(groups=1, settings={
            "messageDelayLevel": "1s 1h 2h", "electionTimeoutMs": 1500}))
        self.cluster.wait_ready()
        leader = self.cluster.leader("broker-a")
        self.leader = self.enterContext(self.cluster.open(
            self.cluster.address(leader, "broker-a"), timeout=60))
        self.follower = self.enterContext(self.cluster.connect("broker-a", leader % 3 + 1))

    def table(self, code):
        return json.loads(self.follower.invoke(code).body)

    def test_the_tables_have_apaches_keys(self):
        self.assertEqual(self.table(Request.GET_ALL_CONSUMER_OFFSET), {"offsetTable": {}})
        self.cluster.create_topic("T")
        self.leader.send(send_fields("T", 2, {}), b"now")
        self.leader.send(send_fields("T", 2, {"DELAY": "2"}), b"later")
        for place in (("G", 2, 1), ("G", 0, 0), ("H", 3, 0)):
            self.leader.invoke(Request.UPDATE_CONSUMER_OFFSET, commit("T", *place))
        self.assertEqual(self.table(Request.GET_ALL_CONSUMER_OFFSET),
                         {"offsetTable": {"T@G": {"0": 0, "2": 1}, "T@H": {"3": 0}}})
        self.assertEqual(self.table(Request.GET_ALL_DELAY_OFFSET),
                         {"offsetTable": {"1": 0, "2": 0, "3": 0}, "raftmqDelayed": 1})

    def test_many_offsets_come_in_pages(self):
        self.cluster.create_topic("T", queues=1024)
        groups = [f"{number:0200}" for number in range(3600)]
        for first in range(0, len(groups), 200):
            self.leader.send_raw(
                b"".join(encode(Request.UPDATE_CONSUMER_OFFSET, commit("T", group, 1023, 0))
                         for group in groups[first:first + 200]))
            self.assertEqual({self.leader.receive().code for _ in range(200)}, {0})
        self.assertIn("raftmqPage", self.follower.invoke(Request.GET_ALL_CONSUMER_OFFSET,
                                                         expect=Response.INVALID_PARAMETER).remark)
        found, page, pages = [], "*", []
        while page:
            frame = self.follower.invoke(Request.GET_ALL_CONSUMER_OFFSET, {"raftmqPage": page})
            self.assertLess(len(frame.body), 300 << 10)
            found += json.loads(frame.body)["offsetTable"].items()
            pages.append(page)
            page = frame.fields.get("raftmqPage")
        self.assertEqual(found, [(f"T@{group}", {"1023": 0}) for group in groups])
        following = next(group for group in groups if group in pages[1])
        self.leader.invoke(Request.DELETE_SUBSCRIPTIONGROUP,
                           {"groupName": following, "cleanOffset": "true"})
        stale = self.follower.invoke(Request.GET_ALL_CONSUMER_OFFSET, {"raftmqPage": pages[1]},
                                     expect=None)
        self.assertEqual(stale.fields["status"], STALE)
