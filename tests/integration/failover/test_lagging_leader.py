"""A leader whose disk is a little slower than its followers' applies each entry after they do."""

import concurrent.futures
import threading
import unittest

from tests.integration.remoting import pull, send_fields
from tests.testkit.clients.operations import wait_for_level
from tests.testkit.cluster import Cluster
from tests.testkit.codes import Response

GROUP = "broker-a"
LMQ = "%LMQ%door"
SENDERS = 8


class LaggingLeader(unittest.TestCase):
    def test_a_busy_leader_moves_a_consumer_that_is_beyond_the_end(self):
        cluster = self.enterContext(Cluster(secured=True, disk_faults=True,
                                            settings={"electionTimeoutMs": 2000}))
        cluster.wait_ready()
        wait_for_level(cluster)
        cluster.create_topic("T")
        address = cluster.address(1, GROUP)
        consumer = self.enterContext(cluster.open(address, 30))
        consumer.send(send_fields("T", 0, {"INNER_MULTI_DISPATCH": LMQ}), b"x")
        cluster.disks[1].sync_delay_ms = 15
        done = threading.Event()

        def load(pause):
            with cluster.open(address, 30) as producer:
                while not done.wait(pause):
                    producer.send(send_fields("T", 1, {}), b"x")

        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(SENDERS))
        self.addCleanup(done.set)
        senders = [pool.submit(load, i / 1000) for i in range(SENDERS)]
        for topic, following in (("T", "1"), (LMQ, "0")) * 15:
            # The connection's timeout is shorter than the hold, and the queue does not grow.
            moved = pull(consumer, topic, 0, 9, suspend_ms=60000)
            self.assertEqual((moved.code, moved.fields["nextBeginOffset"]),
                             (Response.PULL_OFFSET_MOVED, following))
        done.set()
        for sender in senders:
            sender.result()
