"""Two replicas lose something at once. A good copy of everything is left, so the group recovers."""

import glob
import os
import shutil
import unittest

import pytest

from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.hosts.log_damage import (
    GROUP,
    data,
    field,
    flip,
    segments,
    send,
    stored,
    wait_applied,
)
from tests.testkit.sizes import MIB, SEGMENT

STEADY = {"checkpointIntervalMs": 200, "electionTimeoutMs": 1000}
TRIMMING = {**STEADY, "logSizeMax": 2 * SEGMENT}


def lose_oldest_segment(cluster, node):
    os.remove(segments(cluster, node)[0])


def lose_store(cluster, node):
    shutil.rmtree(data(cluster, node, "store"))


def lose_base(cluster, node):
    for name in glob.glob(data(cluster, node, "log", "base.*")):
        os.remove(name)


def corrupt_newest_segment(cluster, node):
    flip(segments(cluster, node)[-1], 200)


class DoubleLosses(unittest.TestCase):
    def recovers(self, cluster, *losses):
        """One loss for each node, or None."""
        wait_applied(cluster)
        before = stored(cluster)
        for node in cluster.nodes:
            cluster.stop(node)
        for node, loss in zip(cluster.nodes, losses, strict=True):
            if loss is not None:
                loss(cluster, node)
            cluster.start(node)
        cluster.wait_leader(GROUP, seconds=60)
        send(cluster, b"afterwards")
        wait_applied(cluster)
        for node in cluster.nodes:
            self.assertTrue(stored(cluster, node) == [*before, b"afterwards"], node)

    def test_the_only_segment(self):
        with Cluster() as cluster:
            cluster.wait_ready()
            send(cluster, *(b"%d" % n * 300 for n in range(60)))
            self.recovers(cluster, lose_oldest_segment, lose_oldest_segment, None)

    @pytest.mark.long
    def test_the_oldest_segment_of_an_untrimmed_log(self):
        with Cluster(groups=1, settings=STEADY) as cluster:
            cluster.wait_ready()
            send(cluster, *[bytes(3 * MIB)] * 23)
            self.recovers(cluster, lose_oldest_segment, lose_oldest_segment, corrupt_newest_segment)

    def trimmed(self):
        cluster = self.enterContext(Cluster(groups=1, settings=TRIMMING))
        cluster.wait_ready()
        send(cluster, *[bytes(3 * MIB)] * 44)
        wait_for("trimmed logs",
                 lambda: all(field(cluster, n, "firstIndex") > 1 for n in cluster.nodes))
        return cluster

    def test_two_stores_and_a_byte_of_the_third_log(self):
        self.recovers(self.trimmed(), lose_store, lose_store, corrupt_newest_segment)

    def test_the_oldest_segment_or_the_base_of_a_trimmed_log(self):
        cluster = self.trimmed()
        self.recovers(cluster, None, lose_oldest_segment, lose_oldest_segment)
        self.recovers(cluster, lose_base, None, lose_base)

    def test_an_entry_that_the_third_replica_has_trimmed(self):
        cluster = Cluster(groups=1, settings=TRIMMING)
        for node in 2, 3:
            cluster.node_settings[node] = {"checkpointIntervalMs": 600000}
        with cluster:
            cluster.wait_ready()
            send(cluster, *[bytes(3 * MIB)] * 44)
            wait_for("a trimmed log", lambda: field(cluster, 1, "firstIndex") > 1)
            wait_applied(cluster)
            before = stored(cluster)
            for node in cluster.nodes:
                cluster.kill(node)
            for node in 2, 3:
                os.truncate(segments(cluster, node)[0], SEGMENT // 2)
            for node in cluster.nodes:
                cluster.start(node)
            cluster.wait_leader(GROUP, seconds=90)
            wait_for("the messages", lambda: stored(cluster)[-len(before):] == before)

    @pytest.mark.long
    def test_two_stores_while_the_third_replica_has_not_trimmed_yet(self):
        cluster = Cluster(groups=1, settings=TRIMMING)
        cluster.node_settings[3] = {"checkpointIntervalMs": 600000}
        with cluster:
            cluster.wait_ready()
            send(cluster, *[bytes(3 * MIB)] * 44)
            wait_for("trimmed logs",
                     lambda: all(field(cluster, n, "firstIndex") > 1 for n in (1, 2)))
            wait_applied(cluster)
            before = stored(cluster)
            for node in cluster.nodes:
                cluster.kill(node)
            for node in cluster.nodes:
                if node != 3:
                    lose_store(cluster, node)
                cluster.start(node)
            cluster.wait_leader(GROUP, seconds=90)
            wait_for("the messages", lambda: stored(cluster)[-len(before):] == before)
