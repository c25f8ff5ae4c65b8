"""The commands of docs/reference/migrate-drain.md, there and back, under running Java clients.

The short form shortens the clients' route polls, and with them the time that a side must stand
still. The long tier leaves both at their defaults.
"""

import collections
import itertools
import json
import os
import re
import subprocess
import threading
import types
import unittest

from tests.integration.remoting import send_fields
from tests.interop.agent import java, java_built
from tests.testkit.apache.apache_sources import Masters, loose_json, require
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import secret_of
from tests.testkit.codes import Request
from tests.testkit.paths import ROOT
from tests.testkit.tier import LONG, by_tier

SETTINGS = {"transactionTimeOut": 2000, "transactionCheckInterval": 2000,
            "transactionCheckMax": 1000, "messageDelayLevel": "1s 1s 2s 4s"}
APACHE = by_tier(("apache-a",), ("apache-a", "apache-b"))
RAFTMQ = ("broker-a", "broker-b", "broker-c")
PATIENCE = 300
BLOCKERS = 1
WARNINGS = NOT_DRAINED = 5


def page_commands():
    page = (ROOT / "docs/reference/migrate-drain.md").read_text()
    return collections.deque(re.findall(r"^raftmq (migrate .*)$", page, re.MULTILINE))


class Drain(unittest.TestCase):
    def setUp(self):
        require("5.5.0")
        if not java_built("5.5.0"):
            self.skipTest("rocketmq-client 5.5.0 could not be built")
        self.source = source = self.enterContext(Masters(APACHE, settings={
            **SETTINGS, **by_tier({"loadBalancePollNameServerInterval": 1000}, {})}))
        self.cluster = self.enterContext(Cluster(secured=True, settings={
            **SETTINGS, "foreignNamesrvAddr": source.namesrv, "electionTimeoutMs": 1000}))
        source.add_user("shop", "Pub,Sub", "Topic:*", "Group:*")
        for topic in ("Orders", "Jobs", "Flaky", "Quiet"):
            source.create_topic(topic, queues=2, attributes="+reserve.time=1")
        for group in ("G", "Poppers", "Retrying"):
            source.create_group(group, retryMaxTimes=20)
        for name in APACHE:
            with source.connect(name) as connection:
                connection.invoke(Request.SET_MESSAGE_REQUEST_MODE, {},
                                  {"topic": "Jobs", "consumerGroup": "Poppers",
                                   "mode": "POP", "popShareQueueNum": 0})
        self.cluster.wait_ready()
        self.client = self.enterContext(java(
            "5.5.0", types.SimpleNamespace(namesrv=source.namesrv, directory=source.directory),
            fast=not LONG, options=[
                "-DaccessKey=shop", f"-DsecretKey={secret_of('shop')}",
                *by_tier(["-Drocketmq.client.rebalance.waitInterval=1000"], [])]))
        self.commands = page_commands()
        self.numbers = itertools.count()
        self.lock = threading.Lock()
        self.sent = {}  # The broker of each acknowledged message, by key.
        self.jobs = {}  # The same, of those that are popped.
        self.flaky, self.rolled_back = [], []

    def raftmq(self, line, expect=(0,)):
        still = by_tier(["--still", "2"], []) if "remains" in line else []
        done = subprocess.run(
            [self.cluster.cli_program, *line.split(), *still, "--timeout", "60000"],
            stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE, check=False,
            env={**os.environ, "RAFTMQ_NAMESRV": self.cluster.namesrv,
                 "RAFTMQ_CREDENTIALS_FILE": self.cluster.credentials("admin"),
                 "RAFTMQ_SOURCE_NAMESRV": self.source.namesrv,
                 "RAFTMQ_SOURCE_CREDENTIALS_FILE": self.source.credentials()})
        self.assertIn(done.returncode, expect, f"{line}\n{done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def step(self, start, expect=(0,)):
        """Runs the page's next command."""
        line = self.commands.popleft()
        self.assertTrue(line.startswith(f"migrate {start}"), line)
        return self.raftmq(line, expect)

    def ask(self, *words):
        with self.lock:
            return self.client(*words)

    def send(self, topic="Orders"):
        key = f"k{next(self.numbers)}"
        broker = self.ask("send", topic, "t", key).split()[2]
        (self.jobs if topic == "Jobs" else self.sent)[key] = broker
        if topic == "Flaky":
            self.flaky.append(key)
        return broker

    def send_until(self, brokers):
        """Until a whole round of every topic's queues has gone to exactly these brokers."""
        for topic in ("Orders", "Jobs", "Flaky"):
            wait_for(f"sends to {brokers}", lambda topic=topic: {
                self.send(topic) for _ in range(2 * len(APACHE + RAFTMQ))} == set(brokers),
                PATIENCE)

    def leave_work(self, brokers):
        """Half messages and delays, which the side must finish after it has lost its writes."""
        halves = [f"k{next(self.numbers)}" for _ in range(4)]
        for key in halves:
            wait_for("a half message there", lambda key=key: self.ask(
                "half", "Orders", "t", key, "unknown").split()[-1] in brokers, PATIENCE)
        for name, value in (("DELAY", 4), ("TIMER_DELAY_SEC", 5)):
            key = f"k{next(self.numbers)}"
            self.sent[key] = self.ask("later", "Orders", key, name, value).split()[2]
        return halves

    def drain(self, side, brokers, halves):
        report = json.loads(self.raftmq(f"migrate remains {side} -o json", (NOT_DRAINED,)))
        self.assertFalse(any(broker["writable"] for broker in report["brokers"]))
        self.assertGreater(sum(broker["halves"] for broker in report["brokers"]), 0)
        self.rolled_back += halves[:2]
        self.sent.update(dict.fromkeys(halves[2:], brokers[0]))
        for key in halves:
            self.ask("decide", key, "rollback" if key in self.rolled_back else "commit")
        self.assertIn("Drained.", self.step(f"remains {side}"))
        with self.lock:  # Without waiting: the side could be stopped now.
            self.assertEqual([key for key, broker in list(self.sent.items())
                              if broker in brokers and not self.client.seen(key)], [])

    def keep_sending(self):
        """Starts a steady flow, and returns the function that ends it."""
        stop = threading.Event()
        failures = []

        def flow():
            try:
                while not stop.wait(0.05):
                    self.send()
            except Exception as error:  # noqa: BLE001
                failures.append(error)

        thread = threading.Thread(target=flow)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(stop.set)

        def end():
            stop.set()
            thread.join()
            self.assertEqual(failures, [])
        return end

    def start_clients(self):
        self.ask("producer", "P")
        self.ask("txproducer", "Payers")
        self.ask("consumer", "G", "Orders", "*")
        self.ask("flaky", "Retrying", "Flaky", 1, 5)
        self.ask("popper", "Poppers", "Jobs")
        self.send_until(APACHE)

        def committed():
            for name in APACHE:
                with self.source.connect(name) as connection:
                    offsets = loose_json(
                        connection.invoke(Request.GET_ALL_CONSUMER_OFFSET).body)["offsetTable"]
                if not all(pair in offsets for pair in (
                        "Orders@G", "%RETRY%G@G", "Flaky@Retrying", "%RETRY%Retrying@Retrying",
                        "Jobs@Poppers", "%RETRY%Poppers@Poppers")):
                    return False
            return True

        wait_for("the consumers' offsets", committed, PATIENCE)

    def go_to_raftmq(self):
        self.step("writes apache")
        self.step("plan", (0, WARNINGS))
        self.assertIn("lacks the user shop", self.raftmq("migrate writes raftmq --yes", (1,)))
        self.step("metadata raftmq")
        self.assertNotIn("created", self.raftmq("migrate metadata raftmq"))
        with self.cluster.connect("broker-b") as connection:
            consumers = connection.invoke(Request.GET_SUBSCRIPTIONGROUP_CONFIG, {"group": "G"})
            self.assertEqual(json.loads(consumers.body)["retryMaxTimes"], 20)
            self.assertIn(b'"POP"', connection.invoke(Request.GET_ALL_MESSAGE_REQUEST_MODE).body)
            topic = connection.invoke(Request.GET_TOPIC_CONFIG, {"topic": "Jobs"})
            self.assertEqual(json.loads(topic.body)["attributes"],
                             {"reserve.time": "1", "reserve.extend.only": "true"})
            self.assertEqual(json.loads(
                connection.invoke(Request.GET_ALL_CONSUMER_OFFSET).body)["offsetTable"]["Orders@G"],
                             {"0": 0, "1": 0})
        halves = self.leave_work(APACHE)
        self.step("writes both")
        self.send_until(APACHE + RAFTMQ)
        self.assertIn("--yes confirms it", self.raftmq("migrate writes raftmq", (1,)))
        self.assertEqual(self.source.config(APACHE[0])["brokerPermission"], "6")
        self.assertIn("This changes the source", self.step("writes raftmq"))
        self.send_until(RAFTMQ)
        self.drain("apache", APACHE, halves)

    def go_back(self):
        self.cluster.cli("topic", "create", "Newer")
        self.cluster.add_user("newer", "Pub", "Topic:Newer")
        halves = self.leave_work(RAFTMQ)
        self.assertIn("--yes confirms it", self.raftmq("migrate metadata apache", (1,)))
        self.step("metadata apache")
        with self.source.connect(APACHE[0], user="newer") as newer:
            self.assertTrue(newer.allowed(Request.SEND_MESSAGE_V2, send_fields("Newer", 0, {}),
                                          b"x"))
        self.step("writes apache")
        self.send_until(APACHE)
        self.drain("raftmq", RAFTMQ, halves)

    def check_that_a_plan_only_reads(self):
        with self.source.connect(APACHE[0]) as connection:
            connection.send(send_fields("Quiet", 0, {}), b"x")
            wait_for("the message", lambda: connection.invoke(
                Request.GET_MAX_OFFSET, {"topic": "Quiet", "queueId": "0"}).fields["offset"] == "1")
        before = self.source.tables()
        report = json.loads(self.raftmq("migrate plan -o json", (BLOCKERS,)))
        self.assertEqual(self.source.tables(), before)
        self.assertGreater(report["brokers"][0]["readRate"], 0)

    def test_there_and_back(self):
        self.check_that_a_plan_only_reads()
        self.start_clients()
        end_flow = self.keep_sending()
        self.go_to_raftmq()
        self.go_back()
        self.assertFalse(self.commands, "the test must run all of the page")
        end_flow()
        for node in self.cluster.nodes:  # Whatever a drained side still held is lost now.
            self.cluster.kill(node)
        for key in self.sent:
            wait_for(f"{key} from {self.sent[key]}", lambda key=key: self.client.seen(key) >= (
                2 if key in self.flaky else 1), PATIENCE)
        for key, broker in self.jobs.items():
            self.assertIn(":popped", wait_for(
                f"{key} from {broker}", lambda key=key: self.client("popped", key), PATIENCE))
        self.assertEqual([key for key in self.rolled_back if self.client.seen(key)], [])
