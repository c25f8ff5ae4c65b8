"""Every command names a broker group that it lacks, and every dry run foretells its action.

The commands come from the CLI's help, so a new one fails here until it has a case or a reason.
"""

import json
import shlex
import signal
import subprocess
import unittest

from tests.integration.remoting import message_position, send_fields
from tests.testkit.cli.command_table import commands, with_dry_run
from tests.testkit.clients.operations import call, end, send_half
from tests.testkit.cluster import FEATURE_LEVEL, Cluster, wait_for
from tests.testkit.clusters.secured import Signed
from tests.testkit.codes import Request, Response

USAGE, NOT_FOUND, UNREACHABLE, DEGRADED = 2, 3, 4, 5
MIGRATION = "It needs a source; test_migrate_sources and test_standby_commands run it."
ARCHIVE = "It reads the archive; test_backup_operations runs it."
BY_RECORD = "The record plans it, for a dry run too, and names what it waits for (test_scaling)."

# With broker-b down: the arguments, and the exit status if it is not 4.
WITH_A_GROUP_DOWN = {
    "doctor": ("", DEGRADED), "cluster status": ("", DEGRADED), "backup status": ("", DEGRADED),
    "leader show": ("", 0), "node list": ("", 0), "broker-group list": ("", None),
    "group create": ("Late", 0), "group delete": ("Idle", 0),  # The record takes these.
    "leader transfer": "broker-b", "node add": "1", "node promote": "1", "node remove": "9",
    "node replace": "9 1", "node drain": "1 --undo",
    "topic create": "Orders -q 2", "topic list": "", "topic describe": "Orders",
    "topic expand": "OnlyA --move-keys", "topic resize": "Orders -q 2 --move-keys",
    "topic withdraw": "Orders -b broker-b", "topic remains": "Orders", "topic lite": "Orders",
    "topic idempotent": "Orders -w 1m --move-keys",
    "topic usage": "", "topic purge": "Spare --all", "topic delete": "Spare",
    "group list": "", "group describe": "Billing", "topic rates": "Orders", "producer list": "",
    "message resend": "Orders broker-b:0:0 Billing",
    "offset reset": "-g Billing -T Orders --earliest",
    "txn list": "", "txn resolve": "rollback --yes", "txn forget": "broker-z",
    "cluster accept-revert": "",
    **dict.fromkeys(("txn show", "txn commit", "txn rollback", "txn recheck", "txn resend",
                     "txn dismiss"), "broker-b:1"),
    "txn send": "OnlyB text", "message send": "OnlyB text", "message recall": "OnlyB handle",
    "message get": f"{'0' * 32} -b broker-b", "message query": "Orders order-1",
    "message pop": "Quiet Poppers --wait-ms 1", "message ack": "OnlyB Poppers handle",
    "message trace": "Orders order-1", "message tail": "Orders", "message delayed": "Orders",
    "dlq list": "", "dlq show": "Billing", "dlq replay": "Billing --all",
    "dlq purge": "Billing --yes",
    "config list": "", "config get": "fileReservedTime", "config set": "fileReservedTime=100",
    "config unset": "fileReservedTime",
    "user create": "late --file {directory}/late", "user update": "late --status disable",
    "user delete": "late", "user list": "", "user sync": "broker-a",
    "acl grant": "app Sub Topic:Spare", "acl deny": "app Pub Topic:Spare",
    "acl revoke": "app Topic:Spare", "acl list": "",
    "quota list": "", "quota get": "--user app", "quota set": "--user app messagesIn=1000",
    "quota delete": "--user app", "migrate status": ("", DEGRADED),
}
NO_GROUP_TO_MISS = {
    **dict.fromkeys(("cluster rebalance", "node init", "node decommission", "broker-group add",
                     "broker-group retire", "broker-group move", "operation list",
                     "operation wait", "operation cancel"), BY_RECORD),
    **dict.fromkeys(("broker-group unsafe-recover", "broker-group accept-loss",
                     "group unsafe-recover", "group accept-loss", "node ready"),
                    "It is for a group without a leader, or takes addresses."),
    **{f"migrate {verb}": MIGRATION for verb in (
        "plan", "start", "set", "cutover", "abort", "promote", "finish", "metadata", "writes",
        "remains", "unfence")},
    **dict.fromkeys(("backup delete", "backup rekey", "restore topic"), ARCHIVE),
    **{f"bench {verb}": "It measures the route, as a client would." for verb in (
        "send", "txn", "latency", "pull", "pop")},
    "cluster restart": "It waits for a healthy cluster.",
    "support-bundle": "It records each command's exit status and errors.",
    "version": "It lists nodes.", "profile set": "It only saves the options.",
}

