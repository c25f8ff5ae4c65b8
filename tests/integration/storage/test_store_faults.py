"""Slow, full and unreadable stores, scrubs, and too few descriptors, with real processes."""

import contextlib
import errno
import glob
import os
import shutil
import struct
import time
import unittest

import pytest

from tests.integration.remoting import (
    RemotingError,
    encode,
    messages,
    pull,
    read_queue,
    send_fields,
)
from tests.testkit.cluster import METADATA_GROUP, Cluster, wait_for
from tests.testkit.codes import Request, Response
from tests.testkit.hosts.store_faults import flip_byte

GROUP = "broker-a"


def send_batch(connection, queue, count, keys=0):
    """Sends small messages, each with so many random keys."""
    def one():
        pairs = b"KEYS\x01" + os.urandom(4 * keys).hex(" ", 4).encode() + b"\x02" if keys else b""
        head = struct.pack(">5i", 26 + len(pairs), 0, 0, 0, 4)
        return head + os.urandom(4) + struct.pack(">H", len(pairs)) + pairs

    body = b"".join(one() for _ in range(count))
    connection.send({**send_fields("T", queue, {}), "m": "true"}, body)


def start_pull(connection, queue):
    connection.send_raw(encode(Request.PULL_MESSAGE, {
        "consumerGroup": "G", "topic": "T", "queueId": str(queue), "queueOffset": "0",
        "maxMsgNums": "1", "sysFlag": "4", "commitOffset": "0", "suspendTimeoutMillis": "0",
        "subscription": "*", "subVersion": "0", "expressionType": "TAG"}, opaque=queue))


def patient(cluster, group=GROUP):
    return cluster.open(cluster.address(cluster.wait_leader(group), group), timeout=30)


def largest_table(cluster, node):
    return max(glob.glob(cluster.data(node, GROUP, "store", "*.sst")), key=os.path.getsize)


def wait_metadata_replayed(cluster):
    """The broker groups can serve before this, and the disk's faults and counters cover both."""
    leader = cluster.wait_leader(METADATA_GROUP)
    committed = cluster.status(leader, METADATA_GROUP)["commitIndex"]
    wait_for("the metadata replicas", lambda: all(
        (cluster.status(node, METADATA_GROUP) or {}).get("appliedIndex", 0) >= committed
        for node in cluster.nodes))


@contextlib.contextmanager
def cold_cluster(queues=1, count=256, keys=0, **options):
    """Its queues have messages of which nothing is in memory."""
    with Cluster(disk_faults=True, **{"groups": 1, **options}) as cluster:
        cluster.wait_ready()
        cluster.create_topic("T", queues)
        for group in cluster.group_names:
            with patient(cluster, group) as connection:
                for queue in range(queues):
                    send_batch(connection, queue, count, keys)
        cluster.restart()
        wait_metadata_replayed(cluster)
        yield cluster


