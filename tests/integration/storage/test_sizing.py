"""The manual's formula for the growth of the log holds for a fleet of consumers."""

import math
import re
import time
import unittest

from tests.testkit.clients.fleet_load import Fleet, Shape
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request
from tests.testkit.paths import ROOT

GROUPS, QUEUES, RATE, MESSAGES = 100, 4, 20, 200
MESSAGE_BYTES = 200 + 52 + len("load-0")  # The body, the properties and the topic's name.
PERIOD_SECONDS = 5


def formula(pattern):
    return map(int, re.search(pattern, (ROOT / "docs/reference/sizing.md").read_text()).groups())


class Sizing(unittest.TestCase):
    def test_the_log_grows_as_the_manual_says(self):
        # The formula is for a steady leader.
        cluster = self.enterContext(Cluster(secured=True, settings={"electionTimeoutMs": 1000}))
        cluster.level = 6
        cluster.wait_ready()
        cluster.create_topic("load-0", QUEUES)
        for group in cluster.group_names:  # Retry topics would otherwise come during the count.
            with cluster.connect(group) as leader:
                leader.invoke(Request.UPDATE_AND_CREATE_TOPIC_LIST, body={"topicConfigList": [
                    {"topicName": f"%RETRY%service-{number:04}", "readQueueNums": 1,
                     "writeQueueNums": 1, "perm": 6} for number in range(GROUPS)]})
        cluster.create_topic("routed-after-those")
        fleet = self.enterContext(Fleet(cluster.namesrv, Shape(GROUPS, instances=2), "admin"))
        fleet.wait_served()
        counts = []

        def has_sent(messages):
            counts.append(fleet.go_on(RATE))
            return sum(each.sent for each in counts) >= messages

        def log_bytes():
            return sum(cluster.status(cluster.wait_leader(group), group)["logEndPosition"]
                       for group in cluster.group_names)

        wait_for("the first messages", lambda: has_sent(RATE))
        counts.clear()
        began, before = time.monotonic(), log_bytes()
        wait_for("the messages", lambda: has_sent(MESSAGES), 60)
        grown, seconds = log_bytes() - before, time.monotonic() - began
        has_sent(0)

        (per_message,) = formula(r"topic name \+ (\d+)\)")
        per_row, per_queue = formula(r"both names \+ (\d+) \+ (\d+) × queues")
        (locks,) = formula(r"Queue locks \| (\d+)")
        sent = sum(each.sent for each in counts)
        row = len("service-0000load-0") + per_row + per_queue * QUEUES
        estimate = sent * (MESSAGE_BYTES + per_message) + cluster.group_count * (
            GROUPS * row * math.ceil(seconds / PERIOD_SECONDS) + locks * seconds)
        self.assertGreater(sum(each.delivered for each in counts), sent * GROUPS / 2)
        self.assertLessEqual(grown, estimate)
        self.assertGreater(grown, estimate / 2)
