"""What RocketMQ's Java client can do beside the core (core.py), for one version after the other."""

import ssl
import unittest

from tests.integration.cluster import Cluster, wait_for
from tests.integration.remoting import read_queue, send_fields
from tests.interop.agent import AgentError, java, java_built
from tests.interop.core import FAST_RETRIES, Core
from tests.interop.features import shows

# Shortened so that check-backs take seconds; the protocol is the same.
FAST_CHECKS = {
    "transactionTimeOut": 1000,
    "transactionRollbackGrace": 500,
    "transactionCheckInterval": 1000,
    "transactionCheckMax": 5,
}


class JavaFeatures(Core):
    """Mixed into a test case of one version."""

    version = ""

    @classmethod
    def setUpClass(cls):
        if not java_built(cls.version):
            raise unittest.SkipTest(f"Java or rocketmq-client {cls.version} could not be had")

    @property
    def client_name(self):
        return f"Java {self.version}"

    def client(self, cluster, name):
        return java(self.version, cluster, name=name)

    @shows("sql")
    def test_consumers_by_sql(self):
        with Cluster() as cluster:
            cluster.wait_ready()
            cluster.create_topic("Orders")  # Else a client may know it of the first group alone.
            with java(self.version, cluster) as client:
                client("producer", "P")
                for i in range(30):
                    region = "eu" if i % 2 == 0 else "us"
                    client("send", "Orders", "t", f"k{i}", f"n={i}", f"region={region}")
                wanted = [f"k{i}" for i in range(10, 20, 2)]
                client("sqlconsumer", "Pushed", "Orders", "n BETWEEN 10 AND 19 AND region = 'eu'")
                wait_for("those that pass", lambda: client("total") == "5 5")
                client("sqlpuller", "Pulled", "Orders", "NOT (n < 10 OR n >= 20) AND region='eu'")
                wait_for("the same again", lambda: client("total") == "10 5")
                self.assertEqual([client.seen(key) for key in wanted], [2] * 5)
                for region in ("us", "eu"):  # While both wait in a long poll.
                    client("send", "Orders", "t", region, "n=11", f"region={region}")
                wait_for("one that passes, into a long poll", lambda: client.seen("eu") == 2, 5)
                for group, broken in (("Broken", "n = "), ("Unordered", "n > 'x'")):
                    with self.assertRaisesRegex(AgentError, "CODE: 23 .*at byte"):
                        client("sqlconsumer", group, "Orders", broken)
                cluster.kill(cluster.wait_leader("broker-a"))
                cluster.wait_leader("broker-a")
                for i in range(12):  # To all groups, under whatever leader.
                    client("send", "Orders", "t", f"after{i}", "n=12", "region=eu")
                wait_for("all that came after the failover",
                         lambda: all(client.seen(f"after{i}") >= 2 for i in range(12)), 60)
                self.assertEqual(client.seen("us"), 0)

    @shows("transactions")
    def test_transactions(self):
        with Cluster(settings=FAST_CHECKS) as cluster:
            cluster.wait_ready()
            with java(self.version, cluster) as client:
                client("txproducer", "TP")
                ids = {}
                for key, decision in (("c", "commit"), ("r", "rollback"), ("u", "unknown")):
                    status, ids[key], *_ = client("half", "Pay", "t", key, decision).split()
                    self.assertEqual(status, "SEND_OK")
                client("consumer", "G", "Pay", "*")
                wait_for("the committed one", lambda: client.seen("c") == 1)
                self.assertIn(ids["c"], client("seen", "c"))  # Its transaction id is there.
                wait_for("two checks of the unknown one", lambda: int(client("checks", "u")) >= 2)
                self.assertEqual(client.seen("u"), 0)
                client("decide", "u", "commit")
                wait_for("the checked one", lambda: client.seen("u") == 1)
                self.assertIn(ids["u"], client("seen", "u"))
                wait_for("every outcome", lambda: self.total(cluster, "pending") == 0)
                self.assertEqual([self.total(cluster, name) for name in ("commits", "expired")],
                                 [2, 0])
                self.assertEqual([client.seen(k) for k in ("c", "r", "u")], [1, 0, 1])

    @shows("tls")
    def test_an_encrypted_client(self):
        """With RocketMQ's defaults: no certificate is configured anywhere."""
        only = {"tls.server.mode": "enforcing"}
        cluster = Cluster(nodes=1, groups=1, settings={**only, "tls.enable": "true"})
        cluster.nameserver_settings = only
        cluster.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        cluster.tls.check_hostname = False
        cluster.tls.verify_mode = ssl.CERT_NONE
        with cluster:
            cluster.wait_ready()
            with java(self.version, cluster, options=["-Dtls.enable=true"]) as client:
                client("txproducer", "TP")
                client("half", "Pay", "t", "k", "commit")
                client("consumer", "G", "Pay", "*")
                wait_for("the message", lambda: client.seen("k") == 1, 60)

    @shows("orderly")
    def test_orderly_consumers_share_a_topic(self):
        """Each queue has one consumer at a time, also while one joins and one leaves."""
        with Cluster(groups=1) as cluster:
            cluster.wait_ready()
            cluster.create_topic("Orders")
            with java(self.version, cluster) as client:
                client("producer", "P")
                client("orderly", "one", "G", "Orders")
                client("load", "Orders", "200")
                wait_for("the first to consume", lambda: self.ordered(client) > 100)
                client("orderly", "two", "G", "Orders")
                before = self.ordered(client)
                wait_for("both to consume", lambda: self.ordered(client) > before + 400)
                client("orderlystop", "one")
                sent = int(client("loadstop").split()[0])
                wait_for("all of it in order", lambda: self.ordered(client) == sent, 90)

    @shows("request")
    def test_a_request_gets_its_reply(self):
        with Cluster() as cluster:
            cluster.wait_ready()
            cluster.create_topic("Asked")
            with java(self.version, cluster) as client:
                client("replier", "R", "Asked")
                client("asker", "A")
                wait_for("the first reply", lambda: self.asked(client, "first"), 30)
                for i in range(20):
                    self.assertEqual(client("request", "Asked", f"q{i}"), f"to q{i}")

    def asked(self, client, text):
        try:
            return client("request", "Asked", text) == f"to {text}"
        except AgentError:
            return False  # The consumer has no queues yet.

    def ordered(self, client):
        """How many messages were consumed, all of them in order."""
        count, gaps, overlaps, _ = client("orderlyseen").split()
        self.assertEqual((gaps, overlaps), ("0", "0"))
        return int(count)

    @shows("delay")
    def test_delayed_messages_arrive_on_time(self):
        """Messages fire in the order of their times. So a message between two timers, one a
        millisecond shorter and one longer, has exactly its delay, however slow the machine is."""
        delays = {"level-1": ("DELAY", 1, 1000), "level-2": ("DELAY", 2, 5000),
                  "level-3": ("DELAY", 3, 10000), "timer": ("TIMER_DELAY_MS", 2500, 2500)}
        with Cluster(groups=1) as cluster:
            cluster.wait_ready()
            with java(self.version, cluster) as client, cluster.connect("broker-a") as connection:
                # A consumer looks only every 20 s whether a topic has new queues.
                cluster.create_topic("Later", 1)
                client("producer", "P")
                client("consumer", "G", "Later", "later")

                def mark(key, delay_ms):
                    connection.send(send_fields("Later", 0, {
                        "KEYS": key, "TAGS": "mark", "TIMER_DELAY_MS": delay_ms}), b"mark")

                def fired():
                    return [each.properties["KEYS"] for each in read_queue(connection, "Later", 0)]

                for key, (name, value, delay_ms) in delays.items():
                    mark(f"{key}-before", delay_ms - 1)
                    client("later", "Later", key, name, value)
                    mark(f"{key}-after", delay_ms + 1)
                for key, (_, _, delay_ms) in delays.items():
                    wait_for(key, lambda key=key: client.seen(key) == 1)
                    self.assertGreaterEqual(int(client("delay", key)), delay_ms)
                    wait_for("the later timer", lambda key=key: f"{key}-after" in fired())
                    self.assertEqual([each for each in fired() if each.startswith(key)],
                                     [f"{key}-before", key, f"{key}-after"])
                with self.assertRaisesRegex(AgentError, "CODE: 13"):
                    client("later", "Later", "never", "TIMER_DELAY_SEC", 4 * 24 * 3600)
                self.assertEqual(client("total"), "4 4")

    @shows("dead letter")
    def test_what_is_tried_too_often_is_a_dead_letter(self):
        with Cluster(settings=FAST_RETRIES) as cluster:
            cluster.wait_ready()
            with java(self.version, cluster) as client:
                cluster.create_topic("Work")
                client("producer", "P")
                client("flaky", "G", "Work", 100, 2)
                client("send", "Work", "t", "poison")
                wait_for("three deliveries", lambda: client.seen("poison") == 3, 60)
                client("consumer", "Undertaker", "%DLQ%G", "*")
                wait_for("the dead letter", lambda: client.seen("poison") == 4, 60)
                self.assertEqual(client("attempts", "poison"), "Work:0 Work:1 Work:2 %DLQ%G:3")
                self.assertIn("body of poison", client("seen", "poison"))

    def delayed(self, cluster, count):
        """Wait until the leader of broker-a has so many messages that wait."""

        def known():
            leader = cluster.leader("broker-a")
            status = leader and cluster.status(leader, "broker-a")
            return status and status["counters"]["delayedWaiting"] == count

        wait_for(f"{count} delayed messages", known, 60)

    def total(self, cluster, counter):
        return sum(cluster.status(cluster.wait_leader(group), group)["counters"][counter]
                   for group in cluster.group_names)

    def pending(self, cluster, count):
        """Wait until the leader of broker-a knows of so many undecided transactions."""

        def known():
            leader = cluster.leader("broker-a")
            status = leader and cluster.status(leader, "broker-a")
            return status and status["counters"]["pending"] == count

        wait_for(f"{count} pending transactions", known, 60)


class JavaRecalls:
    """Mixed in where the version can take back what is delayed."""

    @shows("recall")
    def test_a_timer_message_is_recalled(self):
        with Cluster(groups=1, settings={"recallMessageEnable": "true"}) as cluster:
            cluster.wait_ready()
            with java(self.version, cluster) as client:
                cluster.create_topic("Later")
                client("producer", "P")
                client("consumer", "G", "Later", "*")
                _, message_id, *_ = client("later", "Later", "gone", "TIMER_DELAY_SEC", 5).split()
                client("later", "Later", "kept", "TIMER_DELAY_SEC", 5)
                self.delayed(cluster, 2)
                self.assertEqual(client("recall", "Later", "gone"), message_id)
                self.assertEqual(client("recall", "Later", "gone"), message_id)
                wait_for("the other one", lambda: client.seen("kept") == 1)
                with self.assertRaisesRegex(AgentError, "CODE: 604"):
                    client("recall", "Later", "kept")
                self.assertEqual(client("total"), "1 1")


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
