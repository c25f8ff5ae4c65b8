"""Migration from an Apache broker with a past: reused message objects, retries, removed queues, and
topics that were made anew or have expired. Transactions keep Apache's batch interval of 3 s.

All tests are long-only. The short form has their cases in unit/broker/mirror, and in
integration/migration/test_migrate_sources.py and test_migrate_target.py.
"""

import json
import signal
import threading
import time
import unittest
from pathlib import Path

import pytest

from tests.integration.remoting import RemotingError, message_position, pull, send_fields
from tests.interop.apache import START_SECONDS
from tests.testkit.apache.apache_sources import DLedgerGroup, Masters, OldMaster, require
from tests.testkit.cli.manual import DEGRADED, Manual
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import Signed, secret_of
from tests.testkit.codes import Request, Response
from tests.testkit.mirrors.mirror import now_ms
from tests.testkit.mirrors.mirroring import (
    COMMIT,
    GROUP,
    HOUR_MS,
    ROLLBACK,
    Mirror,
    commit_offset,
    decide,
    essence,
    keys,
    offset_of,
    read,
    send,
    send_half,
)

FAILED = 1
SETTINGS = {"messageDelayLevel": "1s 1s 1s 1h", "timerFlushIntervalMs": 1000,
            "transactionCheckMax": 10000, "transactionOpBatchInterval": 3000,
            "transactionTimeOut": 2345, "brokerRole": "SYNC_MASTER"}
HALF, OPS = "RMQ_SYS_TRANS_HALF_TOPIC", "RMQ_SYS_TRANS_OP_HALF_TOPIC"


def end_of(connection, topic):
    return int(connection.invoke(Request.GET_MAX_OFFSET,
                                 {"topic": topic, "queueId": "0"}).fields["offset"])


def send_half_again(connection, topic, queue, key, born_ms):
    """As send_half(), of a message object whose sends all fall into one millisecond."""
    fields = send_fields(topic, queue, {"UNIQ_KEY": key, "TRAN_MSG": "true", "PGROUP": "P"})
    sent = connection.invoke(Request.SEND_MESSAGE_V2, fields | {"f": "4", "g": str(born_ms)},
                             key.encode()).fields
    return {"producerGroup": "P", "commitLogOffset": str(message_position(sent["msgId"])),
            "tranStateTableOffset": sent["queueOffset"], "topic": topic, "msgId": key,
            "fromTransactionCheck": "false"}


class Payer(threading.Thread):
    """Commits transactions until the source rejects a request."""

    def __init__(self, source):
        super().__init__(daemon=True)
        self.connection = source.connect(GROUP)
        self.committed = set()

    def run(self):
        with self.connection as connection:
            try:
                while True:
                    half = send_half(connection, "Paid", f"paid-{len(self.committed)}")
                    decide(connection, half, COMMIT)
                    self.committed.add(half["tranStateTableOffset"])
                    time.sleep(0.02)  # The copy must be able to catch up.
            except (RemotingError, OSError):
                pass


