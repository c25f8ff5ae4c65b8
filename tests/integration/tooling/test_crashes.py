"""A server that crashes fails its test, although the test itself asserts nothing about it."""

import contextlib
import io
import os
import resource
import shutil
import signal
import tempfile
import unittest
from pathlib import Path

import pytest

from tests.testkit import servers
from tests.testkit.cli.dev import Dev
from tests.testkit.clients.local_agent import LocalAgent
from tests.testkit.cluster import Cluster, wait_for

pytestmark = pytest.mark.quick

ASAN_REPORT = "==7==ERROR: AddressSanitizer: heap-use-after-free on address 0x602000000010"


class Crashes(unittest.TestCase):
    def setUp(self):
        limit = resource.getrlimit(resource.RLIMIT_CORE)
        resource.setrlimit(resource.RLIMIT_CORE, (0, limit[1]))
        self.addCleanup(resource.setrlimit, resource.RLIMIT_CORE, limit)

    @contextlib.contextmanager
    def failing(self, text, nodes=1):
        """A ready cluster, whose end must raise a Crash with this text."""
        cluster = Cluster(nodes=nodes, groups=1)
        self.addCleanup(shutil.rmtree, cluster.directory, ignore_errors=True)
        with (contextlib.redirect_stdout(io.StringIO()),
              self.assertRaisesRegex(servers.Crash, text), cluster):
            cluster.wait_ready()
            yield cluster

    @staticmethod
    def crash(process):
        os.kill(process.pid, signal.SIGABRT)
        process.wait()

    def test_a_follower_that_is_started_again(self):
        with self.failing(r"node-\d died of SIGABRT", nodes=3) as cluster:
            follower = cluster.wait_leader("broker-a") % 3 + 1
            self.crash(cluster.processes[f"node-{follower}"])
            cluster.kill(follower)
            cluster.start(follower)

    def test_a_nameserver(self):
        with self.failing("nameserver-0 died of SIGABRT") as cluster:
            self.crash(cluster.processes["nameserver-0"])

    def test_a_report_of_a_node_that_is_killed_while_it_writes_it(self):
        with self.failing("node-1.log reports:\n.*heap-use-after-free") as cluster:
            cluster.kill(1)
            with open(cluster.servers[-1].log, "a", encoding="ascii") as log:
                print(ASAN_REPORT, file=log)

    def test_an_error_exit_that_the_test_did_not_expect(self):
        with self.failing("node-1 ended with status [12], which the test did not") as cluster:
            cluster.stop(1)
            cluster.settings["nodeId"] = "one"
            cluster.start(1)
            wait_for("the exit", lambda: not cluster.running(1))

    def test_an_expected_failure_does_not_excuse_a_crash(self):
        with self.failing("node-1 died of SIGABRT") as cluster:
            cluster.expect_failure(1)
            self.crash(cluster.processes["node-1"])

    def test_an_agent_that_is_started_again(self):
        with Cluster(nodes=1, groups=1) as cluster:
            cluster.wait_ready()
            with (self.assertRaisesRegex(servers.Crash, "the agent died of SIGABRT"),
                  LocalAgent(cluster.namesrv) as agent):
                self.crash(agent.process)
                agent.restart()

    def test_a_node_of_raftmq_dev(self):
        directory = self.enterContext(tempfile.TemporaryDirectory(prefix="raftmq-test-"))
        with self.assertRaisesRegex(servers.Crash, "node-1 crashed"), Dev(directory, 1) as dev:
            os.kill(dev.pids()[1], signal.SIGABRT)
            wait_for("the notice", lambda: "restarting" in Path(dev.output).read_text())