class Reads(unittest.TestCase):
    def test_slow_table_reads_stay_off_the_loop(self):
        with cold_cluster(queues=128, count=1536, settings={"logScrubRate": 0}) as cluster:
            disk = cluster.disks[1]
            disk.table_delay_ms = 10
            term = cluster.field(1, "term")
            with cluster.open(cluster.address(1, GROUP), timeout=30) as connection:
                for queue in range(128):
                    start_pull(connection, queue)
                found = [messages(connection.receive().body)[0].queue_id for _ in range(128)]
            print(f"\n  {disk.table_reads} table reads, {disk.loop_table_reads} on the loop, "
                  f"{cluster.field(1, 'term') - term} elections")
            self.assertEqual(sorted(found), list(range(128)))
            self.assertGreater(disk.table_reads, 32)
            self.assertEqual(disk.loop_table_reads, 0)

    def test_other_requests_read_the_store_off_the_loop(self):
        with cold_cluster(queues=32, count=2048, keys=1, nodes=1,
                          settings={"logScrubRate": 0}) as cluster:
            disk = cluster.disks[1]
            disk.table_delay_ms = 1
            pop = {"maxMsgNums": "1", "invisibleTime": "60000", "pollTime": "0", "initMode": "0",
                   "bornTime": str(int(time.time() * 1000))}
            query = {"key": "c", "maxNum": "1"}  # Its filter is not in a block that a start reads.
            requests = [(Request.QUERY_CONSUMER_OFFSET, {}, 0),
                        (Request.SEARCH_OFFSET_BY_TIMESTAMP, {"timestamp": "1"}, 0),
                        (Request.GET_EARLIEST_MSG_STORETIME, {}, 0),
                        (Request.POP_MESSAGE, pop, 0),
                        (Request.QUERY_MESSAGE, query, Response.QUERY_NOT_FOUND),
                        (Request.GET_TOPIC_STATS_INFO, {}, 0),
                        (Request.RAFTMQ_STATUS, {"hash": "true"}, 0)]
            with patient(cluster) as connection:
                for number, (code, fields, expected) in enumerate(requests):
                    before = disk.table_reads
                    connection.invoke(code, {"consumerGroup": "G", "topic": "T", **fields,
                                             "queueId": str(4 * number + 4)}, expect=expected)
                    self.assertGreater(disk.table_reads, before, code)
                    self.assertEqual(disk.loop_table_reads, 0, code)

    def test_a_nowait_read_of_zero_bytes_is_no_error(self):
        with cold_cluster(nodes=1) as cluster, patient(cluster) as connection:
            cluster.disks[1].nowait_zero = 1
            self.assertEqual(len(read_queue(connection, "T", 0)), 256)

    def test_syncs_do_not_queue_behind_reads(self):
        launcher = ["env", "UV_THREADPOOL_SIZE=2"]  # One group's reads now fill the pool.
        with (cold_cluster(nodes=1, launcher=launcher, settings={"logScrubRate": 0}) as cluster,
              patient(cluster) as reader):
            disk = cluster.disks[1]
            with patient(cluster) as writer:
                writer.send(send_fields("T", 0, {}), b"before")
                pull(reader, "T", 0, 0)
                disk.hold_log_reads = 1
                try:
                    start_pull(reader, 0)
                    start_pull(reader, 0)
                    wait_for("the pool to be full", lambda: disk.held_reads == 2)
                    writer.invoke(Request.SEND_MESSAGE_V2, send_fields("T", 0, {}), b"meanwhile")
                finally:
                    disk.hold_log_reads = 0
            self.assertEqual([reader.receive().code for _ in range(2)], [0, 0])