class Case(unittest.TestCase):
    source = None

    def setUp(self):
        # The sides of a drain need different names.
        name = "drained" if "both_directions" in self.id() else GROUP
        self.cluster = self.enterContext(Cluster(nodes=1, groups=[name], secured=True))
        self.cluster.wait_ready(START_SECONDS)
        self.source.wait_ready()
        self.old = self.enterContext(self.source.connect(GROUP))
        self.mirror = Mirror(self.cluster)
        self.manual = Manual("guide/migration.md", self.cluster, self.source.namesrv,
                             self.source.user and self.source.credentials())

    def setting(self, key):
        return self.source.config(GROUP)[key]

    def begin_cut_over(self):
        self.manual.run(f"start -b {GROUP}")
        self.mirror.control("cutover")
        wait_for("the hold", lambda: self.setting("timerStopEnqueue") == "true", 120)

    def stop_under_the_fence(self, clean_up=True):
        """A topic that raftmq rejects makes the cut-over abort, but only under the fence."""
        self.source.create_topic("Wide", 1025)
        if clean_up:
            self.addCleanup(self.old.invoke, Request.DELETE_TOPIC_IN_BROKER, {"topic": "Wide"})
        deadline_ms = now_ms() + 60000
        while self.setting("brokerRole") != "SLAVE":  # The fence lasts for half a second.
            self.assertLess(now_ms(), deadline_ms)
        node = self.cluster.processes["node-1"]
        node.send_signal(signal.SIGSTOP)
        self.addCleanup(node.send_signal, signal.SIGCONT)
        return node

    def age(self):
        """Returns the half messages that are open."""
        source, old, born_ms = self.source, self.old, now_ms()
        source.create_topic("Reused", 4)
        source.create_group("Billing")
        halves = []
        for number in range(10):
            decide(old, send_half_again(old, "Reused", 0, f"again-{number}", born_ms), ROLLBACK)
            halves.append(send_half_again(old, "Reused", 0, f"again-{number}", born_ms))
        halves.append(send_half_again(old, "Reused", 3, "removed", born_ms))
        send(old, "Reused", 3, "removed-level", DELAY=4)
        for _ in range(0 if isinstance(source, OldMaster) else 10):
            send(old, "Reused", 1, "timer", TIMER_DELIVER_MS=born_ms + HOUR_MS)
        failed = send(old, "Reused", 1, "failed").fields["msgId"]
        for level in ("1", "4"):
            old.invoke(Request.CONSUMER_SEND_MSG_BACK,
                       {"group": "Billing", "offset": str(message_position(failed)),
                        "delayLevel": level, "originTopic": "Reused", "unitMode": "false",
                        "originMsgId": "failed", "maxReconsumeTimes": "16"})
        commit_offset(old, "Billing", "Reused", 1, 1)
        source.create_topic("Reused", 2)
        source.create_topic("Draining", 2)
        send(old, "Draining", 1, "draining")
        source.create_topic("Draining", 2, writeQueueNums="1")
        source.create_topic("Unreadable", 2, perm="2", readQueueNums="1")
        send(old, "Unreadable", 1, "unreadable")
        wait_for("a retry", lambda: end_of(old, "%RETRY%Billing") == 1)
        return halves

    def check_aged(self, halves):
        new = self.enterContext(self.cluster.connect(GROUP))

        def waiting(topic):
            fields = {"topic": topic, "maxNum": "20"}
            return json.loads(new.invoke(Request.RAFTMQ_LIST_DELAYED, fields).body)["waiting"]

        with self.subTest("half messages"):
            self.assertEqual(len(json.loads(self.cluster.cli(
                "txn", "list", "--topic", "Reused", "-o", "json"))), len(halves))
            for half in halves:
                decide(new, half, COMMIT)
            self.assertEqual(keys(new, "Reused"), [half["msgId"] for half in halves])
        with self.subTest("timers, and the delay of a removed queue"):
            self.assertEqual(waiting("Reused"), 1 if isinstance(self.source, OldMaster) else 11)
        self.assertEqual((keys(new, "%RETRY%Billing"), waiting("%RETRY%Billing")), (["failed"], 1))
        self.assertEqual(keys(new, "Draining", 1), ["draining"])
        self.assertEqual(send(new, "Unreadable", 1, "next").fields["queueOffset"], "1")
        return new


class OneSource(Case):
    @classmethod
    def setUpClass(cls):
        require("5.5.0")
        cls.source = Masters((GROUP,), settings=SETTINGS)
        cls.source.launch()
        cls.addClassCleanup(cls.source.__exit__, None)


