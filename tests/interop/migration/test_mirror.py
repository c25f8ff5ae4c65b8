"""The mirror engine against Apache RocketMQ's brokers, driven by raw requests."""

import json
import threading
import unittest

import pytest

from tests.integration.remoting import pull
from tests.interop.apache import START_SECONDS
from tests.testkit.apache.apache_sources import (
    ControlledGroup,
    DLedgerGroup,
    MasterAndSlave,
    Masters,
    OldMaster,
    loose_json,
    require,
)
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import Signed
from tests.testkit.codes import Request, Response
from tests.testkit.mirrors.mirroring import (
    COMMIT,
    GROUP,
    HOUR_MS,
    ROLLBACK,
    Mirror,
    acknowledge,
    commit_offset,
    decide,
    essence,
    keys,
    offset_of,
    pop,
    read,
    send,
    send_half,
    send_timer,
    topics_of,
)

# The third level is the only one that the test waits for.
SETTINGS = {"messageDelayLevel": "1s 1s 2s 1h", "timerFlushIntervalMs": 1000,
            "transactionCheckMax": 10000}


class Writer(threading.Thread):
    """Sends plain, delayed and committed messages to the source until that is fenced."""

    def __init__(self, source, timers):
        super().__init__(daemon=True)
        self.connection = source.connect(GROUP)
        self.timers = timers
        self.ended = threading.Event()
        self.acknowledged = []
        self.undecided = []

    def run(self):
        with self.connection as connection:
            for number in range(1000000):
                key = f"live-{number}"
                kind = number % 4
                try:
                    if kind == 0:
                        send(connection, "Live", 0, key, DELAY=3)
                    elif kind == 1 and self.timers:
                        send_timer(connection, "Live", key, 2500)
                    elif kind == 2:
                        self.undecided.append(send_half(connection, "Live", key))
                        self.acknowledged.append(key)
                        decide(connection, self.undecided[-1], COMMIT)
                        self.undecided.pop()
                        continue
                    else:
                        send(connection, "Live", 0, key)
                    self.acknowledged.append(key)
                except Exception:  # noqa: BLE001  The fence; anything else fails the comparison.
                    return
                if self.ended.wait(0.02):
                    return


