"""What the groups of a node share: threads, and a connection for their heartbeats."""

import os
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import wait_for
from remoting import send_fields
from secured import SecuredCluster
from store_faults import FaultyCluster

GROUPS = 14


class SecuredFaultyCluster(FaultyCluster, SecuredCluster):
    pass


def threads(cluster, node):
    return len(os.listdir(f"/proc/{cluster.processes[f'node-{node}'].pid}/task"))


def connections_to(cluster, group):
    """Open ones, to the client ports of its replicas."""
    ports = {int(cluster.address(node, group).split(":")[1]) for node in cluster.nodes}
    with open("/proc/net/tcp", encoding="ascii") as table:
        rows = [line.split() for line in table.readlines()[1:]]
    return sum(int(row[2].split(":")[1], 16) in ports and row[3] == "01" for row in rows)


def shared_links(cluster, node):
    return cluster.log(node).count("shared link up")


def send(cluster, group):
    with cluster.connect(group) as connection:
        return connection.invoke(310, send_fields("T", 0, {}), b"x", expect=None).code == 0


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
        with SecuredFaultyCluster(launcher, groups=GROUPS, settings=settings) as cluster:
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


if __name__ == "__main__":
    unittest.main()
