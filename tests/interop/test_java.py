"""RocketMQ's own Java client, unmodified, in two versions."""

import contextlib
import os
import re
import time
import unittest

from tests.integration.cluster import Cluster, wait_for
from tests.interop.agent import AgentError, java
from tests.interop.features import shows
from tests.interop.java_features import JavaClient, JavaRecalls

# For how long a producer waits for one broker before it tries the next: far longer than an answer
# takes here, and twice in the 3 s that it has for a send.
TRY_MS = 1000

KILLS = int(os.environ.get("RAFTMQ_KILLS", "4"))


class Java533(JavaClient, JavaRecalls, unittest.TestCase):
    version = "5.3.3"

    @shows("killed")
    def test_kill_9_of_one_node_under_load(self):
        """No send fails: a producer of one thread, with all of its settings at their defaults."""
        self.kill_nodes_under_load(KILLS, threads=1)

    def test_kill_9_of_one_node_under_load_of_many_threads(self):
        """Nor with many, if the client may try again in time; see docs/reference/limits.md."""
        self.kill_nodes_under_load(-(-KILLS // 4), threads=16, try_ms=TRY_MS)

    def kill_nodes_under_load(self, rounds, threads, try_ms=None):
        with Cluster() as cluster:
            cluster.wait_ready()
            with java(self.version, cluster, fast=False) as client:
                self.warm_up(client, cluster, try_ms)
                client("load", "Load", "500", threads)
                for i in range(rounds):
                    self.wait_for_sends(client)
                    node = i % 3 + 1
                    cluster.kill(node)
                    time.sleep(0.7)  # Down for a while, as a crashed process is.
                    cluster.start(node)
                    cluster.wait_ready()
                    # One node at a time: a client polls routes every 30 s, and must never have
                    # learned that the next one to die leads everything.
                    cluster.wait_spread()
                self.check_load(client, rounds, cluster)

    @shows("transfer")
    def test_planned_transfers_under_load_fail_no_request(self):
        rounds = int(os.environ.get("RAFTMQ_TRANSFERS", "6"))
        with Cluster(settings={"leaderBalanceDelayMs": 0}) as cluster:
            cluster.wait_ready()
            with java(self.version, cluster, fast=False) as client:
                self.warm_up(client, cluster)
                client("consumer", "G", "Load", "*")
                client("load", "Load", "500")
                for i in range(rounds):
                    self.wait_for_sends(client)
                    group = cluster.group_names[i % 3]
                    before = cluster.wait_leader(group)
                    cluster.transfer(group)
                    cluster.wait_leader(group, other_than=before)
                    time.sleep(0.5)
                sent = self.check_load(client, rounds, cluster)
                warm = 24
                wait_for("all of it consumed",
                         lambda: int(client("total").split()[1]) == sent + warm, 60)

    def test_orderly_consumers_keep_the_order_while_leaders_die(self):
        """A new leader honours the locks that the dead one gave."""
        rounds = int(os.environ.get("RAFTMQ_ORDERLY_KILLS", "4"))
        with Cluster(groups=1) as cluster:
            cluster.wait_ready()
            with java(self.version, cluster) as client:
                self.warm_up(client, cluster, TRY_MS)
                for name in ("one", "two"):
                    client("orderly", name, "G", "Load")
                wait_for("both to begin", lambda: self.ordered(client) == 24)
                client("load", "Load", "100")
                for _ in range(rounds):
                    leader = cluster.wait_leader("broker-a")
                    cluster.kill(leader)
                    cluster.wait_leader("broker-a", other_than=leader)
                    cluster.start(leader)
                    cluster.wait_ready()
                    before = self.ordered(client)
                    wait_for("consumption to go on", lambda: self.ordered(client) > before + 50)
                sent, failed, *_ = client("loadstop").split()
                # What failed at its client may have been stored.
                least = 24 + int(sent)
                most = least + int(failed)
                wait_for("all of it in order", lambda: least <= self.ordered(client) <= most, 90)
                print(f"\n  {rounds} leaders killed: {sent} sends, {failed} failed, consumed "
                      "(and gaps, overlaps, repeats): " + client("orderlyseen"))

    def warm_up(self, client, cluster, try_ms=None):
        """A topic on all groups, and a client that knows its route."""
        cluster.create_topic("Load")
        cluster.create_topic("Cold")
        client("producer", "P", try_ms or "")
        with contextlib.suppress(AgentError):  # A cold JVM can use up the send's time by itself.
            client("send", "Cold", "t", "first")
        for i in range(24):
            client("send", "Load", "t", f"warm-{i}")

    def wait_for_sends(self, client):
        wanted = int(client("loadsent")) + 200
        wait_for("200 more sends", lambda: int(client("loadsent")) >= wanted, 120)

    def check_load(self, client, rounds, cluster):
        """No send failed. How many, and how many calls the client forgot, is printed."""
        self.wait_for_sends(client)
        sent, failed, slowest_ms, *why = client("loadstop").split()
        print(f"\n  {rounds} rounds: {sent} sends, {failed} failed, slowest {slowest_ms} ms; "
              f"{self.forgotten_by_the_client(cluster)} calls that the client forgot on a reset "
              "connection")
        self.assertEqual(int(failed), 0, why)
        self.assertGreater(int(sent), 200 * rounds)
        return int(sent)

    def forgotten_by_the_client(self, cluster):
        """Counts calls that the client itself forgets; docs/reference/limits.md.

        It fails the calls on a connection that was reset, so that they are retried, unless another
        thread has begun to reconnect in the moment between: those it lets run into their timeout.
        """
        reset, forgotten = set(), []
        for folder, _, names in os.walk(os.path.join(cluster.directory, "java-home")):
            for name in names:
                with open(os.path.join(folder, name), errors="replace") as log:
                    for line in log:
                        found = re.search(r"channel\[addr=[^,]*, id=(\w+)\]", line)
                        if found and "exceptionCaught" in line:
                            reset.add(found.group(1))
                        elif found and "wait response timeout" in line:
                            forgotten += {found.group(1)} & reset
        return len(forgotten)


if __name__ == "__main__":
    unittest.main()