class Migration(unittest.TestCase):
    def begin(self, source, **more):
        source.launch()
        self.addCleanup(source.__exit__, None)
        self.cluster = self.enterContext(Cluster(
            groups=1, secured=True, settings={"recallMessageEnable": "true"}))
        self.cluster.wait_ready(START_SECONDS)  # The JVMs start beside it.
        source.wait_ready()
        wait_for("all replicas", lambda: len(source.routes()[GROUP]) == len(source.running),
                 START_SECONDS)
        self.source = source
        self.timers = not isinstance(source, OldMaster)
        self.mirror = Mirror(self.cluster)
        self.old = self.enterContext(source.connect(GROUP))
        for topic in ("Orders", "Live", "Pending"):
            source.create_topic(topic, 2)
        source.create_group("Billing", retryMaxTimes=5)
        for number in range(150):
            send(self.old, "Orders", number % 2, f"order-{number}", KEYS=f"k{number}", TAGS="paid")
        commit_offset(self.old, "Billing", "Orders", 0, 7)
        self.before = self.state_of_source()
        self.mirror.begin(source.namesrv, "apache", source.user, **more)

    def new(self):
        return self.enterContext(self.cluster.connect(GROUP))

    def state_of_source(self):
        with self.source.connect(GROUP) as old:
            groups = loose_json(
                old.invoke(Request.GET_ALL_SUBSCRIPTIONGROUP_CONFIG).body)["subscriptionGroupTable"]
        return sorted(groups), {server: self.source.config(server)
                                for server in self.source.running}

    def assert_equal_queues(self, topic):
        for queue in range(2):
            self.assertEqual(essence(self.new(), topic, queue), essence(self.old, topic, queue))

    def check_copy(self):
        self.mirror.wait_copied(150)
        self.assert_equal_queues("Orders")
        self.assertEqual(self.state_of_source(), self.before)
        self.mirror.kill_leader()
        self.source.create_topic("Later", 2, order="true")
        send(self.old, "Later", 1, "late", b"x" * 1000000)
        commit_offset(self.old, "Billing", "Orders", 0, 9)
        self.mirror.wait_copied(151)
        self.assert_equal_queues("Later")
        new = self.new()
        wait_for("the offset", lambda: offset_of(new, "Billing", "Orders", 0) == 9)
        self.assertTrue(topics_of(new)["Later"]["order"])
        self.assertEqual(json.loads(new.invoke(Request.GET_SUBSCRIPTIONGROUP_CONFIG,
                                               {"group": "Billing"}).body)["retryMaxTimes"], 5)

    def leave_pending(self):
        """Each half message is checked back, and so copied, before it is decided."""
        self.halves = {key: send_half(self.old, "Pending", key)
                       for key in ("open", "committed", "rolled-back")}
        wait_for("a check-back", lambda: int(self.old.invoke(Request.GET_MAX_OFFSET, {
            "topic": "RMQ_SYS_TRANS_HALF_TOPIC", "queueId": "0"}).fields["offset"]) >= 6)
        decide(self.old, self.halves["committed"], COMMIT)
        decide(self.old, self.halves["rolled-back"], ROLLBACK)
        send(self.old, "Pending", 0, "level", DELAY=4)
        if self.timers:
            # The second key makes Apache's handle look like one of raftmq's.
            self.handles = [send_timer(self.old, "Pending", key, HOUR_MS).fields["recallHandle"]
                            for key in ("timer", "timer.1")]

    def leave_popped(self):
        """One is acknowledged, one is in flight, and one has gone to the pop retry topic."""
        self.source.create_topic("Jobs", 1)
        self.source.create_group("Workers")
        for key in ("retried", "acknowledged", "in-flight", "new"):
            send(self.old, "Jobs", 0, key)
        wait_for("a pop", lambda: pop(self.old, "Workers", "Jobs", 1, 1000)[1])
        frame, popped = wait_for("a pop", lambda: (
            found := pop(self.old, "Workers", "Jobs", 2, HOUR_MS))[1] and found)
        self.assertEqual([message.queue_offset for message in popped], [1, 2])
        acknowledge(self.old, "Workers", frame, popped[0], 1)
        self.in_flight = frame, popped[1], 1
        wait_for("the retry", lambda: "%RETRY%Workers_Jobs" in loose_json(
            self.old.invoke(Request.GET_ALL_TOPIC_CONFIG).body)["topicConfigTable"], 60)

    def cut_over(self, during=lambda: None):
        writer = Writer(self.source, self.timers)
        writer.start()
        self.addCleanup(writer.ended.set)
        wait_for("live messages", lambda: len(writer.acknowledged) > 20)
        self.mirror.control("cutover")
        during()
        status = self.mirror.wait_end(seconds=120)
        writer.join(30)
        self.assertFalse(writer.is_alive(), "the source still takes messages")
        new = self.new()
        for half in writer.undecided:
            decide(new, half, COMMIT)
        wait_for("the carried delays", lambda: set(keys(new, "Live")) >= set(writer.acknowledged))
        self.assertEqual(sorted(keys(new, "Live")), sorted(writer.acknowledged))
        return status

    def check_pending(self):
        new = self.new()
        if self.timers:
            for handle in self.handles:
                new.invoke(Request.RECALL_MESSAGE, {"topic": "Pending", "recallHandle": handle},
                           expect=Response.ILLEGAL_OPERATION)
        waiting = json.loads(new.invoke(Request.RAFTMQ_LIST_DELAYED,
                                        {"topic": "Pending", "maxNum": "10"}).body)
        self.assertEqual(waiting["waiting"], 1 + 2 * self.timers, waiting)
        self.assertEqual(keys(new, "Pending"), ["committed"])
        for half in self.halves.values():
            new.invoke(Request.END_TRANSACTION, half | {"commitOrRollback": str(COMMIT)},
                       expect=None)
        self.assertEqual(keys(new, "Pending"), ["committed", "open"])

    def check_popped(self):
        new = self.new()
        self.assertEqual([message.body for message in pop(new, "Workers", "Jobs", 10, HOUR_MS)[1]],
                         [b"new"])
        # Java's consumers pull this topic beside their pops; other clients pop it.
        (retried,) = wait_for("the retry", lambda: read(new, "%RETRY%Workers", 0))
        self.assertEqual((retried.body, retried.properties["RETRY_TOPIC"]), (b"retried", "Jobs"))
        acknowledge(new, "Workers", *self.in_flight)

    def check_retired(self):
        own = {self.cluster.address(node, GROUP) for node in self.cluster.nodes}
        wait_for("the route", lambda: self.source.routes()[GROUP].get("0") in own)
        with self.source.connect_nameserver() as nameserver:
            route = loose_json(nameserver.invoke(Request.GET_ROUTEINFO_BY_TOPIC,
                                                 {"topic": "Orders"}).body)
        self.assertEqual([data["perm"] for data in route["queueDatas"]], [6])
        self.assertEqual(pull(self.old, "Orders", 0, 0, group="Billing").code,
                         Response.NO_PERMISSION)
        self.assertNotEqual(send(self.old, "Orders", 0, "stale", expect=None).code, 0)
        new = self.new()
        self.assertEqual(send(new, "Orders", 0, "fresh").fields["queueOffset"], "75")
        # A consumer with the old route still commits at the source.
        offsets = iter(range(10, 75))
        wait_for("the late offset", lambda: commit_offset(
            self.old, "Billing", "Orders", 0, next(offsets, 75))
            or offset_of(new, "Billing", "Orders", 0) > 9)

    def test_a_master_with_acl_2(self):
        require("5.5.0")
        self.begin(Masters((GROUP,), settings=SETTINGS))
        self.source.add_user("shop", "Pub", "Topic:Orders")
        self.check_copy()
        self.leave_pending()
        self.cut_over()
        self.check_pending()
        self.check_retired()
        with Signed(self.cluster.address(self.cluster.wait_leader(GROUP), GROUP), "shop") as shop:
            self.assertEqual(send(shop, "Orders", 1, "allowed", expect=None).code, 0)
            self.assertEqual(send(shop, "Live", 1, "denied", expect=None).code,
                             Response.NO_PERMISSION)

    @pytest.mark.long
    def test_pops_an_abort_and_a_failover_over_tls(self):
        require("5.5.0")
        source = Masters((GROUP,), settings=SETTINGS, tls=True)
        self.begin(source, tls=True, tlsTrust=source.certificate)
        self.leave_pending()
        self.leave_popped()
        settings = source.config(GROUP)
        # With pops, the source's timers are held for seconds before the fence. A topic that comes
        # then is met under the fence, and has more queues than raftmq allows.
        self.mirror.control("cutover")
        wait_for("the hold", lambda: source.config(GROUP)["timerStopEnqueue"] == "true")
        source.create_topic("Wide", 1025)
        self.mirror.wait_end("copying")
        status = self.mirror.wait("the reason", lambda status: "failure" in status["report"])
        self.assertIn("Wide", status["report"]["failure"])
        self.assertEqual(status["carried"], {"halves": 0, "delays": 0, "pops": 0})
        self.assertIn("brokerRole=SLAVE", "".join(map(self.cluster.log, self.cluster.nodes)))
        self.assertEqual(source.config(GROUP), settings)
        self.old.invoke(Request.DELETE_TOPIC_IN_BROKER, {"topic": "Wide"})

        def kill_under_the_fence():
            self.mirror.wait("the fence", lambda status: status["phase"] != "fencing")
            self.mirror.kill_leader()

        self.cut_over(kill_under_the_fence)
        self.check_pending()
        self.check_popped()
        self.check_retired()

    @pytest.mark.long
    def test_a_master_of_4_9(self):
        require("4.9.4")
        self.begin(OldMaster(acl=True, settings=SETTINGS))
        self.source.create_topic("WriteOnly", 2, perm="2")
        send(self.old, "WriteOnly", 0, "hidden")
        self.mirror.wait_copied(151)
        self.leave_pending()
        self.cut_over()
        self.check_pending()
        self.check_retired()
        # Its shutdown removes whoever has the id that it has then.
        self.source.stop(GROUP)
        self.assertIn("0", self.source.routes()[GROUP])

    @pytest.mark.long
    def test_a_dledger_group_with_elections(self):
        require("5.5.0")
        source = DLedgerGroup(settings=SETTINGS)
        self.begin(source)
        self.mirror.wait_copied(150)
        first = source.master(GROUP)
        replicas = [self.enterContext(source.connect(server)) for server in source.running]
        wait_for("the followers' metadata", lambda: all(
            b"Pending" in replica.invoke(Request.GET_ALL_TOPIC_CONFIG).body
            and b"Billing" in replica.invoke(Request.GET_ALL_SUBSCRIPTIONGROUP_CONFIG).body
            for replica in replicas), 120)
        # 5.5.0's followers cannot parse their master's offsets, and a loss would stop the cut-over.
        for replica in replicas:
            commit_offset(replica, "Billing", "Orders", 0, 7)
        source.kill(first)
        wait_for("an election", lambda: source.master(GROUP), 120)
        source.start(first)
        self.old = self.enterContext(source.connect(GROUP))
        wait_for("a send", lambda: send(self.old, "Orders", 1, "next", expect=None).code == 0)
        commit_offset(self.old, "Billing", "Orders", 0, 7)  # An election can lose it.
        self.mirror.wait_copied(151)
        self.assert_equal_queues("Orders")
        self.leave_pending()
        master = source.master(GROUP)
        self.cut_over()
        self.check_pending()
        self.check_retired()
        self.check_next_leader(master)

    def check_next_leader(self, master):
        """It takes id 0, and is retired again."""
        source = self.source
        source.kill(master)

        def retired_leader():
            return [server for server in source.running
                    if (config := source.config(server))["brokerRole"] == "SYNC_MASTER"
                    and config["brokerId"] != "0"]

        (leader,) = wait_for("a retired leader", retired_leader, 120)
        with source.connect(leader) as old:
            self.assertNotEqual(send(old, "Orders", 0, "stale", expect=None).code, 0)
        wait_for("the route", lambda: source.routes()[GROUP].get("0") in {
            self.cluster.address(node, GROUP) for node in self.cluster.nodes})

    @pytest.mark.long
    def test_a_group_under_a_controller(self):
        require("5.5.0")
        self.begin(ControlledGroup(settings=SETTINGS))
        self.mirror.wait_copied(150)
        self.leave_pending()
        master = self.source.master(GROUP)
        self.cut_over()
        self.check_pending()
        self.check_retired()
        self.check_next_leader(master)

    @pytest.mark.long
    def test_a_master_with_a_slave(self):
        require("5.5.0")
        source = MasterAndSlave(settings=SETTINGS)
        self.begin(source)
        self.mirror.wait_copied(150)
        self.leave_pending()
        self.cut_over()
        self.check_pending()
        self.check_retired()
        slave = f"{GROUP}/n1"
        with source.connect(slave) as old:
            self.assertEqual(pull(old, "Orders", 0, 0, group="Billing").code,
                             Response.NO_PERMISSION)
        # Clients ask for id 0, and for id 1 when a broker suggests it.
        own = {self.cluster.address(node, GROUP) for node in self.cluster.nodes}
        wait_for("the slave's new id", lambda: own == {
            address for number, address in source.routes()[GROUP].items() if int(number) < 1000})
        for server in list(source.running):
            source.stop(server)
        self.assertEqual(set(source.routes()[GROUP].values()), own)

    @pytest.mark.long
    def test_a_master_that_returns_after_a_promotion(self):
        require("5.5.0")
        source = Masters((GROUP,), settings=SETTINGS)
        self.begin(source)
        self.mirror.wait_copied(150)
        source.kill(GROUP)
        self.mirror.control("promote")
        source.start(GROUP, wait=False)
        wait_for("its retirement", lambda: source.config(GROUP)["brokerPermission"] == "0",
                 START_SECONDS)
        with source.connect(GROUP) as old:
            self.assertNotEqual(send(old, "Orders", 0, "stale", expect=None).code, 0)
        wait_for("the route", lambda: source.routes()[GROUP].get("0") in {
            self.cluster.address(node, GROUP) for node in self.cluster.nodes})
