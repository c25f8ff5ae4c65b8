"""Indexes in write-once pages (decision 0024), with real processes and RocksDB."""

import errno
import glob
import os
import shutil
import struct
import unittest

from tests.integration.remoting import AGAIN, messages, pull, send_fields
from tests.testkit.archive.archives import DirectoryArchive
from tests.testkit.archive.backups import (
    QUICK,
    destroy,
    quiet_moment,
    restore_nodes,
    start_nodes,
    wait_archived,
)
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request, Response

GROUP = "broker-a"
BATCH = 4000
KEYS = 32  # Of each message, so that the pages of a batch are enough for a flush.
SETTINGS = {"checkpointSize": 1 << 20, "checkpointIntervalMs": 200, "storeCacheSize": 1 << 20}


def start(cluster):
    cluster.wait_ready()
    wait_for("level 3", lambda: all(cluster.field(n, "featureLevel") >= 3 for n in cluster.nodes))
    cluster.create_topic("T", 2)


def end_of(broker, queue):
    return int(broker.invoke(Request.GET_MAX_OFFSET,
                             {"topic": "T", "queueId": str(queue)}).fields["offset"])


def send_batch(cluster, number):
    """To queue 0. The message at offset N has the body N and the keys N-0 to N-31."""
    def one(offset):
        keys = " ".join(f"{offset}-{key}" for key in range(KEYS))
        pairs = f"KEYS\x01{keys}\x02".encode()
        return struct.pack(">6iH", 26 + len(pairs), 0, 0, 0, 4, offset, len(pairs)) + pairs

    body = b"".join(one(number * BATCH + i) for i in range(BATCH))

    def stored(broker):
        """A blind retry after an election could store the batch twice, and shift the offsets."""
        frame = broker.invoke(Request.SEND_MESSAGE_V2, {**send_fields("T", 0, {}), "m": "true"},
                              body, expect=None)
        assert frame.code in (Response.SUCCESS, *AGAIN), frame.remark
        if frame.code == 0:
            return True
        behind = int(broker.send(send_fields("T", 1, {}), b"behind").fields["queueOffset"])
        wait_for("the entry behind the batch", lambda: end_of(broker, 1) > behind)
        return end_of(broker, 0) > number * BATCH

    with cluster.open(cluster.address(cluster.wait_leader(GROUP), GROUP), timeout=30) as broker:
        wait_for("the batch", lambda: stored(broker))


def has_pages(cluster, node):
    def names_the_family(path):
        with open(path, "rb") as manifest:
            return b"\x04once" in manifest.read()

    return any(map(names_the_family, glob.glob(cluster.data(node, GROUP, "store", "MANIFEST-*"))))


class Pages(unittest.TestCase):
    def assert_readable(self, cluster, batches):
        with cluster.open(cluster.address(cluster.wait_leader(GROUP), GROUP), timeout=30) as broker:
            for offset in range(0, batches * BATCH, 997):
                query = {"topic": "T", "key": f"{offset}-7", "maxNum": "8", "beginTimestamp": "0",
                         "endTimestamp": str(2**62)}
                for response in pull(broker, "T", 0,
                                     offset), broker.invoke(Request.QUERY_MESSAGE, query):
                    self.assertEqual(messages(response.body)[0].body, struct.pack(">i", offset))

    def test_replicas_agree_after_a_crash_and_a_resync(self):
        with Cluster(groups=1, disk_faults=True, settings=SETTINGS) as cluster:
            start(cluster)
            for number in range(3):
                send_batch(cluster, number)
            wait_for("pages", lambda: all(has_pages(cluster, node) for node in cluster.nodes))
            cluster.kill(2)
            send_batch(cluster, 3)
            cluster.start(2)
            cluster.wait_ready()
            cluster.stop(3)
            shutil.rmtree(cluster.data(3, GROUP))
            cluster.start(3)

            def agree():
                states = [cluster.status(n, GROUP, hash_too=True) or {} for n in cluster.nodes]
                hashes = {int(state.get("stateHash", "0"), 16) for state in states}
                return len(hashes) == 1 and 0 not in hashes

            wait_for("equal hashes", agree, 60)
            cluster.restart()
            self.assertTrue(has_pages(cluster, 3))
            self.assert_readable(cluster, 4)

    def test_a_backup_of_pages_is_restored(self):
        with (DirectoryArchive() as archive,
              Cluster(nodes=1, groups=1, disk_faults=True,
                      settings={**QUICK, **SETTINGS}) as cluster):
            start(cluster)
            send_batch(cluster, 0)
            wait_for("pages", lambda: has_pages(cluster, 1))
            cluster.settings.update(archive.settings)  # So that its first checkpoint has them.
            cluster.restart()
            wait_archived(cluster)
            moment, states = quiet_moment(cluster)
            send_batch(cluster, 1)
            wait_archived(cluster, through=moment)
            destroy(cluster)
            restored = restore_nodes(cluster, "--to", moment)[GROUP]
            self.assertEqual((restored["index"], restored["stateHash"]), states[GROUP])
            start_nodes(cluster)
            self.assert_readable(cluster, 1)

    def fill_the_disk(self, error, batches_before):
        with Cluster(nodes=1, groups=1, disk_faults=True, settings=SETTINGS) as cluster:
            start(cluster)
            for number in range(batches_before):
                send_batch(cluster, number)
                wait_for("pages", lambda: has_pages(cluster, 1))
            disk = cluster.disks[1]
            disk.hold_table_writes = 1  # So that no flush fails before this batch is accepted.
            disk.store_error = 0 if batches_before else error
            send_batch(cluster, batches_before)
            disk.store_error = error
            disk.hold_table_writes = 0

            def send():
                with cluster.connect(GROUP, 1) as broker:
                    return broker.invoke(Request.SEND_MESSAGE_V2, send_fields("T", 1, {}), b"x",
                                         expect=None).code

            wait_for("sends to be rejected", lambda: send() and cluster.field(1, "diskFull"))
            disk.store_error = 0
            wait_for("pages", lambda: has_pages(cluster, 1))  # The store may reopen for them.
            wait_for("sends to work again", lambda: send() == 0)
            send_batch(cluster, batches_before + 1)
            cluster.restart()
            self.assert_readable(cluster, batches_before + 2)
            self.assertFalse(os.path.exists(cluster.data(1, GROUP, "store", "SPAN")))

    def test_the_first_pages_wait_for_free_space(self):
        self.fill_the_disk(errno.ENOSPC, 0)

    def test_a_flush_of_pages_waits_for_free_space(self):
        self.fill_the_disk(errno.ENOSPC, 1)

    def test_a_flush_of_pages_waits_for_a_quota(self):
        self.fill_the_disk(errno.EDQUOT, 1)
