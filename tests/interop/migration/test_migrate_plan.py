"""`raftmq migrate plan` against real Apache brokers. test_migrate_drain.py has a short form."""

import json
import subprocess
import time
import unittest
from pathlib import Path

import pytest

from tests.integration.remoting import send_fields
from tests.testkit.apache.apache_sources import (
    CLUSTER,
    DLedgerGroup,
    Masters,
    OldMaster,
    jars,
    require,
)
from tests.testkit.clients.operations import send_half
from tests.testkit.cluster import BINARIES, Cluster, wait_for
from tests.testkit.clusters.secured import secret_of
from tests.testkit.codes import Request

BLOCKERS, WARNINGS = 1, 5
QUIET = {"transactionCheckInterval": 3600000, "messageDelayLevel": "1s 1h"}
# Apache's broker reads the tables of consumer and delay offsets with these classes.
DECODE = """
import java.nio.file.*;
import org.apache.rocketmq.broker.schedule.DelayOffsetSerializeWrapper;
import org.apache.rocketmq.remoting.protocol.body.ConsumerOffsetSerializeWrapper;
public class Decode {
    public static void main(String[] files) throws Exception {
        System.out.println(ConsumerOffsetSerializeWrapper.decode(Files.readAllBytes(
            Path.of(files[0])), ConsumerOffsetSerializeWrapper.class).getOffsetTable()
            .get("Orders@G").get(1) + " " + DelayOffsetSerializeWrapper.decode(Files.readAllBytes(
            Path.of(files[1])), DelayOffsetSerializeWrapper.class).getOffsetTable().get(18));
    }
}
"""


def run(source, *arguments, user=None):
    signed = ["--source-credentials", source.credentials(user)] if source.user else []
    tls = ["--source-tls-trust", source.certificate] if source.tls else []
    return subprocess.run(
        [Path(BINARIES, "raftmq"), "migrate", *arguments, "--source", source.namesrv, *signed, *tls,
         "--timeout", "30000"],
        stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300, check=False)


def plan(source, *arguments, user=None):
    target = [] if "-n" in arguments else ["--no-target"]
    done = run(source, "plan", "-o", "json", *target, *arguments, user=user)
    assert done.stdout, done.stderr
    return json.loads(done.stdout)


def found(report, severity):
    return {(finding["check"], finding["subject"])
            for finding in report["findings"] if finding["severity"] == severity}


def fill(source, name):
    """Ten messages, two half messages and three delays, and a group that has read four."""
    source.create_topic("Orders", queues=2)
    source.create_group("G")
    with source.connect(name) as connection:
        for _ in range(10):
            connection.send(send_fields("Orders", 0, {}), b"x" * 1000)
        for key in ("A1", "B2"):
            send_half(connection, "Orders", key)
        for _ in range(3):
            connection.send(send_fields("Orders", 1, {"DELAY": "2"}), b"later")
        connection.invoke(Request.UPDATE_CONSUMER_OFFSET,
                          {"consumerGroup": "G", "topic": "Orders", "queueId": "0",
                           "commitOffset": "4"})
        wait_for("the queues", lambda: [
            connection.invoke(Request.GET_MAX_OFFSET,
                              {"topic": topic, "queueId": queue}).fields["offset"]
            for topic, queue in (("Orders", "0"), ("SCHEDULE_TOPIC_XXXX", "1"))] == ["10", "3"])


class Case(unittest.TestCase):
    def check_filled(self, source, **expected):
        """The plan counts what fill() has left, and leaves the source as it is."""
        before = source.tables()
        report = plan(source)
        self.assertEqual(source.tables(), before)
        expected = {"messages": 10, "halves": 2, "delays": 3, **expected}
        broker = report["brokers"][0]
        self.assertEqual({key: broker[key] for key in expected}, expected)
        self.assertIn(broker["bytes"], range(10000, 14000))
        self.assertGreater(broker["readRate"], 0)
        self.assertEqual([group["lag"] for group in report["groups"] if group["name"] == "G"], [6])
        return report


