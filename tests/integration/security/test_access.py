"""Access control on a cluster of three nodes and three groups."""

import contextlib
import hmac
import json
import re
import time
import unittest
from pathlib import Path

import pytest

from tests.integration.remoting import encode, message_position, send_fields
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import Signed, denied
from tests.testkit.codes import Request, Response
from tests.testkit.paths import ROOT

pytestmark = pytest.mark.quick

GROUP = "broker-a"
USERS = {"admin", "reader", "writer", "other_topic", "other_group"}
# Written independently of the dispatch tables, so a new request code fails until it is added here.
BROKER_RULES = (
    (USERS, "RAFTMQ_AUTHORIZE RAFTMQ_ROSTER RAFTMQ_RIGHTS RAFTMQ_SUMMARY RAFTMQ_OBSERVATIONS"),
    ({"admin", "writer"}, """SEND_MESSAGE SEND_MESSAGE_V2 SEND_BATCH_MESSAGE SEND_REPLY_MESSAGE
        SEND_REPLY_MESSAGE_V2 RECALL_MESSAGE END_TRANSACTION"""),
    ({"admin", "reader"}, """PULL_MESSAGE LITE_PULL_MESSAGE QUERY_CONSUMER_OFFSET HEART_BEAT
        UPDATE_CONSUMER_OFFSET CONSUMER_SEND_MSG_BACK LOCK_BATCH_MQ UNLOCK_BATCH_MQ POP_MESSAGE
        CHECK_CLIENT_CONFIG GET_CONSUME_STATS QUERY_ASSIGNMENT ACK_MESSAGE PEEK_MESSAGE
        CHANGE_MESSAGE_INVISIBLETIME NOTIFICATION POLLING_INFO BATCH_ACK_MESSAGE RAFTMQ_SETTLEMENTS
        RAFTMQ_LITE_SYNC RAFTMQ_LITE_POP RAFTMQ_LITE_SETTLE RAFTMQ_LITE_LIST RAFTMQ_TRAIL
        RAFTMQ_DISCARD_LETTERS QUERY_SUBSCRIPTION_BY_CONSUMER QUERY_CONSUME_TIME_SPAN
        INVOKE_BROKER_TO_GET_CONSUMER_STATUS UPDATE_AND_GET_GROUP_FORBIDDEN"""),
    ({"admin", "reader", "other_group"}, """QUERY_MESSAGE SEARCH_OFFSET_BY_TIMESTAMP GET_MAX_OFFSET
        GET_MIN_OFFSET GET_EARLIEST_MSG_STORETIME VIEW_MESSAGE_BY_ID GET_TOPIC_STATS_INFO
        QUERY_TOPIC_CONSUME_BY_WHO QUERY_CONSUME_QUEUE RAFTMQ_LIST_DELAYED RAFTMQ_TOPIC_DETAIL
        RAFTMQ_MESSAGE_STATE RAFTMQ_TOPIC_RATES RAFTMQ_READ_QUEUE"""),
    ({"admin", "reader", "other_group", "writer"}, "GET_TOPIC_CONFIG"),
    ({"admin", "reader", "other_topic"}, """UNREGISTER_CLIENT GET_CONSUMER_LIST_BY_GROUP
        GET_CONSUMER_CONNECTION_LIST GET_CONSUMER_RUNNING_INFO CONSUME_MESSAGE_DIRECTLY
        GET_SUBSCRIPTIONGROUP_CONFIG RAFTMQ_GROUP_DETAIL QUERY_TOPICS_BY_CONSUMER"""),
    ({"admin"}, """UPDATE_AND_CREATE_TOPIC UPDATE_AND_CREATE_TOPIC_LIST GET_ALL_TOPIC_CONFIG
        RAFTMQ_SETTLE_MESSAGES RESUME_CHECK_HALF_MESSAGE QUERY_CORRECTION_OFFSET
        UPDATE_BROKER_CONFIG GET_BROKER_CONFIG GET_BROKER_RUNTIME_INFO DELETE_TOPIC_IN_BROKER
        UPDATE_AND_CREATE_SUBSCRIPTIONGROUP UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST
        GET_ALL_SUBSCRIPTIONGROUP_CONFIG GET_PRODUCER_CONNECTION_LIST DELETE_SUBSCRIPTIONGROUP
        INVOKE_BROKER_TO_RESET_OFFSET GET_SYSTEM_TOPIC_LIST_FROM_BROKER CLEAN_EXPIRED_CONSUMEQUEUE
        CLONE_GROUP_OFFSET VIEW_BROKER_STATS_DATA CLEAN_UNUSED_TOPIC GET_BROKER_CONSUME_STATS
        GET_ALL_PRODUCER_INFO DELETE_EXPIRED_COMMITLOG SET_MESSAGE_REQUEST_MODE
        GET_ALL_MESSAGE_REQUEST_MODE AUTH_CREATE_USER AUTH_UPDATE_USER AUTH_DELETE_USER
        AUTH_GET_USER AUTH_LIST_USER AUTH_CREATE_ACL AUTH_UPDATE_ACL AUTH_DELETE_ACL AUTH_GET_ACL
        AUTH_LIST_ACL RAFTMQ_STATUS RAFTMQ_TRANSFER RAFTMQ_MEMBER RAFTMQ_DRAIN RAFTMQ_RECOVER
        RAFTMQ_TXN_LIST RAFTMQ_TXN_SHOW RAFTMQ_TXN_SETTLE RAFTMQ_TXN_LIST_HERE RAFTMQ_DIAGNOSE
        RAFTMQ_PUT_USER RAFTMQ_TXN_FORGET RAFTMQ_REMAINS RAFTMQ_CLUSTER_STATUS
        RAFTMQ_CLUSTER_CHANGE RAFTMQ_CLUSTER_SPREAD RAFTMQ_TOPOLOGY RAFTMQ_SET_QUOTA
        GET_ALL_CONSUMER_OFFSET GET_ALL_DELAY_OFFSET RAFTMQ_LIST_QUOTAS RAFTMQ_MIRROR_CONTROL
        RAFTMQ_MIRROR_STATUS RAFTMQ_MIRROR_STEP RAFTMQ_MIRROR_IMPORT RAFTMQ_MIRROR_CARRY
        RAFTMQ_MIRROR_QUEUES RAFTMQ_MIRROR_CARRIED RAFTMQ_MIRROR_REPORT RAFTMQ_MIRROR_FENCE
        RAFTMQ_MIRROR_TRIM
        RAFTMQ_MIRROR_PENDING RAFTMQ_REFILL RAFTMQ_PURGE_TOPIC RAFTMQ_TOPIC_USAGE
        DELETE_TOPIC_IN_BROKER_LIST DELETE_SUBSCRIPTION_GROUP_LIST
        RAFTMQ_LOSS_LIST RAFTMQ_LOSS_DISMISS RAFTMQ_SKIP_MESSAGE RAFTMQ_UNSUBSCRIBE
        RAFTMQ_TIMELINE RAFTMQ_BACKUP_FLUSH RAFTMQ_BACKUP_CHECK RAFTMQ_REFILL_LITE
        RAFTMQ_LOG_READ RAFTMQ_ACCEPT_REVERT"""),
    (set(), """RAFTMQ_FORWARD_HELLO RAFTMQ_CHANNEL_CLOSED RAFTMQ_PROPOSE RAFTMQ_SPARE
        RAFTMQ_CHANNEL_STALLED RAFTMQ_TXN_CLAIM RAFTMQ_TXN_CLOCK RAFTMQ_GATEWAY_HELLO RAFTMQ_REVOKE
        RAFTMQ_NEWS RAFTMQ_CATCH_UP RAFTMQ_SEND_HOME RAFTMQ_REPLY RAFTMQ_GROUP_TOPICS
        RAFTMQ_NODE_REPORT RAFTMQ_GROUP_SYNC RAFTMQ_TOPIC_HOLDERS RAFTMQ_HOLDER_NOTICE
        RAFTMQ_MIRROR_SOURCE RAFTMQ_STANDBY RAFTMQ_CONNECTIONS"""),
)
NAMESERVER_RULES = (
    (USERS | {"anonymous", "wrongly signed", "unknown"}, """GET_ROUTEINFO_BY_TOPIC GET_KV_CONFIG
        GET_BROKER_CLUSTER_INFO GET_BROKER_MEMBER_GROUP GET_ALL_TOPIC_LIST_FROM_NAMESERVER
        GET_TOPICS_BY_CLUSTER GET_SYSTEM_TOPIC_LIST_FROM_NS GET_UNIT_TOPIC_LIST
        GET_HAS_UNIT_SUB_TOPIC_LIST GET_HAS_UNIT_SUB_UNUNIT_TOPIC_LIST GET_KVLIST_BY_NAMESPACE"""),
    ({"admin"}, """DELETE_TOPIC_IN_NAMESRV WIPE_WRITE_PERM_OF_BROKER ADD_WRITE_PERM_OF_BROKER
        PUT_KV_CONFIG DELETE_KV_CONFIG UPDATE_NAMESRV_CONFIG GET_NAMESRV_CONFIG
        RAFTMQ_DELETE_ROUTE RAFTMQ_FORGET_ROUTES"""),
    (set(), """REGISTER_BROKER UNREGISTER_BROKER BROKER_HEARTBEAT QUERY_DATA_VERSION
        REGISTER_TOPIC_IN_NAMESRV RAFTMQ_BROKER_KIND"""),
)
SUBSCRIPTION = {"topic": "T", "subString": "*"}
# One body that every decoder accepts.
BODY = {
    "clientID": "c", "clientId": "c", "consumerGroup": "G", "group": "G", "topic": "T",
    "groupName": "Gx", "mode": "PULL", "messageModel": "CLUSTERING", "strategyName": "AVG",
    "consumerDataSet": [{"groupName": "G", "subscriptionDataSet": [SUBSCRIPTION]}],
    "subscriptionData": SUBSCRIPTION, "mqSet": [{"topic": "T", "brokerName": GROUP, "queueId": 0}],
    "topicList": ["Tx"], "groupNameList": ["Gx"],
    "topicConfigList": [{"topicName": "Tx"}], "groupConfigList": [{"groupName": "Gx"}],
    "acks": [{"c": "G", "t": "T", "r": "0", "so": 0, "q": 0, "rq": 0, "pt": 1, "it": 1,
              "b": "AQ=="}],
}


