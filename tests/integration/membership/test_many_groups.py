"""What the groups of a node share: threads, and a connection for their heartbeats."""

import os
import re
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.integration.remoting import send_fields
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.written import WrittenCluster
from tests.testkit.codes import Request

GROUPS = 14
FIRST_RAFT_PORT = 20911


def threads(cluster, node):
    return len(os.listdir(f"/proc/{cluster.processes[f'node-{node}'].pid}/task"))


def connections_to(cluster, group):
    """Open ones, to its leader's client port. Those to a former leader stay for an idle minute."""
    port = int(cluster.address(cluster.wait_leader(group), group).split(":")[1])
    with open("/proc/net/tcp", encoding="ascii") as table:
        rows = [line.split() for line in table.readlines()[1:]]
    return sum(int(row[2].split(":")[1], 16) == port and row[3] == "01" for row in rows)


def talking_links(cluster, groups):
    """Connections to the Raft ports of the first groups that have sent in the last second."""
    sockets = subprocess.check_output(
        ["ss", "-tinHO", "state", "established", "dst", f"{cluster.network}.0/24", "dport", "ge",
         f":{FIRST_RAFT_PORT}", "dport", "lt", f":{FIRST_RAFT_PORT + 10 * groups}"], text=True)
    silences = (re.search(r"lastsnd:(\d+)", line) for line in sockets.splitlines())
    return sum(not silence or int(silence[1]) < 1000 for silence in silences)


def shared_links(cluster, node):
    return cluster.log(node).count("shared link up")


def send(cluster, group):
    with cluster.connect(group) as connection:
        return connection.invoke(Request.SEND_MESSAGE_V2, send_fields("T", 0, {}), b"x",
                                 expect=None).code == 0


def send_to_all(cluster):
    def until_stored(group):
        wait_for(f"a send to {group}", lambda: send(cluster, group), 60)

    with ThreadPoolExecutor(GROUPS) as senders:
        list(senders.map(until_stored, cluster.group_names))


class ManyGroups(unittest.TestCase):
    def test_they_share_threads_and_heartbeats_and_fail_over_alone(self):
        # One core, so that the number of threads does not depend on the machine.
        launcher = ["taskset", "-c", str(min(os.sched_getaffinity(0)))]
        settings = {"electionTimeoutMs": 1000, "leaderBalanceDelayMs": 0}
        with Cluster(groups=GROUPS, secured=True, disk_faults=True, launcher=launcher,
                     settings=settings) as cluster:
            cluster.wait_ready(120)
            cluster.create_topic("T", 1)
            for node in cluster.nodes:
                wait_for("shared links", lambda node=node: shared_links(cluster, node) >= 2)
                wait_for("fewer threads than groups",
                         lambda node=node: threads(cluster, node) < GROUPS, 60)
            wait_for("fewer connections to a group than there are other groups",
                     lambda: connections_to(cluster, "broker-l") < GROUPS - 1)

            # Every log of node 1 hangs in a sync, and each holds a thread.
            cluster.disks[1].hold_syncs = 1
            try:
                send_to_all(cluster)
                for group in cluster.group_names:
                    self.assertIsNotNone(cluster.status(1, group))
            finally:
                cluster.disks[1].hold_syncs = 0
            cluster.wait_ready(120)

            before = shared_links(cluster, 1)
            cluster.kill(2)
            send_to_all(cluster)
            cluster.start(2)
            cluster.wait_ready(120)
            wait_for("a link to the new process", lambda: shared_links(cluster, 1) > before)
            self.assertEqual([cluster.stop(node) for node in cluster.nodes], [0, 0, 0])

    def test_running_groups_share_heartbeats_once_their_node_has_a_fourth(self):
        cluster = self.enterContext(WrittenCluster())
        cluster.wait_well()
        pairs = 6  # One shared connection each way between three nodes.
        self.assertGreater(talking_links(cluster, 3), pairs)
        cluster.cli("broker-group", "add", "broker-d", "--nodes", "1,2,3")
        wait_for("silent links of the first groups", lambda: talking_links(cluster, 3) <= pairs)