@pytest.mark.long
class Aged(OneSource):
    def test_users_in_both_directions(self):
        self.source.add_user("nobody")
        self.manual.run("metadata raftmq --yes")
        self.assertIn("nobody", self.cluster.cli("user", "list"))
        self.source.create_topic("Guarded", 1)
        self.cluster.add_user("careful", "Pub,Sub", "Topic:Guarded", "Group:*")
        self.cluster.cli("acl", "deny", "careful", "Pub", "Topic:Guarded")
        self.manual.run("metadata apache --yes")
        with self.source.connect(GROUP, user="careful") as careful:
            wait_for("the Allow",
                     lambda: pull(careful, "Guarded", 0, 0).code != Response.NO_PERMISSION)
            self.assertEqual(send(careful, "Guarded", 0, "k", expect=None).code,
                             Response.NO_PERMISSION)

    def test_an_abort_keeps_each_outcome(self):
        self.source.create_topic("Paid", 1)
        payer = Payer(self.source)
        self.manual.run(f"start -b {GROUP}")
        payer.start()
        wait_for("some commits", lambda: len(payer.committed) > 20)
        self.begin_cut_over()
        node = self.stop_under_the_fence()
        payer.join()
        # Apache tries to write its batch within its interval, and gives no sign of that.
        until_ms = now_ms() + 3500
        wait_for("Apache's interval", lambda: now_ms() > until_ms)
        node.send_signal(signal.SIGCONT)
        self.mirror.wait_end("copying")
        self.assertNotIn(b"RAFTMQ_CUTOVER",
                         self.old.invoke(Request.GET_ALL_SUBSCRIPTIONGROUP_CONFIG).body)

        def unmarked():
            marks = b"".join(message.body for message in read(self.old, OPS, 0))
            return payer.committed - set(marks.decode().split(","))

        try:
            wait_for("all markers", lambda: not unmarked(), 10)
        finally:
            self.assertEqual(len(unmarked()), 0, f"of {len(payer.committed)} commits")

    def test_unfence_without_raftmq(self):
        settings = self.source.config(GROUP)
        self.begin_cut_over()
        self.stop_under_the_fence()
        self.cluster.kill(1)
        self.assertIn("--yes confirms it", self.manual.run("unfence", (FAILED,)))
        self.assertIn("brokerRole=SYNC_MASTER", self.manual.run("unfence --dry-run"))
        self.assertEqual(self.setting("brokerRole"), "SLAVE")
        self.assertIn("restored", self.manual.run("unfence --yes"))
        self.assertEqual(self.source.config(GROUP), settings)
        self.assertNotIn(b"RAFTMQ_CUTOVER",
                         self.old.invoke(Request.GET_ALL_SUBSCRIPTIONGROUP_CONFIG).body)
        self.assertIn("not fenced", self.manual.run("unfence"))
        self.cluster.start(1)
        self.cluster.wait_ready()
        self.mirror.wait_end("copying")
        self.assertEqual(self.source.config(GROUP), settings)

    def test_unfence_marks_a_commit_that_the_fence_overtook(self):
        """A fence that leaves the batch interval alone overtakes seconds of commits."""
        source, never = self.source, 4102444800000
        self.addCleanup(source.configure, GROUP, transactionTimeOut=2345, brokerRole="SYNC_MASTER")
        source.create_topic("Overtaken", 1, perm="2")
        source.configure(GROUP, transactionTimeOut=never)
        still_open, *paid = (send_half(self.old, "Overtaken", f"half-{n}") for n in range(4))
        for half in paid:
            decide(self.old, half, COMMIT)
        source.configure(GROUP, startAcceptSendRequestTimeStamp=never, brokerRole="SLAVE")
        until_ms = now_ms() + 6500
        wait_for("Apache to drop its batch", lambda: now_ms() > until_ms)
        self.manual.run("unfence --yes")

        def marked(half):
            marks = b"".join(message.body for message in read(self.old, OPS, 0))
            return half["tranStateTableOffset"] in marks.decode().split(",")

        wait_for("the markers", lambda: all(map(marked, paid)))
        self.assertFalse(marked(still_open))
        decide(self.old, still_open, ROLLBACK)

    def make_anew(self, count):
        self.old.invoke(Request.DELETE_TOPIC_IN_BROKER, {"topic": "Remade"}, expect=None)
        self.source.create_topic("Remade", 1)
        for number in range(count):
            send(self.old, "Remade", 0, f"{count}-{number}")

    def check_alarm(self):
        wait_for("the alarm", lambda: "Remade" in str(self.manual.rows("status")[0]["problems"]))

    def test_a_topic_that_is_made_anew(self):
        self.make_anew(20)
        self.manual.run("start")
        with self.cluster.connect(GROUP) as new:
            wait_for("the copy", lambda: pull(new, "Remade", 0, 19).code == 0)
        self.manual.run("abort --yes")
        self.make_anew(50)
        self.manual.run("start")
        self.check_alarm()
        self.cluster.kill(1)
        self.cluster.start(1)
        self.cluster.wait_ready()
        self.check_alarm()
        self.assertIn("Remade", self.manual.run("cutover --yes", (FAILED,)))
        self.manual.run("abort --yes")
        self.cluster.cli("topic", "delete", "-b", GROUP, "Remade")
        self.manual.run("start")
        with self.cluster.connect(GROUP) as new:
            wait_for("the copy",
                     lambda: pull(new, "Remade", 0, 49, group="TOOLS_CONSUMER").code == 0)
            self.assertEqual(essence(new, "Remade", 0), essence(self.old, "Remade", 0))

    def test_a_group_that_is_made_anew(self):
        self.source.create_topic("Read", 1)
        self.source.create_group("Anew")
        send(self.old, "Read", 0, "unread")
        commit_offset(self.old, "Anew", "Read", 0, 1)
        self.manual.run("start")
        new = self.enterContext(self.cluster.connect(GROUP))
        wait_for("the offset", lambda: offset_of(new, "Anew", "Read", 0) == 1)
        self.manual.run("abort --yes")
        self.old.invoke(Request.DELETE_SUBSCRIPTIONGROUP,
                        {"groupName": "Anew", "cleanOffset": "true"})
        self.source.create_group("Anew")
        self.manual.run("start")
        self.assertIn(f"group delete -b {GROUP} Anew", self.manual.run("cutover --yes", (FAILED,)))
        self.manual.run("abort --yes")
        self.cluster.cli("group", "delete", "-b", GROUP, "Anew")
        self.assertIsNone(offset_of(new, "Anew", "Read", 0))