@pytest.mark.long
class SecuredMasters(Case):
    @classmethod
    def setUpClass(cls):
        require("5.5.0")
        cls.source = source = cls.enterClassContext(Masters(tls=True, settings=QUIET))
        cls.cluster = cls.enterClassContext(Cluster(
            groups=["broker-a", "other"], secured=True, settings={"electionTimeoutMs": 1500}))
        cls.target = ["-n", cls.cluster.namesrv, "--credentials", cls.cluster.credentials("admin")]
        fill(source, "broker-a")
        source.create_topic("Compacted", attributes="+cleanup.policy=COMPACTION")
        source.create_topic("Reserved", attributes="+reserve.time=9")
        source.create_topic("Wide", queues=1025, names=["broker-b"])
        source.create_topic("Fifo", attributes="+message.type=FIFO")
        source.create_group("Patient", groupRetryPolicy={
            "type": "CUSTOMIZED", "customizedRetryPolicy": {"next": [4 * 86400000]}})
        source.add_user("nearby", "Pub", "Topic:Orders", source_ips=["10.0.0.0/8"])
        source.add_user("six", "Pub", "Topic:Orders", source_ips=["2001:db8::1"])
        source.add_user("spaced", "Pub", "Namespace:shop")
        with source.connect("broker-a") as connection:
            connection.send(send_fields("Orders", 0, {"TIMER_DELAY_SEC": "3600"}), b"timer")
            wait_for("the timer",
                     lambda: b'"Orders"' in connection.invoke(Request.GET_TIMER_METRICS).body)
        cls.cluster.wait_ready()

    def test_it_counts_and_changes_nothing(self):
        report = self.check_filled(self.source, version="5.5.0", kind="master", cluster=CLUSTER,
                                   timers=1, pops=0)
        self.assertEqual({topic["name"]: topic["queues"] for topic in report["topics"]},
                         {"Orders": 4, "Compacted": 8, "Reserved": 8, "Wide": 1025, "Fifo": 8})
        self.assertEqual([(user["name"], user["entries"]) for user in report["users"]],
                         [("admin", 0), ("nearby", 1), ("six", 1), ("spaced", 1)])

    def test_its_blockers_are_what_raftmq_rejects(self):
        blockers = found(plan(self.source), "blocker")
        self.assertEqual(blockers, {
            ("topic-attribute", "topic Compacted"),
            ("topic-queues", "topic Wide"), ("group", "group Patient"),
            ("policy-address", "user six"), ("policy", "user spaced")})
        done = run(self.source, "metadata", "raftmq", "-b", "broker-b", "-o", "json", *self.target)
        self.assertEqual(done.returncode, BLOCKERS, done.stderr)
        self.assertEqual({f"{row['kind']} {row['name']}" for row in json.loads(done.stdout)
                          if row["result"] == "failed"}, {subject for _, subject in blockers})

    def test_it_names_the_groups_that_the_target_lacks(self):
        report = plan(self.source, *self.target)
        self.assertEqual(report["targetGroups"], [{"name": "broker-a", "present": True},
                                                  {"name": "broker-b", "present": False}])
        self.assertIn(("target-missing", "target"), found(report, "blocker"))
        self.assertLessEqual({("setting", "messageDelayLevel"), ("policy-address", "user nearby")},
                             found(report, "warning"))
        self.assertIn(("target-name", "target"),
                      found(plan(self.source, "--drain", *self.target), "blocker"))

    def test_the_table_has_remedies_and_no_secret(self):
        done = run(self.source, "plan", *self.target)
        self.assertEqual(done.returncode, BLOCKERS)
        self.assertRegex(done.stdout, r"blocker: topic Compacted \(broker-a, broker-b\)\n"
                                      r"  raftmq rejects cleanup.policy=COMPACTION.\n  Remedy: ")
        self.assertNotIn(secret_of(""), done.stdout + json.dumps(plan(self.source)))

    def test_missing_rights_are_a_blocker(self):
        for user in ("nearby", "unknown"):
            self.assertIn(("rights", "broker"), found(plan(self.source, user=user), "blocker"))

    def test_apache_decodes_raftmqs_offset_tables(self):
        self.cluster.create_topic("Orders", queues=2)
        files = [Path(self.cluster.directory, name)
                 for name in ("Decode.java", "offsets", "delays")]
        files[0].write_text(DECODE)
        with self.cluster.connect("other") as connection:
            connection.send(send_fields("Orders", 1, {}), b"x")
            connection.invoke(Request.UPDATE_CONSUMER_OFFSET,
                              {"consumerGroup": "G", "topic": "Orders", "queueId": "1",
                               "commitOffset": "1"})
            for file, code in ((files[1], Request.GET_ALL_CONSUMER_OFFSET),
                               (files[2], Request.GET_ALL_DELAY_OFFSET)):
                file.write_bytes(connection.invoke(code).body)
        printed = subprocess.check_output(
            ["java", *Masters.jvm_options, f"-Duser.home={self.cluster.directory}", "-cp",
             f"{jars('5.5.0')}/*", *files], text=True)
        self.assertEqual(printed.splitlines()[-1], "1 0")