def send_half(connection, producer_group):
    """Returns the fields of its commit."""
    pairs = {"TRAN_MSG": "true", "PGROUP": producer_group, "UNIQ_KEY": f"{time.time_ns():032X}"}
    sent = connection.send(send_fields("T", 0, pairs, producer_group) | {"f": "4"}, b"half").fields
    return {"producerGroup": producer_group, "tranStateTableOffset": sent["queueOffset"],
            "commitLogOffset": str(message_position(sent["msgId"])), "commitOrRollback": "8"}


class Access(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(secured=True, settings={
            "leaderBalanceDelayMs": 0, "electionTimeoutMs": 1500, "transactionTimeOut": 100,
            "transactionCheckInterval": 100, "transactionCheckMax": 10000,
            "authenticationTimeoutMs": "10m"}))
        cls.cluster.wait_ready()
        cls.cluster.create_topic("T")
        cls.cluster.add_user("writer", "Pub", "Topic:T*")
        cls.cluster.add_user("reader", "Sub,Get", "Topic:T*", "Group:G*")
        cls.cluster.add_user("other_topic", "Pub,Sub,Get", "Topic:Other", "Group:G*")
        cls.cluster.add_user("other_group", "Sub,Get", "Topic:T*", "Group:Other")

    def setUp(self):
        self.leader = self.cluster.wait_leader(GROUP)
        self.follower = self.leader % 3 + 1

    def connect(self, user, node=None):
        return self.enterContext(Signed(self.cluster.address(node or self.leader, GROUP), user))

    def try_every_code(self, address, table, rules, fields):
        expected = {name: users for users, names in rules for name in names.split()}
        self.assertEqual(set(table), set(expected), "every request code needs a rule")
        logins = {user: (user,) for user in USERS} | {
            "anonymous": (None,), "wrongly signed": ("admin", "wrong"), "unknown": ("x", "decoy")}
        with contextlib.ExitStack() as stack:
            connections = {role: stack.enter_context(Signed(address, *login))
                           for role, login in logins.items()}
            for name in Request.__members__:
                with self.subTest(request=name, address=address):
                    given = fields | ({"topic": "Tx"} if expected.get(name) == {"admin"} else {})
                    responses = {
                        role: connection.invoke(
                            Request[name],
                            {} if expected.get(name) == USERS and name.startswith("RAFTMQ")
                            else given, BODY, expect=None)
                        for role, connection in connections.items()}
                    if name in expected:
                        self.assertEqual({role for role, response in responses.items()
                                          if not denied(response)}, expected[name])
                    else:
                        self.assertEqual({response.code for response in responses.values()}, {3})

    def test_every_broker_request_as_every_user(self):
        table = [prefix + name for prefix, file in (
            ("", "broker/core/channel/request_table.h"),
            ("RAFTMQ_", "common/remoting/extension_table.h"))
            for name in re.findall(r"SERVED\(([A-Z\d_]+),", (ROOT / file).read_text())]
        writer = self.connect("writer")
        sent = writer.send(send_fields("T", 0, {}), b"stored").fields
        fields = send_fields("T", 0, {}) | send_half(writer, "P") | {
            "topic": "T", "consumerGroup": "G", "group": "G", "groupName": "Gx", "srcGroup": "G",
            "destGroup": "Gx", "offset": str(message_position(sent["msgId"])), "delayLevel": "0",
            "queueId": "0", "target": "99", "on": "false"}
        self.cluster.wait_applied()
        for node in (self.leader, self.follower):
            self.try_every_code(self.cluster.address(node, GROUP), table, BROKER_RULES, fields)

    def test_every_nameserver_request_as_every_user(self):
        table = re.findall(r"\{REQUEST_(\w+),", (ROOT / "nameserver/process.c").read_text())
        self.try_every_code(self.cluster.namesrv, table, NAMESERVER_RULES, {"topic": "T"})
        with self.cluster.open(self.cluster.namesrv) as admin:
            entry = {"namespace": "n", "key": "k", "value": "v"}
            admin.invoke(Request.PUT_KV_CONFIG, entry)
            self.assertEqual(admin.invoke(Request.GET_KV_CONFIG, entry).fields["value"], "v")

    def test_a_header_cannot_name_another_topic_than_the_one_that_is_used(self):
        writer = self.connect("writer")
        message = writer.send(send_fields("T", 0, {}), b"stored").fields["msgId"]
        fields = send_fields("T", 0, {}) | send_half(writer, "P") | {
            "topic": "Other", "originTopic": "Other", "group": "G", "consumerGroup": "G",
            "offset": str(message_position(message)), "delayLevel": "0", "msgId": message,
            "clientId": "own"}
        self.cluster.wait_applied()
        for node in (self.leader, self.follower):
            user = self.connect("other_topic", node)
            user.invoke(Request.HEART_BEAT, {},
                        {"clientID": "own", "consumerDataSet": [{"groupName": "G"}]})
            for code in (Request.SEND_MESSAGE_V2, Request.VIEW_MESSAGE_BY_ID,
                         Request.CONSUMER_SEND_MSG_BACK, Request.END_TRANSACTION,
                         Request.CONSUME_MESSAGE_DIRECTLY):
                self.assertFalse(user.allowed(code, fields, b"x"), code.name)
            self.assertFalse(user.allowed(Request.SEND_MESSAGE_V2,
                                          send_fields("%RETRY%Other", 0, {}, "G"), b"x"))
            self.assertTrue(user.allowed(Request.SEND_MESSAGE_V2, send_fields("%RETRY%G", 0, {}),
                                         b"x"))
            user.invoke(Request.CONSUMER_SEND_MSG_BACK, fields | {"rmqUser": "2:0:0:"},
                        expect=Response.SERVICE_NOT_AVAILABLE)

    def test_checks_go_only_to_producers_that_may_publish(self):
        def join(user, node):
            connection = self.connect(user, node)
            connection.invoke(Request.HEART_BEAT, {},
                              {"clientID": user, "producerDataSet": [{"groupName": "Payers"}]})
            return connection

        others = [join("other_topic", node) for node in (self.leader, self.follower)]
        commit = send_half(self.connect("writer"), "Payers")
        self.assertIn("may publish to its topic", self.cluster.cli("txn", "list", "-ojson"))
        payer = join("writer", self.follower)
        self.assertEqual([payer.receive().code for _ in range(4)],
                         [Request.CHECK_TRANSACTION_STATE] * 4)
        payer.invoke(Request.END_TRANSACTION, commit)
        for other in others:
            other.invoke(Request.RAFTMQ_AUTHORIZE)
            self.assertEqual(other.unasked, [])

    def test_a_follower_takes_a_commit_right_after_its_half(self):
        writer = self.connect("writer", self.follower)
        for _ in range(10):
            self.assertEqual(writer.invoke(Request.END_TRANSACTION, send_half(writer, "P")).code, 0)

    def test_revocation_reaches_open_connections_and_waiting_polls(self):
        new_secret = Path(self.cluster.directory, "new.credentials")
        self.cluster.create_topic("Tr", 5)
        for user, revoke in (
                ("u1", ["user", "delete", "u1"]), ("u2", ["user", "update", "u2", "-sdisable"]),
                ("u3", ["user", "update", "u3", "--file", str(new_secret)]),
                ("u4", ["acl", "revoke", "u4", "topic:Tr"])):
            self.cluster.add_user(user, "Sub", "Topic:Tr", f"Group:{user}")
            queue = {"topic": "Tr", "queueId": user[1], "consumerGroup": user}
            end = self.connect(user).invoke(Request.GET_MAX_OFFSET, queue).fields["offset"]
            poll = queue | {
                "queueOffset": end, "maxMsgNums": "1", "sysFlag": "6", "commitOffset": "0",
                "suspendTimeoutMillis": "30000", "subscription": "*", "subVersion": "0",
                "invisibleTime": "60000", "pollTime": "30000", "initMode": "1",
                "bornTime": str(int(time.time() * 1000))}
            waiting = []
            for node, code in ((self.leader, Request.PULL_MESSAGE),
                               (self.follower, Request.PULL_MESSAGE),
                               (self.leader, Request.POP_MESSAGE)):
                connection = self.connect(user, node)
                connection.send_raw(encode(code, connection.sign(poll), opaque=1000))
                connection.invoke(Request.GET_MAX_OFFSET, queue)
                waiting.append(connection)
            self.cluster.cli(*revoke)
            self.connect("writer").send(send_fields("Tr", user[1], {}), b"after the revocation")
            for connection in waiting:
                self.assertTrue(denied(connection.receive()), revoke)
                self.assertFalse(connection.allowed(Request.GET_MAX_OFFSET, queue), revoke)
        self.assertEqual(new_secret.stat().st_mode & 0o777, 0o600)

    def test_only_super_users_see_passwords_and_change_super_users(self):
        self.cluster.add_user("operator", "Get,Update", "Cluster:TestCluster")
        for node in (self.leader, self.follower):
            operator = self.connect("operator", node)
            self.assertNotIn(b"secret-of", operator.invoke(Request.AUTH_LIST_USER).body)
            self.assertIn(b"secret-of-reader",
                          self.connect("admin", node).invoke(Request.AUTH_LIST_USER).body)
            for code in (Request.AUTH_UPDATE_USER, Request.RAFTMQ_PUT_USER):
                self.assertFalse(operator.allowed(code, {"username": "admin"}, {"password": "x"}))
                self.assertFalse(
                    operator.allowed(code, {"username": "operator"}, {"userType": "super"}))

    def test_source_addresses_bind_a_proxy_and_its_client(self):
        self.cluster.add_user("local")
        self.cluster.cli("acl", "grant", "local", "Pub", "Topic:Near", "--source", "127.0.0.0/8")
        self.cluster.cli("acl", "grant", "local", "Pub", "Topic:Far", "--source", "192.0.2.0/24")
        user = self.connect("local")
        self.assertEqual([
            user.allowed(Request.RAFTMQ_AUTHORIZE, {"action": "Pub", "topic": topic, **origin})
            for topic in ("Near", "Far") for origin in ({}, {"rmqOnBehalfOf": "192.0.2.1"})],
            [True, False, False, False])

    def test_a_grpc_signature_must_cover_a_timestamp(self):
        for text, valid in (("20261225T072121Z", True), ("readerGT0000", False)):
            signature = hmac.digest(b"secret-of-reader", text.encode(), "sha1").hex()
            self.assertEqual(self.connect(None).allowed(Request.RAFTMQ_AUTHORIZE, {
                "AccessKey": "reader", "rmqDateTime": text, "Signature": signature}), valid)

    def test_audit_lines_are_bounded_and_cannot_be_forged(self):
        position = send_half(self.connect("writer"), "P")["commitLogOffset"]
        admin = self.connect("admin", self.follower)
        admin.invoke(Request.RAFTMQ_TXN_SETTLE, {"position": position, "action": "rollback"})
        self.assertRegex(self.cluster.log(self.follower), (
            r'audit: change user="admin" from=127\.0\.0\.1:\d+ request=RAFTMQ_TXN_SETTLE '
            rf'code=7112 action="rollback" position="{position}"'))
        forger = self.connect("reader")
        forged = {"topic": 'x" from=1\nFORGED\x1b[2J\u009b'}
        began = time.monotonic()
        wait_for("a denial", lambda: not any(forger.allowed(Request.UPDATE_AND_CREATE_TOPIC, forged)
                                             for _ in range(100))
                 and "FORGED" in self.cluster.log(self.leader))
        log = self.cluster.log(self.leader)
        self.assertIn('''Topic:x' from=1?FORGED?[2J??" suppressed=''', log)
        self.assertLessEqual(log.count("FORGED"), 10 * (time.monotonic() - began + 2))

    def test_secrets_appear_in_no_output(self):
        admin = self.connect("admin")
        texts = [log.read_text() for log in Path(self.cluster.directory).glob("*.log")]
        texts += [admin.invoke(code).body.decode() for code in (
            Request.GET_BROKER_CONFIG, Request.GET_BROKER_RUNTIME_INFO, Request.RAFTMQ_STATUS)]
        texts += [self.cluster.cli(noun, "list", "-ojson") for noun in ("user", "acl")]
        self.assertNotIn("secret-of", "".join(texts))
        self.assertNotIn(self.cluster.key_file.read_text().strip(), "".join(texts))

    def test_the_cli_signs_and_keeps_control_characters_from_the_terminal(self):
        cli = self.cluster.cli
        self.assertIn("access denied", cli("cluster", "status", user=None, expect=5))
        self.assertIn("needs Pub on Topic:T",
                      cli("message", "send", "T", "x", user="reader", expect=1))
        cli("message", "send", "T", "x", user="writer")
        cli("topic", "create", "Bench")
        for kind in ("send", "txn", "latency", "pull"):
            self.assertNotIn("NO_PERMISSION", cli(
                "bench", kind, "--topic=Bench", "--seconds=1",
                *([] if kind == "pull" else ["--rate=50", "--warmup=0"])))
        cli("topic", "delete", "Bench")
        self.connect("reader").invoke(Request.HEART_BEAT, {},
                                      BODY | {"clientID": "\x1b[2Jclient\x9b"})
        self.assertIn("?[2Jclient", cli("group", "describe", "G"))
        self.assertIn(r"client\u009B", cli("group", "describe", "G", "-ojson"))


