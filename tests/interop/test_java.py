"""RocketMQ's own Java client, unmodified, in two versions."""

import contextlib
import os
import re
import sys
import time
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "..", "integration"))

from agent import AgentError, java  # noqa: E402
from cluster import Cluster, wait_for  # noqa: E402
from core import FAST_RETRIES  # noqa: E402
from features import shows  # noqa: E402
from java_features import FAST_CHECKS, JavaFeatures, JavaRecalls  # noqa: E402

# For how long a producer waits for one broker before it tries the next: far longer than an answer
# takes here, and twice in the 3 s that it has for a send.
TRY_MS = 1000

KILLS = int(os.environ.get("RAFTMQ_KILLS", "4"))


class JavaClient(JavaFeatures):
    """Mixed into a test case of one version: what must hold when leaders die, too."""

    def test_leader_killed_between_half_and_end(self):
        with Cluster(groups=1, settings=FAST_CHECKS) as cluster:
            cluster.wait_ready()
            with java(self.version, cluster) as client:
                client("txproducer", "TP")
                client("half", "Pay", "t", "warm", "commit")
                for key in ("c", "r"):
                    client("half", "Pay", "t", key, "hold")
                client("half", "Pay", "t", "u", "unknown")
                self.pending(cluster, 3)
                leader = cluster.wait_leader("broker-a")
                cluster.kill(leader)
                client("release", "c", "commit")  # END goes to a dead leader: the check must ask.
                client("release", "r", "rollback")
                client("decide", "u", "commit")
                cluster.wait_leader("broker-a", other_than=leader)
                client("consumer", "G", "Pay", "*")
                self.expect_outcomes(client, cluster)

    def test_leader_killed_between_end_and_consumption(self):
        with Cluster(groups=1, settings=FAST_CHECKS) as cluster:
            cluster.wait_ready()
            with java(self.version, cluster) as client:
                client("txproducer", "TP")
                for key, decision in (("c", "commit"), ("r", "rollback"), ("u", "unknown")):
                    client("half", "Pay", "t", key, decision)
                client("decide", "u", "commit")
                self.pending(cluster, 0)
                leader = cluster.wait_leader("broker-a")
                cluster.kill(leader)
                cluster.wait_leader("broker-a", other_than=leader)
                client("consumer", "G", "Pay", "*")
                self.expect_outcomes(client, cluster)

    def test_leader_killed_while_a_check_is_due(self):
        with Cluster(groups=1, settings=FAST_CHECKS) as cluster:
            cluster.wait_ready()
            with java(self.version, cluster) as client:
                client("txproducer", "TP")
                for key in ("c", "r", "u"):
                    client("half", "Pay", "t", key, "unknown")
                wait_for("a first check", lambda: int(client("checks", "c")) >= 1)
                leader = cluster.wait_leader("broker-a")
                cluster.kill(leader)
                for key, decision in (("c", "commit"), ("r", "rollback"), ("u", "commit")):
                    client("decide", key, decision)
                cluster.wait_leader("broker-a", other_than=leader)
                client("consumer", "G", "Pay", "*")
                self.expect_outcomes(client, cluster)

    def test_an_offline_producer_group_is_asked_on_its_return(self):
        with Cluster(groups=1, settings=FAST_CHECKS) as cluster:
            cluster.wait_ready()
            with java(self.version, cluster) as client:
                client("txproducer", "TP")
                client("half", "Pay", "t", "u", "unknown")
                client("txstop")
            with java(self.version, cluster) as client:
                client("txproducer", "Online")
                client("half", "Pay", "t", "later", "unknown")
                wait_for("a later one to use up its checks", lambda: self.total(cluster, "expired"))
                self.assertEqual((self.total(cluster, "expired"), self.total(cluster, "pending")),
                                 (1, 1))
                client("txstop")
                client("decide", "u", "commit")
                client("txproducer", "TP")
                client("half", "Pay", "t", "other", "rollback")  # So that it knows the brokers.
                client("consumer", "G", "Pay", "*")
                wait_for("the check on its return", lambda: client.seen("u") == 1, 60)

    def test_what_a_listener_fails_at_comes_again(self):
        with Cluster(settings=FAST_RETRIES) as cluster:
            cluster.wait_ready()
            with java(self.version, cluster) as client:
                cluster.create_topic("Work")
                client("producer", "P")
                client("flaky", "G", "Work", 2, 5)
                for i in range(6):  # Two for each of the groups.
                    client("send", "Work", "t", f"k{i}")
                for i in range(6):
                    wait_for(f"three deliveries of k{i}",
                             lambda i=i: client.seen(f"k{i}") == 3, 60)
                    self.assertEqual(client("attempts", f"k{i}"), "Work:0 Work:1 Work:2")

    def test_a_retry_survives_its_leader(self):
        with Cluster(groups=1, settings={"messageDelayLevel": "1s 1s 8s 8s"}) as cluster:
            cluster.wait_ready()
            with java(self.version, cluster) as client:
                cluster.create_topic("Work")
                client("producer", "P")
                client("flaky", "G", "Work", 1, 5)
                client("send", "Work", "t", "k")
                client("later", "Work", "later", "DELAY", 3)
                wait_for("a first delivery", lambda: client.seen("k") == 1, 60)
                self.delayed(cluster, 2)  # The failed one is back, too.
                leader = cluster.wait_leader("broker-a")
                cluster.kill(leader)
                wait_for("both", lambda: client.seen("k") == 2 and client.seen("later") == 2, 60)
                self.delayed(cluster, 0)
                self.assertEqual(client("total"), "4 2")

    def expect_outcomes(self, client, cluster):
        """c and u are committed and seen once, r never; nothing is left open."""
        wait_for("both commits", lambda: client.seen("c") == 1 and client.seen("u") == 1, 60)
        self.pending(cluster, 0)
        self.assertEqual([client.seen(key) for key in ("c", "r", "u")], [1, 0, 1])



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
