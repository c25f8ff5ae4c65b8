"""The commands of docs/guide/migration.md, under stock Java clients that are never restarted.

The short form has one source broker and shortens the clients' polls. The long tier has each kind
of source, with the clients at their defaults.
"""

import collections
import contextlib
import json
import re
import types
import unittest
from pathlib import Path

import pytest

from tests.interop.agent import AgentError, java, java_built
from tests.testkit.apache.apache_sources import DLedgerGroup, Masters, OldMaster, require
from tests.testkit.cli.manual import Manual
from tests.testkit.clients.local_agent import LocalAgent
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import secret_of
from tests.testkit.codes import Request
from tests.testkit.mirrors.mirroring import Mirror, read

# The shop delays by level 4, and its retries take level 3.
SETTINGS = {"transactionTimeOut": 2000, "transactionCheckInterval": 2000,
            "transactionCheckMax": 1000, "messageDelayLevel": "1s 1s 3s 8s"}
TOPICS = ("Plain", "Keyed", "Delayed", "Paid")
QUEUES = 2
CUSTOMERS = 5
PATIENCE = 300
WARNINGS = 5


def number_of(key):
    return int(key.split("-")[1])


class Journal:
    """What Shop.java has written so far."""

    def __init__(self, path):
        self.sent, self.failed, self.got = {}, [], collections.defaultdict(list)
        for line in path.read_text().split("\n")[:-1]:
            event, key, *rest = line.split()
            if event == "sent":
                self.sent[key] = (rest[0], int(rest[1]), int(rest[2]))
            elif event == "failed":
                self.failed.append(key)
            else:
                self.got[rest[0]].append(key)

    def visible(self, *topics):
        """The acknowledged keys that consumers must get."""
        return {key for key in self.sent if key.split("-")[0] in topics
                and not (key.startswith("Paid") and number_of(key) % 2)}

    def missing(self, modern):
        wanted = {"Push": self.visible("Plain", "Delayed", "Paid"),
                  "InOrder": self.visible("Keyed"), "Everyone": self.visible("Plain"),
                  "Poppers": self.visible("Plain") if modern else set()}
        return {group: sorted(lacking)[:10] for group, keys in wanted.items()
                if (lacking := keys - set(self.got[group]))}