# In this order. {half} is a new half message each time.
REHEARSED = [
    ("topic create", "Fresh -q 2 --retention 30d"), ("topic create", "Fresh --retention 90d"),
    ("topic create", "Fresh -A +reserve.time=banana"), ("topic create", "TBW102"),
    ("topic create", "Grows -b broker-a"), ("topic expand", "Grows --move-keys"),
    ("topic resize", "Grows -q 3 --move-keys"), ("topic delete", "Grows -b broker-b"),
    ("topic delete", "Grows -b broker-b"), ("topic withdraw", "Grows -b broker-a"),
    ("topic withdraw", "Fresh -b broker-b --grace 0 --move-keys --yes"),
    ("topic idempotent", "Grows -w 1m"), ("topic idempotent", "Grows --off"),
    ("group create", "Readers -r 3"), ("group create", "Readers -A +no.such=1"),
    ("offset reset", "-g Readers -T Doomed --latest"),
    ("message resend", "Doomed broker-a:0:0 Readers"),
    ("message resend", "Doomed broker-a:0:0 Nobody"),
    ("offset reset", "-g Readers -T Doomed -b broker-a -q 0 --offset 1"),
    ("offset reset", "-g Readers -T Doomed -b broker-a -q 0 --offset 99"),
    ("offset reset", "-g Nobody -T Doomed --latest"),
    ("offset reset", "-g Readers -T %LMQ%door --earliest"), ("topic delete", "%LMQ%door"),
    ("topic delete", "%LMQ%door"), ("group delete", "Readers"), ("group delete", "Readers"),
    ("txn commit", "{half}"), ("txn rollback", "{half}"), ("txn recheck", "{half}"),
    ("txn rollback", "{committed}"), ("txn recheck", "{committed}"), ("txn commit", "broker-a:7"),
    ("txn resend", "{committed}"), ("txn dismiss", "{committed}"),
    ("txn resolve", "rollback --state pending --topic Ledger --yes"),
    ("txn forget", "broker-z"), ("message recall", "Doomed {handle}"),
    ("message recall", "Ledger {handle}"), ("dlq purge", "Failing --yes"),
    ("topic purge", "Doomed --all"), ("topic delete", "Doomed"), ("topic delete", "Doomed"),
    ("config set", "fileReservedTime=96"), ("config set", "fileReservedTime=banana"),
    ("config unset", "fileReservedTime"), ("quota set", "--user other messagesIn=500"),
    ("quota set", "--user other messagesIn=banana"), ("quota delete", "--user other"),
    ("acl grant", "other Pub Topic:Ledger"), ("acl deny", "other Sub Topic:Ledger"),
    ("acl grant", "nobody Pub Topic:Ledger"),
    ("acl revoke", "other Topic:Ledger"), ("user sync", "broker-a"), ("user delete", "other"),
    ("node remove", "9"), ("node remove", "3 -b broker-b"), ("cluster accept-revert", ""),
]
NOT_REHEARSED_HERE = {
    **NO_GROUP_TO_MISS,
    "node replace": "It needs a further node; test_members runs it.",
}
# Their dry runs show the thing that they would change, and their actions only the outcome.
SHOWS_ITS_SUBJECT = ("txn", "user delete", "acl", "quota", "config", "node", "message recall")


