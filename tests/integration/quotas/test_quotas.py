"""Quotas on the default cluster: the CLI, the cluster record, failover, metrics and the API."""

import base64
import json
import unittest

from tests.integration.remoting import RemotingError, encode, send_fields
from tests.testkit.clients.operations import end, send_half
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import Signed, secret_of
from tests.testkit.codes import Request, Response

FAILED, USAGE, NOT_FOUND = 1, 2, 3
GROUP = "broker-a"


class Quotas(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(secured=True, http=True, settings={
            "leaderBalanceDelayMs": 0, "electionTimeoutMs": 1500}))
        cls.cluster.wait_ready()
        cls.cluster.create_topic("T")

    def connect(self, user, node=None):
        node = node or self.cluster.wait_leader(GROUP)
        return self.enterContext(Signed(self.cluster.address(node, GROUP), user))

    def quota(self, *arguments):
        rows = json.loads(self.cluster.cli("quota", *arguments, "-o", "json"))
        return {row["limit"]: row for row in rows}

    def listed(self):
        login = base64.b64encode(f"admin:{secret_of('admin')}".encode()).decode()
        return self.cluster.get("quota/list", headers={"Authorization": f"Basic {login}"})["items"]

    def add_user(self, user, *limits):
        self.cluster.add_user(user, "Pub", "Topic:T")
        self.quota("set", "--user", user, *limits)
        self.cluster.wait_applied()

    def test_set_get_and_delete(self):
        self.cluster.cli("group", "create", "G")
        self.quota("set", "--default", "group", "bytesOut=1MiB", "messagesOut=500")
        rows = self.quota("set", "--group", "G", "messagesOut=unlimited")
        self.assertEqual(
            {name: (row["value"], row["source"], row["brokers"]) for name, row in rows.items()},
            {"bytesOut": (2**20, "default", 3), "messagesOut": ("unlimited", "own", 3)})
        self.assertRegex(self.cluster.cli("quota", "list"),
                         r"group +\(default\) +bytesOut +1048576")
        self.assertIn(rows["bytesOut"], self.listed())
        rows = self.quota("delete", "--group", "G", "messagesOut")
        self.assertEqual(rows["messagesOut"]["value"], 500)
        self.assertEqual(self.quota("delete", "--default", "group"), {})
        self.cluster.cli("quota", "get", "--group", "G", expect=NOT_FOUND)
        self.cluster.cli("quota", "set", "--group", "G", "messagesIn=1", expect=FAILED)
        for wrong in (["messagesIn=1"], ["--user", "a", "--topic", "T", "delays=1"],
                      ["--user", "", "delays=1"], ["--default", "all", "delays=1"],
                      ["--topic", "T", "delays"]):
            self.cluster.cli("quota", "set", *wrong, expect=USAGE)

    def test_audit_lines_name_what_a_quota_or_the_record_changes(self):
        node = self.cluster.wait_leader(GROUP)
        admin = self.connect("admin", node)
        for request, fields in (
                (Request.RAFTMQ_SET_QUOTA,
                 {"scope": "user", "name": "v" * 255, "limits": "delays"}),
                (Request.RAFTMQ_CLUSTER_CHANGE, {"action": "move", "group": "broker-z", "node": "8",
                                                 "to": "9", "dryRun": "true"}),
                (Request.RAFTMQ_CLUSTER_SPREAD, {"kind": "topic", "name": "Gone", "to": "broker-z",
                                                 "delete": "false"})):
            with self.subTest(request.name):
                admin.invoke(request, fields, expect=None)
                targets = " ".join(f'{name}="{value}"' for name, value in fields.items())
                self.assertRegex(self.cluster.log(node),
                                 rf"request={request.name} code=\d+ {targets}")

    def test_the_record_spreads_a_change_at_one_broker_group(self):
        for limits, brokers in (("delays=7", [3]), ("*", [])):
            fields = {"scope": "topic", "name": "S", "limits": limits}
            self.connect("admin").invoke(Request.RAFTMQ_SET_QUOTA, fields)
            wait_for("all broker groups", lambda brokers=brokers: brokers == [
                row["brokers"] for row in self.listed() if row["name"] == "S"])

    def test_a_flood_at_a_follower_is_stored_in_order_or_rejected(self):
        self.add_user("flood", "messagesIn=10")
        flood = self.connect("flood", self.cluster.wait_leader(GROUP) % 3 + 1)
        fields = flood.sign(send_fields("T", 1, {}), b"x")
        flood.send_raw(b"".join(encode(Request.SEND_MESSAGE_V2, fields, b"x", opaque)
                                for opaque in range(300)))
        responses = sorted((flood.receive() for _ in range(300)), key=lambda frame: frame.opaque)
        offsets = [int(frame.fields["queueOffset"]) for frame in responses if frame.code == 0]
        self.assertEqual(offsets, list(range(len(offsets))))
        self.assertGreaterEqual(len(offsets), 20)
        self.assertEqual({frame.code for frame in responses}, {0, Response.SYSTEM_BUSY})
        rejected = len(responses) - len(offsets)
        self.cluster.wait_metric("raftmq_quota_rejections_total", rejected, scope="user",
                                 subject="flood")
        self.assertEqual(self.quota("get", "--user", "flood")["messagesIn"]["rejected"], rejected)

    def test_open_transactions_count_under_the_next_leader(self):
        self.cluster.create_topic("Bank")
        self.quota("set", "--topic", "Bank", "transactions=1")
        old = self.cluster.wait_leader(GROUP)
        half = send_half(self.connect("admin"), "Bank", "A1")
        self.cluster.transfer(GROUP)
        bank = self.connect("admin", self.cluster.wait_leader(GROUP, other_than=old))
        fields = send_fields("Bank", 0, {"TRAN_MSG": "true", "PGROUP": "P"}) | {"f": "4"}
        self.assertIn("transactions=1 of topic Bank",
                      bank.invoke(Request.SEND_MESSAGE_V2, fields, b"x",
                                  expect=Response.SYSTEM_BUSY).remark)
        end(bank, half)
        bank.invoke(Request.SEND_MESSAGE_V2, fields, b"x")

    def test_a_connection_too_many_is_told_why_and_closed(self):
        self.add_user("leaky", "connections=1")
        fields = send_fields("T", 2, {})
        first, second = self.connect("leaky"), self.connect("leaky")
        first.invoke(Request.SEND_MESSAGE_V2, fields, b"x")
        with self.assertRaisesRegex(RemotingError, "connections=1 of user leaky"):
            second.invoke(Request.SEND_MESSAGE_V2, fields, b"x")
        with self.assertRaises(ConnectionError):
            second.receive()
        first.close()
        wait_for("a free place", lambda: self.connect("leaky").invoke(
            Request.SEND_MESSAGE_V2, fields, b"x", expect=None).code == 0)