class Migrate(unittest.TestCase):
    def begin(self, source, client, fast, through_agent=False):
        if not java_built(client):
            self.skipTest(f"rocketmq-client {client} could not be built")
        source.launch()
        self.addCleanup(source.__exit__, None)
        self.source, self.fast, self.modern = source, fast, not isinstance(source, OldMaster)
        self.cluster = self.enterContext(Cluster(secured=True, settings={
            **SETTINGS, "electionTimeoutMs": 1000}))
        source.wait_ready()
        self.furnish()
        self.cluster.wait_ready()
        self.path = Path(source.directory, "journal")
        self.namesrv = (self.enterContext(LocalAgent(source.namesrv)) if through_agent
                        else source).namesrv
        self.shop = wait_for("the clients", lambda: self.open_shop(client), PATIENCE)
        self.manual = Manual("guide/migration.md", self.cluster, source.namesrv,
                             source.user and source.credentials())

    def open_shop(self, client):
        """None if a client could not reach Apache's nameserver, as happens on a busy machine."""
        source = self.source
        quick = ["-Drocketmq.client.rebalance.waitInterval=1000",
                 "-Drocketmq.client.rebalance.lockInterval=1000"]
        with contextlib.ExitStack() as stack:
            shop = stack.enter_context(java(
                client, types.SimpleNamespace(namesrv=self.namesrv, directory=source.directory),
                fast=self.fast, options=[
                    "-DaccessKey=shopkeeper", f"-DsecretKey={secret_of('shopkeeper')}",
                    *(quick if self.fast else [])]))
            try:
                shop("shop", self.path, str(self.modern).lower(), seconds=PATIENCE)
            except AgentError as error:
                if not re.search("Remoting(SendRequest|Timeout)Exception", str(error)):
                    raise
                return None
            self.enterContext(stack.pop_all())
        return shop

    def furnish(self):
        source = self.source
        rights = ("shopkeeper", "Pub,Sub", "Topic:*", "Group:*")
        (source if source.user else self.cluster).add_user(*rights)
        for topic in TOPICS:
            source.create_topic(topic, QUEUES)
        for group in ("Push", "InOrder", "Everyone", "Poppers"):
            source.create_group(group, consumeBroadcastEnable=True)
        for name in source.names if self.modern else ():
            with source.connect(name) as connection:
                connection.invoke(Request.SET_MESSAGE_REQUEST_MODE, {},
                                  {"topic": "Plain", "consumerGroup": "Poppers",
                                   "mode": "POP", "popShareQueueNum": 0})

    def wait_served(self, what):
        """Until every consumer has got a message that every broker acknowledged from now on."""
        before = set(Journal(self.path).sent)
        groups = ("Push", "InOrder", "Everyone", *(["Poppers"] if self.modern else []))

        def served():
            journal = Journal(self.path)
            return all(set(self.source.names) == {
                journal.sent[key][0] for key in journal.got[group]
                if key in journal.sent and key not in before} for group in groups)

        wait_for(what, served, PATIENCE)

    def copy(self):
        self.wait_served("the clients at Apache")
        self.assertNotIn("@broadcast", self.manual.step("plan", (0, WARNINGS)))
        self.manual.step("start")
        mirror = Mirror(self.cluster)
        copied = mirror.wait_copied(1)["messages"]
        mirror.kill_leader()
        mirror.wait_copied(copied + 50)
        # Leadership returns to the restarted node, and a new leader has no report at first.
        self.cluster.wait_ready(PATIENCE)
        wait_for("a healthy status", lambda: all(
            row["problems"] == [] for row in self.manual.rows("status")), PATIENCE)
        self.assertRegex(self.manual.step("status"), r"broker-a +copying ")
        self.assertIn("--yes confirms it", self.manual.run("cutover", (1,)))
        self.assertRegex(self.manual.step("abort"), r"broker-a +stopped ")
        self.assertRegex(self.manual.step("start"), r"broker-a +copying ")
        self.cluster.wait_ready()

    def cut_over(self):
        mirror = Mirror(self.cluster)
        with self.manual.begin("cutover", *(["--pause", "2"] if self.fast else [])) as command:
            mirror.wait("the fence", lambda status: status["phase"] not in ("copying", "fencing")
                        or command.poll() is not None, PATIENCE)
            mirror.kill_leader()
            output, _ = command.communicate(timeout=PATIENCE)
        self.assertEqual(command.returncode, 0, output)
        self.assertIn("This changes the source", output)
        rows = self.manual.rows("status")
        self.assertEqual([(row["broker"], row["phase"]) for row in rows],
                         [(name, "done") for name in self.source.names])
        self.assertIn("too late", self.manual.run("abort --yes", (1,)))
        self.note_ends()
        self.wait_served("the clients at raftmq")

    def note_ends(self):
        self.ends = {}
        for server in self.source.running:
            with self.source.connect(server) as old:
                for queue in range(QUEUES):
                    end = old.invoke(Request.GET_MAX_OFFSET,
                                     {"topic": "Paid", "queueId": str(queue)})
                    place = (server.split("/")[0], queue)
                    self.ends[place] = max(self.ends.get(place, 0), int(end.fields["offset"]))

    def finish(self):
        for server in list(self.source.running):
            self.source.stop(server)
        self.cluster.settings["foreignNamesrvAddr"] = self.source.namesrv
        for node in self.cluster.nodes:
            self.cluster.stop(node)
            self.cluster.start(node)
            self.cluster.wait_ready()
        self.assertRegex(self.manual.step("finish"), r"broker-a +finished ")
        self.assertFalse(self.manual.left, "the test must run all of the page")
        self.wait_served("the clients without Apache's brokers")

    def stored(self):
        """By key, each broker, queue and offset at which raftmq has it."""
        places = collections.defaultdict(list)
        for name in self.source.names:
            with self.cluster.connect(name) as connection:
                for topic in TOPICS:
                    for queue in range(QUEUES):
                        for message in read(connection, topic, queue):
                            places[message.body.decode()].append(
                                (name, queue, message.queue_offset))
        return places

    def audit(self):
        self.shop("shopstop")
        try:
            wait_for("all deliveries", lambda: not Journal(self.path).missing(self.modern),
                     PATIENCE)
        finally:
            self.assertEqual(Journal(self.path).missing(self.modern), {})
        wait_for("all outcomes", lambda: not json.loads(
            self.cluster.cli("txn", "list", "-o", "json")), PATIENCE)
        with self.cluster.connect("broker-a") as connection:
            self.assertNotIn(b"@broadcast", connection.invoke(Request.GET_ALL_CONSUMER_OFFSET).body)
        journal, places = Journal(self.path), self.stored()
        for key in journal.visible("Plain", "Keyed"):
            self.assertIn(journal.sent[key], places[key], key)
        for customer in range(CUSTOMERS):
            numbers = [number_of(key) for key in dict.fromkeys(journal.got["InOrder"])
                       if key in journal.sent and number_of(key) % CUSTOMERS == customer]
            self.assertEqual(numbers, sorted(numbers))
        committed = journal.visible("Paid")
        for key in (key for key in places if key.startswith("Paid")):
            self.assertIn(key, committed)
            # Apache itself repeats a commit when a check-back races with it.
            by_raftmq = [place for place in places[key] if place[2] >= self.ends[place[:2]]]
            self.assertTrue(not by_raftmq or len(places[key]) == 1, (key, places[key]))
        print(f"\n{len(journal.sent)} acknowledged, {len(journal.failed)} failed")

    def migrate(self, source, client="5.5.0", fast=False):
        self.begin(source, client, fast)
        self.copy()
        self.cut_over()
        self.finish()
        self.audit()

    def test_one_master(self):
        require("5.5.0")
        self.migrate(Masters(("broker-a",), settings=SETTINGS), fast=True)

    def cut_over_behind_an_agent(self, source, client):
        self.begin(source, client, fast=False, through_agent=True)
        self.wait_served("the clients at Apache")
        self.manual.run("start")
        Mirror(self.cluster).wait_copied(1)
        failed = Journal(self.path).failed
        self.manual.run("cutover --yes")
        self.wait_served("the clients at raftmq")
        self.assertEqual(Journal(self.path).failed, failed)
        self.note_ends()
        self.audit()
        self.assertEqual([key for key, places in self.stored().items()
                          if len(places) > 1 and not key.startswith("Paid")], [])

    @pytest.mark.long
    def test_no_send_fails_behind_an_agent(self):
        require("5.5.0")
        self.cut_over_behind_an_agent(Masters(("broker-a",), settings=SETTINGS), "5.5.0")

    @pytest.mark.long
    def test_no_send_to_4_9_fails_behind_an_agent(self):
        require("4.9.4")
        self.cut_over_behind_an_agent(OldMaster(settings=SETTINGS), "4.9.8")

    @pytest.mark.long
    def test_two_masters_with_acl_2(self):
        require("5.5.0")
        self.migrate(Masters(settings=SETTINGS))

    @pytest.mark.long
    def test_a_master_of_4_9(self):
        require("4.9.4")
        self.migrate(OldMaster(settings=SETTINGS), client="4.9.8")

    @pytest.mark.long
    def test_a_dledger_group(self):
        require("5.5.0")
        self.migrate(DLedgerGroup(settings=SETTINGS))
