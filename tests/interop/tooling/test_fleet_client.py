"""The fleet benchmark's light application asks what a Java application asks, and as often."""

import collections
import json
import time
import unittest

from tests.interop.agent import java, java_built
from tests.testkit.clients.fleet_load import Fleet, Shape
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request
from tests.testkit.stock.request_recorder import Recorder

CYCLE_SECONDS = 60  # Every timer of a client has come round by then.


def keys_of(value):
    if isinstance(value, dict):
        return frozenset((key, keys_of(each)) for key, each in value.items())
    return frozenset(map(keys_of, value)) if isinstance(value, list) else None


def kinds(recorder):
    return {(server, frame.code, frame.flag, tuple(sorted(frame.fields)),
             keys_of(json.loads(frame.body)) if frame.body
             and frame.code != Request.SEND_MESSAGE_V2 else None)
            for _, server, frame in recorder.requests}


def reads_retries(recorder):
    return len({frame.fields["bname"] for _, _, frame in recorder.requests
                if frame.code == Request.PULL_MESSAGE
                and frame.fields["topic"].startswith("%RETRY%")}) == 3


@unittest.skipUnless(java_built("5.5.0"), "rocketmq-client 5.5.0 is not available")
class FleetClient(unittest.TestCase):
    maxDiff = None

    def test_it_asks_what_java_asks(self):
        cluster = self.enterContext(Cluster())
        cluster.wait_ready()
        cluster.create_topic("load-0", 2)
        real, light = (self.enterContext(Recorder(cluster)) for _ in range(2))
        client = self.enterContext(java("5.5.0", real, fast=False))
        client("orderly", "producer", "G", "load-0")  # In the producer's client instance.
        client("producer", "P")
        client("send", "load-0", "tag", "key")
        fleet = self.enterContext(Fleet(light.namesrv, Shape(groups=1)))
        fleet.wait_served()
        wait_for("a send", lambda: fleet.go_on(1).sent)
        fleet.go_on(0)
        wait_for("the retry topics", lambda: reads_retries(real) and reads_retries(light), 120)

        since = time.monotonic() + 1
        time.sleep(1 + CYCLE_SECONDS)
        self.assertEqual(kinds(light), kinds(real))
        ours, theirs = (collections.Counter(
            (server, frame.code) for seconds, server, frame in each.requests if seconds > since)
            for each in (light, real))
        for kind in ours | theirs:
            with self.subTest(kind):
                self.assertAlmostEqual(ours[kind] / theirs[kind], 1, delta=0.35)
