"""A real cluster under ThreadSanitizer. The test builds its own programs."""

import os
import subprocess
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

from tests.integration import cluster as clusters
from tests.integration.remoting import RemotingError, pull, read_queue, send_fields
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request
from tests.testkit.paths import ROOT
from tests.testkit.servers import preload

HERE = Path(__file__).resolve().parent
BUILD = ROOT / "build" / "tsan-programs"
SHIM = BUILD / "visible_close.so"
GROUPS = 3  # With the metadata group, four loops share the pool.
ROUND = 40  # Acknowledged sends to each group, before and after each step.
# Writes of more than 64 KiB give a loop a thread of its own.
SIZES = (100, 100, 4000, 100, 100_000)
SETTINGS = {"checkpointIntervalMs": 300, "leaderBalanceDelayMs": 500, "electionTimeoutMs": 1000}
PATIENCE = 120


def build():
    """Without optimisation, which would cost more than it saves in so short a run."""
    for command in (["cmake", "--preset", "tsan", "-B", BUILD, "-DCMAKE_BUILD_TYPE=None",
                     "-DCMAKE_C_FLAGS=-O0 -g1"],
                    ["cmake", "--build", BUILD, "--target", "raftmq-broker",
                     "raftmq-nameserver"],
                    ["cc", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", SHIM,
                     HERE / "visible_close.c"]):
        done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise AssertionError(done.stdout[-3000:] + done.stderr)


class Load:
    """Sends to the replicas of one group in turn, and reads back from them."""

    def __init__(self, cluster, group):
        self.cluster = cluster
        self.group = group
        self.acknowledged = {}  # Bodies by queue offset.
        self.limit = 0  # It rests at so many, so that a replica can catch up on a slow machine.

    def run(self, stop):
        number = 0
        while not stop.is_set():
            if len(self.acknowledged) >= self.limit:
                stop.wait(0.05)
                continue
            number += 1
            node = self.cluster.nodes[number % len(self.cluster.nodes)]
            try:
                with self.cluster.connect(self.group, node) as connection:
                    self.visit(connection, number)
            except (OSError, RemotingError):
                stop.wait(0.05)  # The node is down, or the group has no leader.

    def visit(self, connection, number):
        for size in SIZES:
            body = f"{number} {size} ".encode().ljust(size, b"x")
            fields = send_fields("T", 0, {"KEYS": f"key-{number}"})
            offset = int(connection.invoke(Request.SEND_MESSAGE_V2, fields,
                                           body).fields["queueOffset"])
            self.acknowledged[offset] = body
        pull(connection, "T", 0, max(offset - 8, 0))
        connection.invoke(Request.QUERY_MESSAGE,
                          {"topic": "T", "key": f"key-{number // 2}", "maxNum": "4",
                           "beginTimestamp": "0", "endTimestamp": str(2**62)}, expect=None)


class Races(unittest.TestCase):
    def test_groups_under_load_lose_a_leader(self):
        build()
        reports = self.enterContext(tempfile.TemporaryDirectory(prefix="raftmq-test-"))
        options = f"suppressions='{HERE}/tsan.supp' log_path={reports}/report"
        self.enterContext(mock.patch.dict(os.environ, TSAN_OPTIONS=options, **preload(SHIM)))
        self.enterContext(mock.patch.object(clusters, "BINARIES", str(BUILD / "bin")))
        try:
            with Cluster(groups=GROUPS, settings=SETTINGS) as cluster:
                self.exercise(cluster)
        finally:
            found = "".join(path.read_text(errors="replace") for path in Path(reports).iterdir())
            if found:
                self.fail(f"ThreadSanitizer reports:\n{found[:20000]}")

    def exercise(self, cluster):
        cluster.wait_ready(PATIENCE)
        for name, process in cluster.processes.items():
            self.assertIn("libtsan", Path(f"/proc/{process.pid}/maps").read_text(), name)
        cluster.create_topic("T", 1)
        loads = [Load(cluster, group) for group in cluster.group_names]
        stop = threading.Event()
        with ThreadPoolExecutor(GROUPS) as pool:
            running = [pool.submit(load.run, stop) for load in loads]
            try:
                self.progress(loads)
                victim = cluster.wait_leader(cluster.group_names[0], seconds=PATIENCE)
                cluster.kill(victim)
                self.progress(loads)
                cluster.start(victim)
                self.progress(loads)
                cluster.wait_ready(PATIENCE)
                self.progress(loads)
            finally:
                stop.set()
            for each in running:
                each.result()
        for load in loads:
            wait_for(f"all messages of {load.group} on the restarted node",
                     lambda load=load: self.has_all(load, victim), PATIENCE)
        for node in cluster.nodes:
            self.assertEqual(cluster.stop(node), 0)

    @staticmethod
    def progress(loads):
        """The load goes on for one more round, into the next step."""
        goals = [(load, len(load.acknowledged) + ROUND) for load in loads]
        for load, goal in goals:
            load.limit = goal + ROUND
        wait_for("sends to every group",
                 lambda: all(len(load.acknowledged) >= goal for load, goal in goals), PATIENCE)

    @staticmethod
    def has_all(load, node):
        with load.cluster.connect(load.group, node) as connection:
            stored = dict(enumerate(each.body for each in read_queue(connection, "T", 0)))
        return load.acknowledged.items() <= stored.items()