def plan_of(value):
    """Without what tells a dry run from its action."""
    if isinstance(value, list):
        return [plan_of(item) for item in value]
    if isinstance(value, dict):
        return {key: plan_of(item) for key, item in value.items()
                if key not in ("dryRun", "age", "ageMs", "next", "nextCheckInMs", "why")}
    return value.removeprefix("would be ") if isinstance(value, str) else value


class WholeTruth(unittest.TestCase):
    """The tests run in the order of their names, and the last ones stop nodes."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cluster = cls.enterClassContext(Cluster(
            groups=2, secured=True,
            settings={"groups": "broker-a@1,2;broker-b@3", "leaderBalanceDelayMs": 0,
                      "recallMessageEnable": "true"}))
        cls.wait_for_record()
        for topic in "Orders", "Spare", "Doomed", "Ledger", "Quiet":
            cluster.create_topic(topic, 1)
        for user in "app", "other":
            cluster.cli("user", "create", user, "--file", cluster.credentials(user))
            cluster.cli("acl", "grant", user, "Get,Sub", "Topic:Orders", "Topic:Ledger",
                        "Group:Billing")

    @classmethod
    def wait_for_record(cls):
        def current():
            said = cls.cluster.cli("cluster", "status", "-ojson", expect=None)
            groups = json.JSONDecoder().raw_decode(said)[0] if said[0] == "[" else []
            return [(group.get("record", {}).get("sync"), group.get("featureLevel"))
                    for group in groups] == [("current", FEATURE_LEVEL)] * 2
        wait_for("a current record", current)

    def run_cli(self, line, user="admin"):
        cluster = self.cluster
        done = subprocess.run(
            [cluster.cli_program, *shlex.split(line), "-n", cluster.namesrv, "-o", "json",
             "--credentials", cluster.credentials(user)],
            stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60, check=False)
        done.json = json.JSONDecoder().raw_decode(done.stdout)[0] if done.stdout else None
        return done

    def send(self, group, topic, count=1, **properties):
        with self.cluster.connect(group) as broker:
            return [broker.send(send_fields(topic, 0, properties), b"text").fields
                    for _ in range(count)]

    def half(self, commit=False):
        self.halves = getattr(self, "halves", 0) + 1
        with self.cluster.connect("broker-a") as broker:
            half = send_half(broker, "Ledger", f"{self.id()}-{self.halves}")
            if commit:
                end(broker, half)
        return f"broker-a:{half['commitLogOffset']}"

    def state(self):
        """All that the rehearsed commands can change."""
        lines = ("topic list", "group list", "txn list", "user list", "acl list", "quota list",
                 "config list", "dlq list", "topic remains")
        return [plan_of([{key: value for key, value in row.items()
                          if key not in ("rate", "consumeRate", "lagMs")
                          and (line, key) != ("group list", "state")}
                         for row in self.run_cli(line).json]) for line in lines]

    def test_1_every_command_has_a_case_or_a_reason(self):
        self.assertEqual(set(commands()), set(WITH_A_GROUP_DOWN) | set(NO_GROUP_TO_MISS))
        self.assertEqual(with_dry_run() - set(NOT_REHEARSED_HERE),
                         {name for name, _ in REHEARSED})

    def test_2_a_deletion_counts_every_kind_of_state(self):
        self.cluster.create_topic("Busy", 1)
        self.send("broker-a", "Busy", 137, TIMER_DELAY_SEC="3600")
        self.send("broker-b", "Busy", 3)
        with self.cluster.connect("broker-b") as broker:
            send_half(broker, "Busy", "undecided")
            call(broker, Request.UPDATE_CONSUMER_OFFSET, consumerGroup="Billing", topic="Busy",
                 queueId=0,
                 commitOffset=1)
        self.cluster.cli("user", "create", "janitor", "--file", self.cluster.credentials("janitor"))
        self.cluster.cli("acl", "grant", "janitor", "Delete", "Topic:Busy")
        plan = self.run_cli("topic delete Busy --dry-run", user="janitor").json
        self.assertEqual([(row["messages"], row["unread"], row["delayed"], row["halfMessages"])
                          for row in plan], [(0, 0, 137, 0), (3, 2, 0, 1)])
        self.assertEqual(plan_of(plan), self.run_cli("topic delete Busy").json)

    def test_3_a_dry_run_foretells_its_action(self):
        self.send("broker-a", "Doomed", 4, INNER_MULTI_DISPATCH="%LMQ%door")
        failed = self.send("broker-b", "Doomed", 2)[0]
        with self.cluster.connect("broker-b") as broker:
            call(broker, Request.CONSUMER_SEND_MSG_BACK, group="Failing", delayLevel=-1,
                 originTopic="Doomed",
                 offset=message_position(failed["msgId"]), maxReconsumeTimes=0)
        timer = self.send("broker-a", "Doomed", TIMER_DELAY_SEC="3600")[0]
        names = {"committed": self.half(commit=True), "handle": timer["recallHandle"]}
        lines = [(name, f"{name} {text}".format(**names, half="{half}" in text and self.half()))
                 for name, text in REHEARSED]
        self.half()
        before = self.state()
        allowed = [line for _, line in lines
                   if self.run_cli(f"{line} --dry-run", user="app").returncode == 0]
        self.assertEqual(allowed, [], "a dry run needs the rights of its action")
        for _, line in lines:
            self.run_cli(f"{line} --dry-run")
        self.assertEqual(self.state(), before)
        for name, line in lines:
            with self.subTest(line):
                dry, real = self.run_cli(f"{line} --dry-run"), self.run_cli(line)
                self.assertEqual(dry.returncode, real.returncode, dry.stderr + real.stderr)
                if real.returncode != 0:
                    self.assertEqual(dry.stderr.split()[-3:], real.stderr.split()[-3:])
                elif not name.startswith(SHOWS_ITS_SUBJECT) or name == "txn resolve":
                    self.assertEqual(plan_of(dry.json), plan_of(real.json))

    def test_4_a_follower_passes_a_rehearsal_on_as_one(self):
        follower = 3 - self.cluster.wait_leader("broker-a")
        with self.cluster.connect("broker-a", follower) as broker:
            plan = broker.invoke(Request.RAFTMQ_REHEARSE, {"rmqRehearse": "215", "topic": "Orders"})
            self.assertIn("delayed", json.loads(plan.body))
            broker.invoke(Request.RAFTMQ_REHEARSE, {"rmqRehearse": "10", "topic": "Orders"},
                          expect=Response.REQUEST_CODE_NOT_SUPPORTED)
            broker.invoke(Request.GET_TOPIC_STATS_INFO, {"topic": "Orders"})

    def test_5_a_repeated_option_does_not_replace_the_first(self):
        for line in ("topic delete Orders -b broker-a -b broker-b",
                     "quota set --user app --user other messagesIn=5"):
            done = self.run_cli(line)
            self.assertEqual(done.returncode, USAGE)
            self.assertIn("takes one value", done.stderr)
        self.assertIn("the last one counts", self.run_cli("txn list -m 5 -m 6").stderr)

    def test_5_a_dry_run_of_a_resend_needs_the_right_to_send(self):
        self.cluster.cli("group", "create", "Watched")
        self.send("broker-a", "Ledger")
        self.cluster.cli("acl", "grant", "app", "Sub", "Group:TOOLS_CONSUMER")
        self.cluster.cli("acl", "grant", "app", "Get", "Group:Watched")
        for flag in "--dry-run", "":
            done = self.run_cli(f"message resend Ledger broker-a:0:0 Watched {flag}", user="app")
            self.assertIn("needs Sub on Group:Watched", done.stderr)

    def test_5_a_dry_run_of_a_resend_fails_where_the_send_would(self):
        self.cluster.cli("group", "create", "Again")
        self.send("broker-a", "Ledger")
        line = "message resend Ledger broker-a:0:0 Again"
        self.assertEqual(self.run_cli(f"{line} --dry-run").returncode, 0)
        with self.cluster.connect("broker-a") as broker:
            broker.invoke(Request.GET_TOPIC_CONFIG, {"topic": "%RETRY%Again"},
                          expect=Response.TOPIC_NOT_EXIST)
        self.cluster.cli("config", "set", "brokerPermission=4", "-b", "broker-a")
        self.addCleanup(self.cluster.cli, "config", "unset", "brokerPermission", "-b", "broker-a")
        for flag in "--dry-run", "":
            done = self.run_cli(f"{line} {flag}")
            self.assertEqual(done.returncode, 1, flag)
            self.assertIn("brokerPermission=4", done.stderr)

    def test_5_hiding_an_lmq_needs_the_right_to_delete_it(self):
        cluster = self.cluster
        self.send("broker-a", "Spare", INNER_MULTI_DISPATCH="%LMQ%hall")
        cluster.cli("user", "create", "maker", "--file", cluster.credentials("maker"))
        cluster.cli("acl", "grant", "maker", "Create,Pub", "Topic:%LMQ%*")
        for flag in "--dry-run", "":
            done = self.run_cli(f"topic create %LMQ%hall -b broker-a {flag}", user="maker")
            self.assertIn("needs Delete on Topic:%LMQ%hall", done.stderr)
        address = cluster.address(cluster.wait_leader("broker-a"), "broker-a")
        with Signed(address, "maker") as broker:
            self.assertFalse(broker.allowed(Request.UPDATE_AND_CREATE_TOPIC_LIST, body={
                "topicConfigList": [{"topicName": name, "readQueueNums": 1, "writeQueueNums": 1,
                                     "perm": 6} for name in ("%LMQ%free", "%LMQ%hall")]}))
            broker.invoke(Request.SEND_MESSAGE_V2, send_fields("%LMQ%hall", 0, {}), b"x",
                          expect=Response.TOPIC_NOT_EXIST)
            broker.invoke(Request.SEND_MESSAGE_V2, send_fields("%LMQ%sent", 0, {}), b"x")
        for name, user in ("%LMQ%free", "maker"), ("%LMQ%hall", "admin"):
            cluster.cli("topic", "create", name, "-b", "broker-a", user=user)

    def test_5_a_dry_run_of_a_commit_names_a_silent_group(self):
        half, node = self.half(), self.cluster.processes["node-3"]
        node.send_signal(signal.SIGSTOP)
        try:
            # The frozen node may lead the metadata, which names the topic's groups.
            wait_for("the groups' names", lambda: "waiting for broker group" in self.run_cli(
                f"txn commit {half} --dry-run").stdout)
            dry, real = (self.run_cli(f"txn commit {half} {flag}") for flag in ("--dry-run", ""))
            forced = self.run_cli(f"txn commit {self.half()} --force --dry-run")
        finally:
            node.send_signal(signal.SIGCONT)
        self.assertEqual((dry.returncode, real.json["claiming"]), (real.returncode, True))
        self.assertIn("waiting for broker group broker-b", dry.json["result"])
        self.assertEqual(forced.json["result"], "would be committed")
        self.wait_for_record()

    def test_6_every_command_names_a_group_that_is_down(self):
        cluster = self.cluster
        for line in ("topic create OnlyA -b broker-a", "topic create OnlyB -b broker-b",
                     "group create Billing", "group create Idle", "group create OnB -b broker-b",
                     "group create Tuned -r 3 -A +priority.factor=90 -b broker-b",
                     "group create Split -r 5", "group create Split -r 3 -b broker-b"):
            cluster.cli(*line.split())
        for group, count in ("broker-a", 2), ("broker-b", 7):
            self.send(group, "Orders", count, KEYS="order-1")
        cluster.cli(*shlex.split("offset reset -g Billing -T Orders --earliest"))
        with cluster.connect("broker-a") as broker:
            wait_for("the record", lambda: json.loads(
                broker.invoke(Request.RAFTMQ_CLUSTER_STATUS,
                              {"topic": "OnlyB"}).body)["possibleHolders"] == ["broker-b"])
        handle = self.send("broker-a", "Orders", TIMER_DELAY_SEC="3600")[0]["recallHandle"]
        cluster.kill(3)
        wait_for("a route without it", lambda: not cluster.routed_leader("broker-b"))
        wait_for("a metadata leader", lambda: self.run_cli("topic describe OnlyA").returncode == 0)

        partial = self.run_cli("group describe Billing", user="app")
        self.assertEqual((partial.returncode, partial.json["lag"], partial.json["missing"]),
                         (UNREACHABLE, 2, ["broker-b"]))
        self.assertEqual(self.run_cli("topic describe OnlyB").returncode, UNREACHABLE)
        self.assertEqual(self.run_cli("topic describe Nowhere").returncode, NOT_FOUND)
        self.assertEqual(self.run_cli("txn list -b broker-a").returncode, 0)
        for line in "group delete OnB", f"message recall Orders {handle} -t 500":
            for flag in "--dry-run", "":
                done = self.run_cli(f"{line} {flag}")
                self.assertEqual(done.returncode, UNREACHABLE, done)
        for name, case in WITH_A_GROUP_DOWN.items():
            arguments, status = case if isinstance(case, tuple) else (case, UNREACHABLE)
            action = f"{name} {arguments.format(directory=cluster.directory)}"
            for line in [f"{action} --dry-run"] * (name in with_dry_run()) + [action]:
                with self.subTest(line):
                    done = self.run_cli(line)
                    self.assertIn("broker-b", done.stderr + (
                        done.stdout if status != UNREACHABLE else ""))
                    self.assertIn(done.returncode, (0, DEGRADED) if status is None else (status,),
                                  done.stderr)

    def test_7_a_change_keeps_the_settings_in_a_group_that_is_down(self):
        cluster = self.cluster
        for line, status in (("Tuned -O", 0), ("Tuned -A +priority.factor=80", 0),
                             ("Split -O", UNREACHABLE)):
            for flag in "--dry-run", "":
                done = self.run_cli(f"group create {line} {flag}")
                self.assertEqual(done.returncode, status, done)
        cluster.start(3)

        def settings(group, name):
            with cluster.connect(group) as broker:
                table = json.loads(broker.invoke(Request.GET_ALL_SUBSCRIPTIONGROUP_CONFIG).body)
            found = table["subscriptionGroupTable"][name]
            return found["consumeMessageOrderly"], found["retryMaxTimes"], found.get("attributes")
        wait_for("the change", lambda: settings("broker-b", "Tuned")[0])
        for group in cluster.group_names:
            self.assertEqual(settings(group, "Tuned"), (True, 3, {"priority.factor": "80"}))
        self.assertEqual(settings("broker-b", "Split")[:2], (False, 3))

    def test_8_a_replica_without_a_leader_does_not_speak_for_its_group(self):
        cluster = self.cluster
        cluster.kill(cluster.wait_leader("broker-a"))
        for line in ("config list", "config get fileReservedTime", "dlq list",
                     "group delete Nope --dry-run", "group delete Nope -k",
                     "message resend OnlyA broker-a:0:0 Billing"):
            with self.subTest(line):
                done = self.run_cli(f"{line} -t 300")
                self.assertEqual(done.returncode, UNREACHABLE, done)
                self.assertIn("broker-a", done.stderr)
