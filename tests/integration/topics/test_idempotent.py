"""Idempotent topics on the default cluster, judged by what consumers can read."""

import contextlib
import signal

import pytest

from tests.integration.remoting import send_fields
from tests.testkit.clients.producing import GROUPS, HOUR, A, B, C, Producing, now
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.secured import Signed
from tests.testkit.clusters.written import WrittenCluster
from tests.testkit.codes import Request, Response

pytestmark = pytest.mark.quick

KEY, STORED = "RAFTMQ_IDEMPOTENCY_KEY", "RAFTMQ_STORED_KEY"
KEYS = [f"order-{number}" for number in range(10, 22)]


class Idempotent(Producing):
    user = "app"

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(
            WrittenCluster(overrides={"recallMessageEnable": "true"}))
        cls.cluster.wait_well()
        for user in "app", "limited":
            cls.cluster.add_user(user, "Pub,Sub,Get", "Topic:test*", "Topic:%LMQ%*", "Group:*")
        cls.cluster.wait_well()

    def connect(self, group):
        """Node 1 leads some groups, and follows in the others."""
        port = wait_for("a route", lambda: self.cluster.routed(group)).split(":")[1]
        return Signed(f"{self.cluster.host(1)}:{port}", self.user)

    def command(self, verb, *options, expect=0):
        return self.cluster.cli("topic", verb, self.topic, *options, expect=expect)

    def create(self, *options, homes=()):
        self.command("create", "-q1", *options)
        self.command("idempotent", "--window", "10m", "--move-keys", *homes)

    def keyed(self, group, key, body=b"x", **more):
        return self.send(group, body, **{KEY: key}, **more)

    def insist(self, group, key):
        """Repeats after any failure, as the application may."""
        def sent():
            with contextlib.suppress(OSError), self.connect(group) as connection:
                frame = connection.invoke(Request.SEND_MESSAGE_V2,
                                          send_fields(self.topic, 0, {KEY: key}),
                                          group.encode(), expect=None)
                return frame.code == 0 and frame.fields
            return None

        return wait_for(f"a send of {key} to {group}", sent, 60)

    def send_everywhere(self, keys):
        for key in keys:
            sent = {group: self.insist(group, key) for group in GROUPS}
            self.assertEqual(len({(fields.get("raftmqHome", group), fields["queueOffset"])
                                  for group, fields in sent.items()}), 1)

    def assert_stored(self, keys, groups=GROUPS):
        """An unkeyed message shows when a follower has all earlier ones."""
        for group in groups:
            end = int(self.send(group, b"end")["queueOffset"])
            wait_for("the end", lambda group=group, end=end: len(self.read(group)) > end)
        self.assertCountEqual([message.properties[STORED] for group in groups
                               for message in self.read(group) if message.body != b"end"], keys)

    def test_through_a_failover(self):
        self.create()
        self.send_everywhere(KEYS[:6])
        self.cluster.kill(2)
        self.addCleanup(self.cluster.wait_well)
        self.addCleanup(self.cluster.start, 2)
        self.send_everywhere(KEYS)
        self.assert_stored(KEYS)
        self.assertTrue(all(len(self.read(group)) > 1 for group in GROUPS))

    @pytest.mark.long
    def test_with_a_frozen_node(self):
        self.create()
        self.send_everywhere(KEYS[:6])
        node = self.cluster.processes["node-3"]
        node.send_signal(signal.SIGSTOP)
        try:
            self.send_everywhere(KEYS)
        finally:
            node.send_signal(signal.SIGCONT)
        self.cluster.wait_well()
        self.assert_stored(KEYS)

    def test_homes_stay_while_they_have_keys(self):
        self.create("-b", A)
        self.keyed(A, KEYS[0])
        self.assertIn("homes stay", self.command("expand", "--move-keys"))
        self.send_everywhere(KEYS)
        for command in (("withdraw", "-b", A, "--move-keys"), ("delete", "-b", A),
                        ("idempotent", "-w", "1m", "--homes", f"{A},{B}"),
                        ("create", "-A", f"+idempotent.groups={B}")):
            self.assertIn("--off", self.command(*command, expect=1))
        wait_for("the blocker", lambda: "home of idempotency keys" in self.cluster.cli(
            "broker-group", "retire", A, "--dry-run", expect=None))
        self.assertIn("expires in", self.command("idempotent", "--off", expect=1))
        self.keyed(B, "new", expect=Response.NO_PERMISSION)
        self.command("idempotent", "--window", "1h")
        self.send_everywhere(KEYS)
        self.assert_stored(KEYS)
        self.command("delete")
        self.create()
        self.cluster.wait_well()
        self.send_everywhere(KEYS)
        self.assert_stored(KEYS)

    @pytest.mark.long
    def test_homes_change_after_the_window(self):
        self.command("create", "-q1")
        self.assertIn("--move-keys", self.command("idempotent", "-w", "1s", expect=1))
        self.command("idempotent", "-w", "1s", "--move-keys", "--homes", C)
        self.assertEqual(self.keyed(A, "k", bytes(4 << 20))["raftmqHome"], C)
        wait_for("the release", lambda: "updated" in self.command("idempotent", "-O", expect=None))
        self.command("idempotent", "-w", "1s", "--move-keys", "--homes", B)
        self.assertEqual(self.keyed(A, "k")["raftmqHome"], B)

    def test_batches_and_lmqs_need_one_group(self):
        self.create("-b", A)
        for keys in "aba", "bc":
            self.send_batch(*((b"x", {KEY: key}) for key in keys), (b"end", {}))
            self.keyed(A, "d", INNER_MULTI_DISPATCH="%LMQ%once")
        self.assert_stored("abcd", [A])
        self.topic += "_not"
        self.create()
        self.send_batch((b"x", {KEY: "a"}), expect=Response.MESSAGE_ILLEGAL)
        self.keyed(A, "d", INNER_MULTI_DISPATCH="%LMQ%once", expect=Response.MESSAGE_ILLEGAL)

    def test_a_recall_frees_the_key(self):
        self.create(homes=("--homes", C))
        sent = [self.keyed(group, "k", **HOUR) for group in GROUPS]
        self.assertEqual([self.waiting(group) for group in GROUPS], [0, 0, 1])
        self.recall(C, sent[1])
        for group in GROUPS:
            self.keyed(group, "k", b"again", TIMER_DELAY_MS="100")
        self.assertEqual(self.fired(TIMER_DELAY_MS="100"), [b"again"])

    def test_a_repeat_through_a_follower_gets_a_handle_that_recalls(self):
        for home in GROUPS:
            self.topic = f"{self._testMethodName}_{home}"
            self.create(homes=("--homes", home))
            for key in map(str, range(10)):
                _, repeat = (self.keyed(home, key, UNIQ_KEY=f"{key:0>32}", **HOUR) for _ in "ab")
                self.recall(home, repeat)

    def test_a_received_message_is_no_repeat(self):
        self.create(homes=("--homes", A))
        self.keyed(B, "k")
        message, = wait_for("the message", lambda: self.read(A))
        self.send(A, b"passed on", **message.properties)
        self.keyed(A, "next", **message.properties)
        self.assert_stored(["k", "k", "next"])
        self.cluster.cli("group", "create", "Failing")
        self.ask(A, Request.CONSUMER_SEND_MSG_BACK,
                 {"group": "Failing", "offset": str(message.position),
                  "delayLevel": "-1"})
        wait_for("the route", lambda: self.cluster.ask_nameserver(
            Request.GET_ROUTEINFO_BY_TOPIC, topic="%DLQ%Failing"))
        self.cluster.cli("dlq", "replay", "Failing", "--all")
        self.topic = "%RETRY%Failing"
        self.assertEqual(wait_for("the replay", lambda: self.bodies(A)), [b"x"])

    def test_rights_and_quotas_hold(self):
        self.create(homes=("--homes", C))
        self.ask(C, Request.RAFTMQ_SEND_HOME, send_fields(self.topic, 0, {KEY: "k"}), b"x",
                 Response.NO_PERMISSION)
        self.cluster.cli("quota", "set", "--user", "limited", "delays=1")
        self.user = "limited"
        with self.connect(A) as connection:
            wait_for("the quota", lambda: f"user limited on {C}" in str(connection.invoke(
                Request.SEND_MESSAGE_V2, send_fields(self.topic, 0, {KEY: str(now()), **HOUR}),
                b"x", expect=None).remark))
        self.topic = "Foreign"
        self.create(homes=("--homes", C))
        self.keyed(A, "k", expect=Response.NO_PERMISSION)

    def test_a_plain_window_warns(self):
        window = "-A", "+unique.key.window=600"
        for options, warns in ((("-b", A, *window), False), (("-b", B), True), (("-q2",), True),
                               (("-b", A, *window), True), (("-A", "-unique.key.window"), False)):
            self.assertEqual("stored twice" in self.command("create", *options), warns, options)
        self.topic += "_new"
        self.assertIn("stored twice", self.command("create", *window))
