"""Leadership stays off a node that fails again and again. Node 1 is broker-a's preferred leader."""

import contextlib
import json
import signal
import unittest

import pytest

from tests.integration.remoting import Connection, send_fields
from tests.testkit.cli.findings import of_status
from tests.testkit.cli.remedies import type_remedy, wait_gone
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.rounds import wait_rounds
from tests.testkit.codes import Request
from tests.testkit.hosts.network import Network, require

GROUP = "broker-a"
HAND_BACK = f"{GROUP}: leadership transfer ended target=1 status=OK"
# Each of two nodes may try twice before it has seen two relapses itself. One try in all is usual.
HAND_BACKS_MAX = 4


def first_member(status):
    return status["members"][0]


def judges_node_1(status):
    """Whether node 1 leads, or this leader keeps it waiting."""
    return status is not None and status["role"] == "leader" and (
        status["memberId"] == 1 or first_member(status).get("probationLeftMs", 0) > 0)


class SickProcess(unittest.TestCase):
    def setUp(self):
        cluster = Cluster(groups=1, settings={"leaderBalanceDelayMs": 200})
        cluster.probation = True
        self.cluster = self.enterContext(cluster)
        self.wait_verdict()

    def wait_verdict(self):
        cluster = self.cluster
        wait_for("node 1's return", lambda: (cluster.status(1, GROUP) or {}).get("leaderId"))
        wait_for("a verdict on node 1", lambda: any(
            judges_node_1(cluster.status(node, GROUP)) for node in cluster.nodes))
        wait_rounds(cluster, "timers", 8, nodes=[2])

    def others_say(self, text):
        return sum(self.cluster.log(node).count(text) for node in (2, 3))

    def check_repeated(self, fault, times):
        before = self.others_say(HAND_BACK)
        for _ in range(times):
            fault()
            self.wait_verdict()
        self.assertLessEqual(self.others_say(HAND_BACK) - before, HAND_BACKS_MAX)
        self.assertTrue(self.others_say("a member is on probation member=1"))

    def crash(self):
        self.cluster.kill(1)
        self.cluster.wait_leader(GROUP)
        self.cluster.start(1)

    def freeze(self):
        def missed(node):
            status = self.cluster.status(node, GROUP)
            return (status and status["role"] == "leader" and
                    not 0 <= first_member(status)["lastContactMsAgo"] < 2500)

        process = self.cluster.processes["node-1"]
        process.send_signal(signal.SIGSTOP)
        try:
            wait_for("a leader that misses node 1", lambda: missed(2) or missed(3))
        finally:
            process.send_signal(signal.SIGCONT)

    def test_a_crash_loop_and_commands_during_the_wait(self):
        cluster = self.cluster
        self.check_repeated(self.crash, 8)
        wait_for("a healthy status", self.status_is_ok)

        def explained():
            for row in of_status(cluster.cli):
                if row["code"] == "node-on-probation":
                    return row
            self.crash()  # An election has ended the probation.
            return self.wait_verdict()

        type_remedy(cluster.cli, wait_for("a finding", explained, 60))
        wait_gone(cluster.cli, "node-on-probation")
        wait_for("another probation", explained, 60)
        for node in "2", "3":
            cluster.cli_when_well("node", "drain", node)
            cluster.cli("node", "drain", node, "--undo")
        cluster.cli("leader", "transfer", GROUP, "-m", "2")
        cluster.cli("leader", "transfer", GROUP, "--undo")
        cluster.cli("leader", "transfer", GROUP, "-m", "1")  # It fails unless node 1 takes over.

    def status_is_ok(self):
        with contextlib.suppress(AssertionError):
            return self.cluster.cli("cluster", "status")
        return None

    @pytest.mark.long
    def test_repeated_freezes(self):
        self.check_repeated(self.freeze, 10)


def invoke(host, *request):
    with host.entered(), Connection(f"{host.address}:10911", 2) as connection:
        return connection.invoke(*request, expect=None)


def drop_large_packets(source, target):
    target.run("nft", "table ip mtu { chain arrivals { type filter hook input priority 0;"
               f" ip saddr {source.address} meta length > 1400 drop; }}; }}")


class SmallPackets(unittest.TestCase):
    @pytest.mark.long
    def test_a_node_that_fails_only_as_leader(self):
        require("nft")
        network = self.enterContext(Network())
        names = "mq1", "mq2", "mq3"
        network.init_cluster(*names)
        sick, *others = hosts = [network.add(name) for name in names]
        for host in hosts:
            network.start_nameserver(host)
            network.start_broker(host)
        sick.wait_healthy()
        sick.create_topic("T")
        for host in others:
            drop_large_packets(host, sick)
            drop_large_packets(sick, host)

        def status(host):
            return json.loads(invoke(host, Request.RAFTMQ_STATUS).body)

        def send(host):
            return invoke(host, Request.SEND_MESSAGE_V2, send_fields("T", 0, {}),
                          bytes(4000)).code == 0

        def hand_backs():
            return sum(host.log.read_text().count(HAND_BACK) for host in others)

        def settled():
            self.assertLessEqual(hand_backs() - before, HAND_BACKS_MAX)
            # The group is idle while others lead, so node 1 looks healthy as a follower.
            if status(sick)["role"] == "leader":
                send(sick)
            return any(judges_node_1(status(host)) for host in others)

        before = hand_backs()
        wait_for("node 1's probation", settled, 120)
        for _ in range(100):
            wait_for("a send", lambda: send(others[0]))
        self.assertLessEqual(hand_backs() - before, HAND_BACKS_MAX)