class SeveralGroups(unittest.TestCase):
    def test_a_partial_change_is_reported_and_a_new_group_starts_closed(self):
        # A cluster record would copy each partial change to the other broker group.
        settings = {"groups": "broker-a@1;broker-b@2", "metadataPortOffset": 0}
        with Cluster(2, 2, secured=True, settings=settings) as cluster:
            def wait_routed():
                wait_for("both groups", lambda: "broker-a,broker-b" in cluster.cli(
                    "user", "list", expect=None))

            wait_routed()
            cluster.stop(2)
            create = ("user", "create", "app", "--file", cluster.credentials("app"))
            self.assertIn("reached 1 of 2 broker groups", cluster.cli(*create, expect=4))
            cluster.cli("acl", "grant", "app", "Pub", "Topic:T", expect=4)
            cluster.stop(1)
            cluster.start(1)
            cluster.start(2)
            wait_routed()
            question = (Request.RAFTMQ_AUTHORIZE, {"action": "Pub", "topic": "T"})
            with Signed(cluster.address(2, "broker-b"), "app") as app:
                self.assertFalse(app.allowed(*question))
            cluster.cli(*create)
            cluster.cli("user", "create", "old", "-f", cluster.credentials("old"), "-bbroker-b")
            cluster.cli("acl", "list", expect=5)
            cluster.cli("user", "sync", "broker-a", "--prune")
            users = json.loads(cluster.cli("user", "list", "-ojson"))
            self.assertEqual([user["username"] for user in users], ["admin", "app"])
            with Signed(cluster.address(2, "broker-b"), "app") as app:
                self.assertTrue(app.allowed(*question))
