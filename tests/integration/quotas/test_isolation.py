"""One client cannot harm another, on the default cluster: three nodes, three groups, secured."""

import json
import os
import select
import socket
import struct
import unittest
from pathlib import Path
from unittest import mock

from tests.integration.remoting import encode, messages, send_fields
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import Signed
from tests.testkit.codes import Request, Response
from tests.testkit.sizes import MIB

GROUP = "broker-a"


def signed_frame(connection, code, fields=None, body=b"", opaque=0):
    return encode(code, connection.sign(fields, body), body, opaque)


def producers(client_id, names):
    return {"clientID": client_id, "producerDataSet": [{"groupName": name} for name in names]}


def consumer(client_id, group):
    return {"clientID": client_id, "consumerDataSet": [
        {"groupName": group, "subscriptionDataSet": [{"topic": "T", "subString": "*"}]}]}


def closed(sockets):
    """Of sockets that expect no data."""
    return len(select.select(sockets, [], [], 0)[0])


class Isolation(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # A busy test machine must not cause elections; test_work.c bounds the work by counts.
        cls.cluster = cls.enterClassContext(Cluster(secured=True, settings={
            "leaderBalanceDelayMs": 0, "electionTimeoutMs": 1500}))
        cls.cluster.wait_ready()
        cls.cluster.create_topic("T")
        cls.cluster.add_user("nobody")
        for user in ("good", "greedy"):
            cls.cluster.add_user(user, "Pub,Sub", "Topic:T*", "Group:G*")

    def setUp(self):
        self.leader = self.cluster.wait_leader(GROUP)
        self.follower = self.leader % 3 + 1
        self.term = self.cluster.status(self.leader, GROUP)["term"]

    def connect(self, user, node=None, secret=None):
        connection = Signed(self.cluster.address(node or self.leader, GROUP), user, secret, 30)
        return self.enterContext(connection)

    def logged_in(self, user, node=None):
        connection = self.connect(user, node)
        connection.invoke(Request.RAFTMQ_AUTHORIZE)
        return connection

    def expect_same_leader(self):
        self.assertEqual(self.cluster.status(self.leader, GROUP)["term"], self.term)

    def members(self, group):
        with self.cluster.connect(GROUP) as admin:
            response = admin.invoke(
                Request.GET_CONSUMER_LIST_BY_GROUP, {"consumerGroup": group}, expect=None)
        return json.loads(response.body)["consumerIdList"] if response.code == 0 else []

    def test_a_body_with_too_many_values_is_rejected_unparsed(self):
        body = b'{"clientID":"x","z":[' + b"{}," * 699000 + b"{}]}"
        for node in (self.leader, self.follower):
            response = self.connect("nobody", node).invoke(
                Request.HEART_BEAT, {}, body, Response.INVALID_PARAMETER)
            self.assertIn("JSON values", response.remark)
        self.expect_same_leader()

    def test_malformed_json_is_no_denial(self):
        self.connect("good").invoke(Request.HEART_BEAT, {}, b'{"clientID":', Response.SYSTEM_ERROR)

    def test_a_flood_of_the_heaviest_allowed_requests_causes_no_election(self):
        body = b'{"clientID":"x","z":[' + b"{}," * 60000 + b"{}]}"
        light = self.logged_in("good")
        heavy = [self.logged_in("nobody") for _ in range(12)]
        frame = signed_frame(heavy[0], Request.HEART_BEAT, {}, body)
        for connection in heavy:
            connection.send_raw(frame * 2)
        light.invoke(Request.SEND_MESSAGE_V2, send_fields("T", 0, {}), b"light")
        for connection in heavy:
            self.assertEqual([connection.receive().code for _ in range(2)], [0, 0])
        self.expect_same_leader()

    def test_no_field_pushes_the_target_out_of_an_audit_line(self):
        padding = dict.fromkeys(("action", "position", "transactionId", "memberId", "target", "on",
                                 "lastIndex", "subject", "resource", "topic", "key"), "x" * 300)
        name = "v" * 254 + "!"
        self.connect("admin").invoke(Request.AUTH_DELETE_USER, padding | {"username": name})
        self.assertRegex(self.cluster.log(self.leader),
                         f'audit: change user="admin" .* code=3003 .*username="{name}"')

    def memory(self, field):
        status = Path(f"/proc/{self.cluster.processes[f'node-{self.leader}'].pid}/status")
        line = next(line for line in status.read_text().splitlines() if line.startswith(field))
        return int(line.split()[1]) * 1024

    def test_an_announced_frame_takes_no_memory(self):
        connections = [self.logged_in("nobody") for _ in range(74)]
        before = self.memory("VmSize")
        for connection in connections:
            connection.send_raw(struct.pack(">II", 16 * MIB - 4, 10))
        self.logged_in("good").invoke(Request.SEND_MESSAGE_V2, send_fields("T", 0, {}), b"after")
        self.assertLess(self.memory("VmSize") - before, 256 * MIB)

    def test_unfinished_frames_share_a_budget_and_yield_it(self):
        sockets = [self.logged_in("nobody").socket for _ in range(64)]
        for each in sockets:
            each.sendall(struct.pack(">II", 16 * MIB - 4, 10) + bytes(48 * 1024))
        self.logged_in("good").invoke(Request.SEND_MESSAGE_V2, send_fields("T", 1, {}),
                                      bytes(4_000_000))
        wait_for("stalled frames to be dropped", lambda: closed(sockets) > 0)
        self.assertIn("a frame did not arrive in time", self.cluster.log(self.leader))

    def test_pops_that_nobody_reads_hold_back_only_themselves(self):
        self.cluster.create_topic("Tlarge", queues=40)
        good = self.connect("good", self.follower)
        for queue in range(40):
            good.send(send_fields("Tlarge", queue, {}), bytes(4_000_000))
        greedy = self.connect("greedy", self.follower)
        pop = {"consumerGroup": "Gpop", "topic": "Tlarge", "maxMsgNums": "1", "initMode": "0",
               "invisibleTime": "600000", "pollTime": "0"}
        waiting = set(range(40))
        first_round = True
        while waiting:
            greedy.send_raw(b"".join(
                signed_frame(greedy, Request.POP_MESSAGE, pop | {"queueId": str(queue)},
                             opaque=queue)
                for queue in waiting))
            for _ in range(20 if first_round else 0):
                good.invoke(Request.SEND_MESSAGE_V2, send_fields("T", 0, {}), b"beside")
            first_round = False
            for _ in range(len(waiting)):
                response = greedy.receive()
                if response.code == 0:
                    self.assertEqual(len(messages(response.body)), 1)
                    waiting.remove(response.opaque)
                else:
                    self.assertEqual(response.code, Response.POLLING_TIMEOUT)  # Nothing was taken.
        for node in self.cluster.nodes:
            self.assertNotIn("reads too slowly", self.cluster.log(node))

    def test_too_many_groups_are_rejected_and_others_still_join(self):
        codes = [self.connect("greedy").invoke(Request.HEART_BEAT, {}, producers(
            f"c{i}", (f"P{i}_{k}" for k in range(4096))), expect=None).code for i in range(18)]
        self.assertEqual(codes, [0] * 16 + [Response.SERVICE_NOT_AVAILABLE] * 2)
        self.connect("good").invoke(Request.HEART_BEAT, {}, producers("good", ["Pgood"]))
        with self.cluster.connect(GROUP) as admin:
            listed = admin.invoke(Request.GET_PRODUCER_CONNECTION_LIST, {"producerGroup": "Pgood"})
        self.assertIn(b'"good"', listed.body)

    def test_a_deleted_users_consumer_leaves_and_stays_out(self):
        self.cluster.add_user("gone", "Sub", "Topic:T", "Group:Ggone")
        for node in self.cluster.nodes:
            self.connect("gone", node).invoke(Request.HEART_BEAT, {}, consumer("gone", "Ggone"))
        self.connect("good", self.follower).invoke(Request.HEART_BEAT, {},
                                                   consumer("good", "Ggone"))
        wait_for("both to join", lambda: sorted(self.members("Ggone")) == ["gone", "good"])
        self.cluster.cli("user", "delete", "gone")
        wait_for("the consumer to leave", lambda: self.members("Ggone") == ["good"])
        self.cluster.wait_applied()
        self.cluster.transfer(GROUP, self.follower % 3 + 1)
        self.cluster.wait_leader(GROUP, other_than=self.leader)
        self.assertEqual(wait_for("the announcements", lambda: self.members("Ggone")), ["good"])


class ReservedPlaces(unittest.TestCase):
    def fill(self, cluster, node, open_one):
        """With idle connections, until one is turned away."""
        for _ in range(100):
            connection = self.enterContext(open_one(cluster.address(node, GROUP)))
            if connection.invoke(Request.GET_MAX_OFFSET, {"topic": "T", "queueId": "0"},
                                 expect=None).code != 0:
                return connection
        self.fail("maxConnections has no effect")

    def survive_a_failover(self, cluster, open_one):
        cluster.wait_ready()
        cluster.create_topic("T")
        leader = cluster.wait_leader(GROUP)
        survivors = [node for node in cluster.nodes if node != leader]
        senders = [self.enterContext(open_one(cluster.address(node, GROUP))) for node in survivors]
        for node, sender in zip(survivors, senders, strict=True):
            sender.send(send_fields("T", 0, {}), b"before")
            rejected = self.fill(cluster, node, open_one)
            wait_for("it to be closed", lambda rejected=rejected: closed([rejected.socket]))
            host, port = cluster.address(node, GROUP).split(":")
            for _ in range(100):
                self.enterContext(socket.create_connection((host, int(port))))
        cluster.kill(leader)
        cluster.wait_leader(GROUP, other_than=leader)  # Asks as the administrator.
        for sender in senders:
            sender.send(send_fields("T", 0, {}), b"after")

    def test_nodes_and_administrators_get_in(self):
        with Cluster(secured=True,
                     settings={"maxConnections": 24, "leaderBalanceDelayMs": 0}) as cluster:
            cluster.wait_ready()
            cluster.add_user("app", "Pub,Sub", "Topic:T")
            self.survive_a_failover(cluster, lambda address: Signed(address, "app"))

    def test_without_access_control(self):
        with Cluster(groups=1, settings={"maxConnections": 24}) as cluster:
            self.survive_a_failover(cluster, cluster.open)


class RestrictedTls(unittest.TestCase):
    def test_a_cluster_forms_although_openssl_allows_only_256_bit_suites(self):
        cluster = Cluster(groups=1, secured=True)
        path = Path(cluster.directory, "openssl.cnf")
        path.write_text("openssl_conf=a\n[a]\nssl_conf=b\n[b]\nsystem_default=c\n"
                        "[c]\nCiphersuites=TLS_AES_256_GCM_SHA384\n")
        with mock.patch.dict(os.environ, OPENSSL_CONF=str(path)), cluster:
            cluster.wait_ready()
            self.assertIn("broker-a", cluster.cli("leader", "show", "--tls"))