@pytest.mark.long
class Retired(OneSource):
    """No other test can use a source after its cut-over."""

    def test_the_cut_over(self):
        self.old.invoke(Request.AUTH_CREATE_USER, {"username": "boss"},
                        {"username": "boss", "password": secret_of("boss"), "userType": "Super"})
        halves = self.age()
        self.manual.run("start")
        with self.subTest("the clients' pause"):
            self.assertIn("for up to 30 s",
                          self.manual.run("plan --sample-ms 100", (0, 1, DEGRADED)))
        rolled_back = send_half(self.old, "Reused", "rolled-back")
        decide(self.old, rolled_back, ROLLBACK)
        self.manual.run("cutover --yes")
        with self.subTest("a super user"), Signed(self.cluster.address(1, GROUP), "boss") as boss:
            send(boss, "Reused", 1, "by-the-boss")
        self.check_aged(halves)
        self.assertIn("raftmq", self.manual.run("unfence --yes", (FAILED,)))
        print(f"\npause: {self.mirror.status()['report']['pauseMs']} ms")


class Expired(Case):
    """Apache's retention begins a minute after its start."""

    def setUp(self):
        pass

    def migrate(self, source):
        self.source = self.enterContext(source)
        super().setUp()
        old = self.old
        for topic in ("First", "Idle", "Busy", "Paid"):
            source.create_topic(topic, 1)
        for topic in ("WriteOnly", "IdleWriteOnly"):
            source.create_topic(topic, 1, perm="2")
        send(old, "First", 0, "at-position-0")
        for number in range(1000):
            send(old, "Idle", 0, f"idle-{number}")
            send(old, "IdleWriteOnly", 0, f"idle-{number}")
        for number in range(40):
            send(old, "WriteOnly", 0, f"hidden-{number}")
            decide(old, send_half(old, "Paid", f"paid-{number}"), COMMIT)
        send(old, "Paid", 0, "level", DELAY=1)
        wait_for("the delay and the markers",
                 lambda: end_of(old, "Paid") >= 41 and end_of(old, OPS))
        for number in range(30):
            send(old, "Busy", 0, f"busy-{number}", bytes(100000))
        send(old, "WriteOnly", 0, "kept")
        marked = end_of(old, OPS)
        decide(old, send_half(old, "Paid", "kept"), COMMIT)
        wait_for("a marker that stays", lambda: end_of(old, OPS) > marked)
        source.configure(GROUP, fileReservedTime=0)
        wait_for("retention", lambda: pull(old, "Idle", 0, 999).code != 0
                 and pull(old, "Busy", 0, 12).code != 0, 180)
        source.configure(GROUP, fileReservedTime=72)
        wait_for("Idle's first index file to go", lambda: not Path(
            source.directory, GROUP, "consumequeue/Idle/0", 20 * "0").exists())
        halves = self.age()
        sent = int(halves[-1]["tranStateTableOffset"])
        wait_for("check-backs", lambda: end_of(old, HALF) > sent + len(halves))
        self.manual.run("start")
        self.mirror.control("cutover")
        self.assertEqual(self.mirror.wait_end()["gapMessages"], 0)
        new = self.check_aged(halves)
        for topic in ("Idle", "IdleWriteOnly"):
            self.assertEqual(send(new, topic, 0, "next").fields["queueOffset"], "1000")
        self.assertEqual(keys(new, "Busy")[-1], "busy-29")

    SMALL = {**SETTINGS, "mappedFileSizeCommitLog": 1 << 20, "maxMessageSize": 1 << 19,
             "mappedFileSizeConsumeQueue": 300 * 20, "cleanResourceInterval": 1000,
             "deleteWhen": ";".join(f"{hour:02}" for hour in range(24))}

    @pytest.mark.long
    def test_version_4_9(self):
        require("4.9.4")
        self.migrate(OldMaster(settings={**self.SMALL, "brokerRole": "ASYNC_MASTER"}))

    @pytest.mark.long
    def test_version_5_5(self):
        require("5.5.0")
        self.migrate(Masters((GROUP,), settings=self.SMALL))