class Errors(unittest.TestCase):
    def wait_rebuilt(self, cluster, node, inode):
        def rebuilt():
            self.assertTrue(cluster.running(node), "the node exited")
            tables = glob.glob(cluster.data(node, GROUP, "store", "*.sst"))
            if inode in [os.stat(table).st_ino for table in tables]:
                return False
            with cluster.connect(GROUP, node) as connection:
                return len(read_queue(connection, "T", 0)) >= 256

        wait_for(f"node {node} to rebuild its store", rebuilt, 40)

    def test_an_unreadable_table_is_rebuilt_at_start(self):
        with cold_cluster() as cluster:
            cluster.stop(1)
            inode = cluster.disks[1].bad_inode = os.stat(largest_table(cluster, 1)).st_ino
            cluster.start(1)
            self.wait_rebuilt(cluster, 1, inode)

    def test_the_scrub_finds_corruption_that_the_cache_hides(self):
        with cold_cluster() as cluster:
            cluster.status(1, GROUP, hash_too=True)  # Reads the whole store into the cache.
            table = largest_table(cluster, 1)
            inode = os.stat(table).st_ino
            flip_byte(table, 100)
            self.wait_rebuilt(cluster, 1, inode)

    def test_the_store_resumes_when_a_quota_is_lifted(self):
        with Cluster(nodes=1, groups=1, disk_faults=True,
                     settings={"checkpointIntervalMs": 100}) as cluster:
            cluster.wait_ready()
            with patient(cluster) as connection:
                send_batch(connection, 0, 1)
                stored = 1
                cluster.disks[1].store_error = errno.EDQUOT
                # 20 MB of keys: more than a memtable holds. A flush can also fail sooner.
                try:
                    while stored < 8000:
                        send_batch(connection, 0, 4000, keys=64)
                        stored += 4000
                except RemotingError as error:
                    self.assertIn("the disk is full", str(error))

            def send():
                with patient(cluster) as connection:
                    return connection.invoke(Request.SEND_MESSAGE_V2, send_fields("T", 1, {}), b"x",
                                             expect=None).code

            wait_for("sends to be rejected", lambda: send() and cluster.field(1, "diskFull"))
            cluster.disks[1].store_error = 0
            wait_for("sends to work again", lambda: send() == 0)
            cluster.restart()
            with patient(cluster) as connection:
                self.assertEqual(pull(connection, "T", 0, stored - 1).code, 0)

    def test_idle_connections_leave_storage_its_descriptors(self):
        # With fewer, the nodes' own connections could take every place for a client.
        launcher = ["prlimit", "--nofile=512"]
        with Cluster(launcher=launcher,
                     disk_faults=True) as cluster, contextlib.ExitStack() as idle:
            cluster.wait_ready()
            with cluster.open(cluster.address(1, GROUP), timeout=30) as connection:
                connection.send(send_fields("T", 0, {}), b"first")
                for _ in range(600):
                    idle.enter_context(cluster.connect(GROUP, 1))
                for _ in range(17):  # Into a new segment.
                    connection.send(send_fields("T", 0, {}), bytes(4_000_000))
                self.assertEqual(messages(pull(connection, "T", 0, 0).body)[0].body, b"first")
            self.assertIn("rejecting client connections", cluster.log(1))
            idle.close()
            wait_for("connections to be accepted", lambda: cluster.field(1, "rejectedConnections"))


class Progress(unittest.TestCase):
    def bytes_left_after_a_restart(self, cluster, verified, passes, least):
        wait_for("the scrub to be under way", lambda: cluster.field(1, verified) >= least)
        cluster.settings["logScrubRate"] = 1000
        cluster.restart()
        wait_for("the pass to end", lambda: cluster.field(1, passes))
        return cluster.field(1, verified)

    def test_the_log_scrub_resumes(self):
        with Cluster(nodes=1, groups=1, disk_faults=True, settings={"logScrubRate": 1}) as cluster:
            with patient(cluster) as connection:
                for _ in range(68):
                    connection.send(send_fields("T", 0, {}), bytes(1_000_000))
            left = self.bytes_left_after_a_restart(cluster, "scrubbedBytes", "scrubPasses", 3e6)
            self.assertLess(left, 66e6)

    def test_the_store_scrub_resumes(self):
        with cold_cluster(queues=3, count=4000, keys=64, nodes=1) as cluster:
            tables = glob.glob(cluster.data(1, GROUP, "store", "*.sst"))
            size = sum(map(os.path.getsize, tables))
            left = self.bytes_left_after_a_restart(
                cluster, "storeScrubbedBytes", "storeScrubPasses", 1)
            self.assertLess(left, size - 2**20)

    @pytest.mark.long
    def test_a_rebuild_waits_for_its_checkpoints(self):
        """Replay stops while the store takes nothing, so changes cannot pile up in memory."""
        with cold_cluster(queues=24, count=4000, keys=64, nodes=1) as cluster:
            last = cluster.field(1, "appliedIndex")
            cluster.stop(1)
            shutil.rmtree(cluster.data(1, GROUP, "store"))
            cluster.disks[1].hold_table_writes = 1
            try:
                cluster.start(1)
                wait_for("the replay to stall or end", lambda: cluster.field(1, "appliedIndex")
                         >= last or cluster.field(1, "fault") == "store stalls", 120)
                self.assertLess(cluster.field(1, "appliedIndex"), last - 8)
            finally:
                cluster.disks[1].hold_table_writes = 0
            wait_for("the replay to end", lambda: cluster.field(1, "appliedIndex") >= last, 120)
