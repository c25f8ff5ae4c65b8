"""Claims between separately configured groups, beside Apache's brokers, and under floods."""

import contextlib
import signal
import socket
import threading
import unittest

from tests.integration.remoting import RESPONSE, Connection, encode, read_queue
from tests.testkit.clients.checkpoints import (
    commit_frames,
    connect_leaders,
    store_halves,
    wait_decided,
)
from tests.testkit.clients.operations import call, end, send_half
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import Signed
from tests.testkit.clusters.separate_groups import (
    SeparateGroups,
    commit,
    shown,
    wait_claims_enabled,
)
from tests.testkit.codes import Request, Response
from tests.testkit.tier import by_tier

A, B = "broker-a", "broker-b"


def store(cluster, group, key="KEY", topic="T"):
    with cluster.connect(group) as connection:
        return send_half(connection, topic, key)


class ByRoute(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(SeparateGroups())
        self.cluster.wait_ready()
        wait_claims_enabled(self.cluster)
        self.cluster.create_topic("T", 1)

    def outcome(self, half):
        wait_for("an outcome", lambda: shown(self.cluster, A, half)["state"] != "pending")
        return shown(self.cluster, A, half)["state"]

    def wait_reason(self, half, text):
        def waits():
            transaction = shown(self.cluster, A, half)
            self.assertEqual(transaction["state"], "pending", transaction["why"])
            return text in transaction["why"]

        wait_for(text, waits)

    def meet(self):
        """After one claim, broker-a surely knows broker-b."""
        half = store(self.cluster, A, "FIRST")
        commit(self.cluster, A, half, check=True)
        self.assertEqual(self.outcome(half), "committed")

    def test_a_silent_nameserver_does_not_mean_no_peers(self):
        twin, single = store(self.cluster, A), store(self.cluster, A, "SINGLE")
        commit(self.cluster, B, store(self.cluster, B))
        self.cluster.stop_nameserver()
        commit(self.cluster, A, twin, check=True)
        commit(self.cluster, A, single, check=True)
        self.wait_reason(single, "waiting for a nameserver")
        self.cluster.start_nameserver(0)
        self.assertEqual((self.outcome(twin), self.outcome(single)), ("rolledback", "committed"))

    def test_a_group_that_the_route_omits_is_remembered_until_it_is_forgotten(self):
        self.meet()
        twin = store(self.cluster, A)
        commit(self.cluster, B, store(self.cluster, B))
        self.cluster.cli("txn", "forget", B, expect=1)
        self.cluster.kill(2)
        self.cluster.kill(1)
        self.cluster.start(1)
        wait_for("the route", lambda: self.cluster.routed_leader(A)
                 and not self.cluster.routed_leader(B))
        commit(self.cluster, A, twin, check=True)
        self.wait_reason(twin, f"waiting for broker group {B}")
        self.assertIn(f"waiting for broker group {B}", self.cluster.cli("cluster", "status"))
        self.cluster.start(2)
        self.assertEqual(self.outcome(twin), "rolledback")

        self.cluster.kill(2)
        single = store(self.cluster, A, "SINGLE")
        self.assertIn(f"txn forget {B}",
                      self.cluster.cli("txn", "commit", f"{A}:{single['commitLogOffset']}"))
        self.cluster.cli("txn", "forget", B)
        self.assertEqual(self.outcome(single), "committed")
        self.cluster.cli("txn", "forget", B, expect=3)

    def test_a_group_that_lost_the_topic_is_still_asked(self):
        self.meet()
        twin = store(self.cluster, A)
        commit(self.cluster, B, store(self.cluster, B))
        with self.cluster.connect(B) as connection:
            call(connection, Request.DELETE_TOPIC_IN_BROKER, topic="T")
        self.cluster.stop_nameserver()  # It keeps a deleted topic in the route.
        self.cluster.start_nameserver(0)
        self.cluster.wait_ready()
        with self.cluster.open(self.cluster.namesrv) as nameserver:
            self.assertNotIn(B.encode(),
                             call(nameserver, Request.GET_ROUTEINFO_BY_TOPIC, topic="T").body)
        commit(self.cluster, A, twin, check=True)
        self.assertEqual(self.outcome(twin), "rolledback")

    def test_a_frozen_group_does_not_abstain(self):
        twin = store(self.cluster, A)
        commit(self.cluster, B, store(self.cluster, B))
        frozen = self.cluster.processes["node-2"]
        frozen.send_signal(signal.SIGSTOP)
        try:
            with self.cluster.connect(A, 1) as connection:
                end(connection, twin, check=True)
            self.wait_reason(twin, f"waiting for broker group {B}")
        finally:
            frozen.send_signal(signal.SIGCONT)
        self.assertEqual(self.outcome(twin), "rolledback")


@contextlib.contextmanager
def apache_broker(cluster, name, respond):
    """A stand-in with the topic T. `respond` maps a request code to a response code or None."""
    def serve(peer):
        connection = Connection.__new__(Connection)
        connection.socket = peer
        with contextlib.suppress(OSError), peer:
            while True:
                request = connection.receive()
                if (code := respond(request.code)) is not None:
                    peer.sendall(encode(code, {}, opaque=request.opaque, flag=RESPONSE))

    def accept():
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()

    topics = {topic: {"topicName": topic, "readQueueNums": 1, "writeQueueNums": 1, "perm": 6}
              for topic in ("T", name)}
    with (socket.create_server(("127.0.0.1", 0)) as listener,
          cluster.open(cluster.namesrv) as nameserver):
        threading.Thread(target=accept, daemon=True).start()
        call(nameserver, Request.REGISTER_BROKER,
             {"filterServerList": [], "topicConfigSerializeWrapper": {
                 "dataVersion": {"counter": 1, "timestamp": 1}, "topicConfigTable": topics}},
             brokerName=name, brokerAddr=f"127.0.0.1:{listener.getsockname()[1]}", brokerId=0,
             clusterName="TestCluster", haServerAddr="127.0.0.1:1", compressed=False, bodyCrc32=0)
        assert name.encode() in call(nameserver, Request.GET_ROUTEINFO_BY_TOPIC, topic="T").body
        yield
        listener.shutdown(socket.SHUT_RDWR)


class ForeignBrokers(unittest.TestCase):
    def delivers_beside(self, respond):
        with Cluster(nodes=1, groups=1) as cluster:
            cluster.wait_ready()
            wait_claims_enabled(cluster)
            cluster.create_topic("T", 1)
            with apache_broker(cluster, "apache", respond):
                half = store(cluster, A)
                commit(cluster, A, half, check=True)
                wait_for("the delivery", lambda: shown(cluster, A, half)["state"] == "committed")
            half = store(cluster, A, "AFTER IT HAS GONE")
            commit(cluster, A, half, check=True)
            wait_for("the delivery", lambda: shown(cluster, A, half)["state"] == "committed")

    def test_one_that_denies_everything_abstains(self):
        self.delivers_beside(lambda code: Response.NO_PERMISSION)

    def test_one_that_ignores_unknown_requests_abstains(self):
        self.delivers_beside(lambda code: 0 if code < 7000 else None)

    def test_one_that_hangs_abstains(self):
        self.delivers_beside(lambda code: None)


class Floods(unittest.TestCase):
    def test_halves_that_a_producer_may_not_decide_do_not_hide_its_own(self):
        with Cluster(nodes=1, groups=1, secured=True,
                     settings={"transactionTimeOut": 200}) as cluster:
            cluster.wait_ready()
            for topic in ("T", "Forbidden", "Deleted"):
                cluster.create_topic(topic, 1)
            cluster.add_user("payer", "Pub", "Topic:T")
            with cluster.connect(A) as admin:
                store_halves(admin, "Forbidden", [f"F{i}" for i in range(4100)])
                store_halves(admin, "Deleted", [f"D{i}" for i in range(300)])
                call(admin, Request.DELETE_TOPIC_IN_BROKER, topic="Deleted")
            with Signed(cluster.address(1, A), "payer") as payer:
                send_half(payer, "T", "OWN")
                call(payer, Request.HEART_BEAT,
                     {"clientID": "payer", "producerDataSet": [{"groupName": "P"}]})
                check = payer.unasked[0] if payer.unasked else payer.receive()
                self.assertEqual((check.code, check.fields["msgId"]),
                                 (Request.CHECK_TRANSACTION_STATE, "OWN"))

    def test_the_commits_of_a_checkpoint_become_visible_once(self):
        count = by_tier(12_000, 100_000)
        settings = {"electionTimeoutMs": 3000}
        with Cluster(secured=True, settings=settings) as cluster, contextlib.ExitStack() as stack:
            cluster.wait_ready()
            cluster.create_topic("T", 1)
            connections = connect_leaders(cluster, stack)
            keys = [f"{number:032X}" for number in range(count)]
            # Every tenth record of a group has a twin in the next one.
            commits = [commit_frames(connection, store_halves(
                connection, "T", keys[place::3] + keys[(place + 1) % 3::30]))
                for place, connection in enumerate(connections)]
            for connection, frames in zip(connections, commits, strict=True):
                connection.send_raw(frames)
            wait_decided(connections, 120)
            bodies = [message.body.decode() for connection in connections
                      for message in read_queue(connection, "T", 0)]
            self.assertEqual(sorted(bodies), keys)
