"""Uses that worked in release 0.2, and that release 0.3 rejected."""

import json
import time
import unittest

from tests.testkit.archive import backups
from tests.testkit.clients.operations import call
from tests.testkit.cluster import Cluster
from tests.testkit.clusters.secured import Signed
from tests.testkit.clusters.web import commit_offset
from tests.testkit.codes import Request, Response

A = "broker-a"
COUNT = 9000
# As mqadmin writes them.
GROUP = {"attributes": {}, "brokerId": 0, "consumeBroadcastEnable": True, "consumeEnable": True,
         "consumeFromMinEnable": True, "consumeMessageOrderly": False, "consumeTimeoutMinute": 15,
         "groupRetryPolicy": {"type": "CUSTOMIZED"}, "groupSysFlag": 0, "retryMaxTimes": 7,
         "notifyConsumerIdsChangedEnable": True, "retryQueueNums": 1,
         "whichBrokerWhenConsumeSlowly": 1}
TOPIC = {"attributes": {}, "order": False, "perm": 6, "readQueueNums": 16, "writeQueueNums": 16,
         "topicFilterType": "SINGLE_TAG", "topicSysFlag": 0}


def quick_to_apply(name, items):
    """As many bytes as the whole list, with few of its items. A follower waits only leaderWaitMs
    for its leader, and a sanitized build needs about that long for all of them."""
    return json.dumps({name: items[:COUNT // 30]}).ljust(len(json.dumps(items))).encode()


class Requests(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # A sanitized build applies a long list too slowly for the default.
        cls.cluster = cls.enterClassContext(Cluster(secured=True,
                                                    settings={"electionTimeoutMs": 2000}))
        cls.cluster.wait_ready(60)

    def test_a_reset_to_the_future_goes_to_the_end(self):
        self.cluster.create_topic("T", 1)
        backups.send(self.cluster, "T", b"1", b"2", b"3")
        with self.cluster.connect(A) as connection:
            for number, when in enumerate(("2100-01-01T00:00:00Z", int(time.time() + 3600) * 1000,
                                           2**63 - 1)):
                group = f"Reader{number}"
                self.cluster.cli("group", "create", group)
                commit_offset(connection, group, "T", 1)
                self.cluster.cli("offset", "reset", "-g", group, "-T", "T", "--time", str(when))
                self.assertEqual(call(connection, Request.QUERY_CONSUMER_OFFSET,
                                      consumerGroup=group, topic="T",
                                      queueId=0).fields["offset"], "3")
            for when, offset in ("3600", "0"), ("20231114221320", "3"):
                self.cluster.cli("offset", "reset", "-g", group, "-T", "T", "--time", when)
                self.assertEqual(call(connection, Request.QUERY_CONSUMER_OFFSET,
                                      consumerGroup=group, topic="T",
                                      queueId=0).fields["offset"], offset)

    def test_long_lists_are_taken_with_the_rights_to_each_name(self):
        cluster = self.cluster
        cluster.add_user("maker", "Create", "Group:G*", "Topic:T*")
        groups = [{**GROUP, "groupName": f"G{number}"} for number in range(COUNT)]
        topics = [{**TOPIC, "topicName": f"T{number}"} for number in range(COUNT)]
        follower = cluster.address(cluster.wait_leader(A) % 3 + 1, A)
        with Signed(follower, None) as anonymous, Signed(follower, "maker", timeout=60) as maker:
            call(anonymous, Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST,
                 {"groupConfigList": groups}, expect=Response.NO_PERMISSION)
            call(maker, Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST,
                 {"groupConfigList": [*groups, {"groupName": "Foreign"}]},
                 expect=Response.NO_PERMISSION)
            call(maker, Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST,
                 quick_to_apply("groupConfigList", groups))
            call(maker, Request.UPDATE_AND_CREATE_TOPIC_LIST,
                 quick_to_apply("topicConfigList", topics))
        with Signed(cluster.address(cluster.wait_leader(A), A), "maker", timeout=60) as maker:
            call(maker, Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST,
                 {"groupConfigList": groups})
            call(maker, Request.UPDATE_AND_CREATE_TOPIC_LIST, {"topicConfigList": topics})
        with cluster.connect(A) as connection:
            group = json.loads(call(connection, Request.GET_SUBSCRIPTIONGROUP_CONFIG,
                                    group=f"G{COUNT - 1}").body)
            topic = json.loads(call(connection, Request.GET_TOPIC_CONFIG,
                                    topic=f"T{COUNT - 1}").body)
        self.assertEqual((group["retryMaxTimes"], topic["writeQueueNums"]), (7, 16))
