"""raftmq dev --faults."""

import json
import os
import re
import subprocess
import tempfile
import unittest

from tests.integration.remoting import Connection, messages, pull
from tests.testkit.cli.dev import Dev, run
from tests.testkit.clients.operations import end, send_half
from tests.testkit.cluster import BINARIES, wait_for

COUNT = 30


class DevFaults(unittest.TestCase):
    def start(self, *options):
        directory = self.enterContext(tempfile.TemporaryDirectory(prefix="raftmq-test-"))
        return self.enterContext(Dev(directory, 1, "--faults", *options))

    def logged(self, dev, pattern, count):
        return wait_for(pattern, lambda: len(found := re.findall(
            pattern, dev.output.read_text())) >= count and sorted(set(map(int, found))))

    def dropped_commits(self, dev):
        dev.cli("topic", "create", "T", "-q1")
        with Connection(dev.first, timeout=30) as broker:
            halves = [send_half(broker, "T", f"K{i}") for i in range(COUNT)]
            for half in halves:
                end(broker, half)
            pending = {row["position"] for row in json.loads(dev.cli("txn", "list", "-ojson"))}
            dropped = [i for i, half in enumerate(halves) if half["commitLogOffset"] in pending]
            self.assertTrue(0 < len(dropped) < COUNT)
            self.assertEqual(self.logged(dev, r"dropped a commit.*=(\d+)", len(dropped)), dropped)
            for i in dropped:
                end(broker, halves[i], check=True)
        # A commit by check-back is acknowledged with its claim, and visible one entry later.
        wait_for("every message", lambda: len(dev.tail("T", "--last", 100)) == COUNT)
        return dropped

    def test_a_seed_drops_commits_and_redelivers_pulls_and_pops(self):
        options = ("--seed=1", "--percent=30", "--kill-every=0")
        dev = self.start(*options)
        self.assertEqual(self.dropped_commits(dev), self.dropped_commits(self.start(*options)))
        with Connection(dev.first, timeout=30) as broker:
            offsets = [message.queue_offset for message in messages(pull(broker, "T", 0, 0).body)]
        twice = sorted({offset for offset in offsets if offsets.count(offset) == 2})
        self.assertEqual(set(offsets), set(range(COUNT)))
        self.assertEqual(self.logged(dev, r"twice group=G .*offset=(\d+)", len(twice)), twice)

        popped = []

        def pop_all():
            popped.extend(row["offset"] for row in json.loads(dev.cli(
                "message", "pop", "T", "Pop", "--ack", "--invisible-ms", "3s", "-ojson")))
            return len(popped) >= COUNT + len(twice)

        wait_for("the second deliveries", pop_all, 60)
        self.assertTrue(all(popped.count(offset) >= 2 for offset in twice))

    def test_a_leader_is_killed_and_returns(self):
        dev = self.start("--kill-every=2")
        wait_for("the restart", lambda: "node-1 restarted" in dev.output.read_text(), 60)
        self.assertIn("fault: killing node-1, the leader of broker-a", dev.output.read_text())

    def test_nothing_else_can_enable_them(self):
        done = subprocess.run(
            [os.path.join(BINARIES, "raftmq-broker"), "--check-config", "--dev-faults=1:50"],
            capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn("only `raftmq dev --faults`", done.stderr)
        self.assertIn("need --faults", run("dev", "--seed=1", expect=2))