@pytest.mark.long
class Electing(Case):
    def setUp(self):
        require("5.5.0")
        self.source = self.enterContext(DLedgerGroup(settings={
            **SETTINGS, "messageDelayLevel": "25s", "transactionCheckInterval": 500}))
        super().setUp()

    def setting(self, key):
        return self.source.config(self.master)[key]

    def test_a_master_that_is_elected_under_the_fence_repeats_no_commit(self):
        source = self.source
        self.master = source.master(GROUP)
        source.create_topic("Paid", 1)

        def has_topic(server):  # The third may not listen yet.
            with source.connect(server) as replica:
                return b"Paid" in replica.invoke(Request.GET_ALL_TOPIC_CONFIG).body

        wait_for("their metadata", lambda: all(map(has_topic, source.running)), 120)
        for _ in range(100):  # They come due at the elected master, behind the commit.
            self.old.send(send_fields("Paid", 0, {"UNIQ_KEY": "due", "KEYS": "due", "DELAY": "1"}),
                          b"due")
        self.begin_cut_over()
        send_half(self.old, "Paid", "open")
        paid = send_half(self.old, "Paid", "paid")
        node = self.stop_under_the_fence(clean_up=False)
        # As a commit whose marker the fence has overtaken.
        source.configure(self.master, brokerRole="SYNC_MASTER", transactionOpBatchInterval=600000)
        decide(self.old, paid, COMMIT)
        source.kill(self.master)
        elected = self.enterContext(source.connect(GROUP))
        self.assertEqual(source.config(source.master(GROUP))["transactionTimeOut"], "4102444800000")
        wait_for("the delays", lambda: end_of(elected, "Paid") > 100, 120)
        node.send_signal(signal.SIGCONT)
        self.mirror.control("abort")

        def checked():  # Apache copies a half message for each check-back.
            return keys(elected, HALF)[2:]

        wait_for("check-backs", lambda: checked().count("open") > 1, 120)
        self.assertNotIn("paid", checked())
        self.assertEqual(keys(elected, "Paid").count("paid"), 1)


class Growing(Case):
    def setUp(self):
        pass

    @pytest.mark.long
    def test_a_broker_is_added_to_a_source_that_only_authenticates(self):
        require("5.5.0")
        source = Masters(settings={"authorizationEnabled": "false",
                                   "authorizationMetadataProvider": ""})
        self.source = self.enterContext(source)
        source.add_user("nobody")
        source.stop("broker-b")
        source.names.remove("broker-b")
        super().setUp()
        self.manual.run("start")
        with self.subTest("a user without a policy"):
            wait_for("the user", lambda: "nobody" in self.cluster.cli("user", "list"))
        source.start("broker-b")
        with self.subTest("the status"):
            wait_for("the problem",
                     lambda: "broker-b" in str(self.manual.rows("status")[0]["problems"]))
        self.assertIn("broker-b", self.manual.run("cutover --yes", (FAILED,)))
        self.manual.run(f"cutover --yes -b {GROUP}")
        self.assertIn("broker-b", self.manual.run("finish --yes", (FAILED,)))