@pytest.mark.long
class OtherSources(Case):
    def test_version_4_9_with_acl_1(self):
        require("4.9.4")
        source = self.enterContext(OldMaster(acl=True, settings=QUIET))
        fill(source, "broker-a")
        report = self.check_filled(source, version="4.9.4", kind="master", timers=0)
        self.assertIn(("access", "aclEnable"), found(report, "warning"))
        self.assertEqual(run(source, "plan", "--no-target").returncode, WARNINGS)
        # Its statistics leave out a queue that is only read. `migrate remains` counts the same way.
        source.create_topic("Draining", 2)
        with source.connect("broker-a") as connection:
            connection.invoke(Request.SEND_MESSAGE_V2, send_fields("Draining", 1, {}), b"unread")
        source.create_topic("Draining", 2, writeQueueNums="1")
        self.assertEqual(plan(source)["brokers"][0]["messages"], 11)

    def test_a_dledger_group(self):
        require("5.5.0")
        source = self.enterContext(DLedgerGroup(settings=QUIET))
        fill(source, "broker-a")
        wait_for("all replicas", lambda: len(source.routes()["broker-a"]) == 3, 120)
        report = self.check_filled(source, kind="dledger", replicas=3)
        self.assertEqual(found(report, "blocker"), set())

    def test_an_unacknowledged_pop(self):
        require("5.5.0")
        source = self.enterContext(Masters(["broker-a"], acl=False, settings=QUIET))
        fill(source, "broker-a")
        with source.connect("broker-a") as connection:
            connection.invoke(Request.POP_MESSAGE, {
                "consumerGroup": "G", "topic": "Orders", "queueId": "0", "maxMsgNums": "32",
                "invisibleTime": "3600000", "pollTime": "0", "initMode": "0", "order": "false",
                "bornTime": str(int(time.time() * 1000)), "expType": "TAG", "exp": "*"})
            wait_for("its record", lambda: b"REVIVE_LOG" in connection.invoke(
                Request.GET_TIMER_METRICS).body, 120)
        broker = plan(source)["brokers"][0]
        self.assertEqual((broker["pops"], broker["timers"]), (1, 0))

    def test_stores_that_cannot_be_read(self):
        require("5.5.0")
        source = self.enterContext(Masters(["broker-a"], settings={
            "popConsumerKVServiceEnable": "true", "popConsumerKVServiceInit": "true"}))
        report = plan(source)
        self.assertEqual(found(report, "blocker"), {("feature", "popConsumerKVServiceEnable")})
        self.assertIsNone(report["brokers"][0]["pops"])
