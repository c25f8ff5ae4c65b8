"""Each mistake of an application is one finding, and applications without one raise none.

All of them run side by side on the default cluster. A row's groups and topics have its name."""

import re
import time
import unittest

from tests.integration.remoting import message_position, pull, send_fields
from tests.testkit.cli.remedies import type_for_each_broker, type_remedy
from tests.testkit.clients.applications import (
    BROADCASTING,
    KEYS,
    Application,
    Consumer,
    Producer,
    Stage,
    findings,
    respond,
)
from tests.testkit.clients.operations import call, end, heartbeat, pop, send_half
from tests.testkit.cluster import Cluster, NotInTime, wait_for
from tests.testkit.codes import Request, Response
from tests.testkit.paths import ROOT

SETTINGS = {"findingDelayMs": 4000, "maxMessageSize": 65536, "transactionTimeOut": 500,
            "transactionCheckInterval": 500, "transactionCheckMax": 10000}
MISTAKES = {}
HEALTHY = []


def mistake(code, subject="{}", symptoms=()):
    """A staging yields the applications of which the finding must name an address. It gets the
    finding, and carries out the remedy. Its applications keep running."""
    def register(stage):
        MISTAKES[stage.__name__] = (code, subject.format(stage.__name__), set(symptoms), stage)
    return register


def sender(stage, topic, count, **options):
    application = Application(stage)
    application.send(topic, count, **options)
    application.stop()


def redeploy(application, **changes):
    with application.lock:
        for broker in list(application.connections):
            application.disconnect(broker)
        vars(application).update(changes)


def resolve_each(stage, found, command):
    listed = re.findall(r"(broker-.):(\d+)", type_remedy(stage.cluster.cli, found, "txn list"))
    for broker, position in set(listed):
        type_remedy(stage.cluster.cli, found, command, BROKER=broker, POSITION=position)


@mistake("client-id-shared")
def twins(stage, name):
    apps = [Consumer(stage, name, name, queues=(0, 1)) for _ in range(2)]
    yield apps
    redeploy(apps[1], client="two")


@mistake("subscriptions-differ", symptoms=["queue-unconsumed"])
def tags_differ(stage, name):
    sender(stage, name, 3, queue=1)
    apps = [Consumer(stage, name, name, tag, tags=tag) for tag in "ab"]
    yield apps
    redeploy(apps[1], tags="a", offsets={("broker-a", 1): 0})


@mistake("subscriptions-differ")
def topics_differ(stage, name):
    apps = [Consumer(stage, name, topic, topic) for topic in (name, "twins")]
    yield apps
    redeploy(apps[1], topic=name)


@mistake("consume-modes-differ")
def modes(stage, name):
    apps = [Consumer(stage, name, name),
            Consumer(stage, name, name, "two", commits=False, **BROADCASTING)]
    yield apps
    redeploy(apps[1], group="modes_broadcast")


@mistake("ordering-differs")
def ordering(stage, name):
    Consumer(stage, name, name, orderly=True)
    apps = [Consumer(stage, name, name, "two", (1,))]
    yield apps
    redeploy(apps[0], orderly=True)


@mistake("consumers-churn")
def crash_loop(stage, name):
    def restart(application):
        for _ in range(3):
            application.disconnect("broker-a")
            heartbeat(application.at("broker-a"), name, name)
    apps = [Application(stage, restart)]
    yield apps
    redeploy(apps[0], action=lambda it: heartbeat(it.at("broker-a"), name, name))


def abandon(stage, name):
    Consumer(stage, name, name).stop()
    sender(stage, name, 3)


@mistake("consumers-offline")
def offline(stage, name):
    abandon(stage, name)
    assert (yield [])["severity"] == "note"
    Consumer(stage, name, name)


@mistake("consumers-offline")
def retired(stage, name):
    abandon(stage, name)
    type_remedy(stage.cluster.cli, (yield []))


@mistake("messages-missed")
def overtaken(stage, name):
    abandon(stage, name)
    stage.cluster.cli("topic", "purge", name, "--all")
    yield []
    Consumer(stage, name, name)


@mistake("consumer-beyond-end")
def leaps(stage, name):
    consumer = Consumer(stage, name, name)
    with consumer.lock:
        call(consumer.at("broker-a"), Request.UPDATE_CONSUMER_OFFSET, expect=None,
             consumerGroup=name, topic=name, queueId=0, commitOffset=1000000)
    found = yield [consumer]
    type_remedy(stage.cluster.cli, found, expect=None)  # It warns that producers have sent since.


@mistake("consumers-idle", "{0}/{0}")
def crowd(stage, name):
    stage.cluster.cli("topic", "delete", name)
    stage.cluster.cli("topic", "create", name, "-q", "1", "-b", "broker-a")
    found = yield [Consumer(stage, name, name), Consumer(stage, name, name, "two", ())]
    type_remedy(stage.cluster.cli, found, COUNT="2 --yes")


@mistake("queue-unconsumed")
def forgotten(stage, name):
    sender(stage, name, 3, queue=1)
    apps = [Consumer(stage, name, name)]
    yield apps
    redeploy(apps[0], offsets={("broker-a", queue): 0 for queue in range(2)})


@mistake("queue-stuck")
def poison(stage, name):
    sender(stage, name, 3)
    sender(stage, name, 3, broker="broker-b")
    apps = [Consumer(stage, name, name, speed=0, brokers=("broker-a", "broker-b"))]
    yield apps
    redeploy(apps[0], speed=32)


@mistake("queue-stuck")
def commits_rarely(stage, name):
    """The broker cannot tell it from one that hangs."""
    apps = [Consumer(stage, name, name, consumeType="CONSUME_ACTIVELY")]
    apps[0].commits = False
    sender(stage, name, 3)
    assert (yield apps)["severity"] == "note"
    redeploy(apps[0], commits=True)


@mistake("queue-stuck")
def tagged_poison(stage, name):
    for tag in "aab":
        sender(stage, name, 1, TAGS=tag)
    apps = [Consumer(stage, name, name, tags="b", speed=0, orderly=True)]
    assert (yield apps)["evidence"]["queues"] == [f"{name}/broker-a/0@2"]
    redeploy(apps[0], speed=32)


@mistake("queue-stuck")
def fifo_poison(stage, name):
    sender(stage, name, 3)
    popped = []

    def receive(application):
        heartbeat(application.at("broker-a"), name, name, consumeType="CONSUME_POP")
        popped.extend(pop(application.at("broker-a"), name, name, order=True))
    apps = [Application(stage, receive)]
    yield apps

    def acknowledge(application):
        while popped:
            call(application.at("broker-a"), Request.ACK_MESSAGE, **popped.pop().receipt)
        receive(application)
    redeploy(apps[0], action=acknowledge)


@mistake("consumer-lag")
def behind(stage, name):
    for queue in range(2):
        sender(stage, name, 400, queue=queue)
    apps = [Consumer(stage, name, name, queues=(0, 1), speed=1)]
    found = yield apps
    type_remedy(stage.cluster.cli, found)
    redeploy(apps[0], speed=32)


@mistake("queue-hot")
def skewed(stage, name):
    sender(stage, name, 500)
    apps = [Consumer(stage, name, name, queues=(0, 1), speed=1)]
    yield apps
    Application(stage, lambda it: [it.send(name, queue=queue) for queue in range(2)])
    redeploy(apps[0], speed=32)  # The backlog would take minutes.


@mistake("retry-storm")
def failing(stage, name):
    Application(stage, lambda application: application.send(name, 2))
    apps = [Consumer(stage, name, name, fails=True)]
    yield apps
    redeploy(apps[0], fails=False)


def bury(stage, name):
    connection = Application(stage).at("broker-a")
    sent = connection.send(send_fields(name, 0, {}), b"x")
    call(connection, Request.CONSUMER_SEND_MSG_BACK, offset=message_position(sent.fields["msgId"]),
         group=name, delayLevel=-1)


@mistake("dead-letters")
def dead(stage, name):
    bury(stage, name)
    found = yield []
    type_remedy(stage.cluster.cli, found, "dlq show")
    # The advice only counts the letters, so repeating it discards no newer ones unseen.
    assert "--yes" in type_remedy(stage.cluster.cli, found, "dlq purge", expect=1)
    stage.cluster.cli("dlq", "purge", name, "--yes")


@mistake("dead-letters")
def revived(stage, name):
    bury(stage, name)
    found = yield []
    for command in "dlq show", "dlq replay":
        type_remedy(stage.cluster.cli, found, command)


@mistake("filter-matches-nothing", "{0}/{0}")
def wrong_tag(stage, name):
    Application(stage, lambda application: application.send(name, 2, TAGS="paid"))
    apps = [Consumer(stage, name, name, tags="Paid", brokers=stage.cluster.group_names)]
    yield apps
    redeploy(apps[0], tags="paid")


@mistake("filter-matches-nothing", "{0}/{0}")
def redeployed(stage, name):
    """The group has received messages under an earlier subscription."""
    earlier = Application(stage)
    earlier.send(name, 2, TAGS="paid")
    call(earlier.at("broker-a"), Request.PULL_MESSAGE, consumerGroup=name, topic=name, queueId=0,
         queueOffset=0,
         maxMsgNums=32, sysFlag=4, commitOffset=0, suspendTimeoutMillis=0, subVersion=0,
         subscription="*", expressionType="TAG")
    earlier.stop()
    Application(stage, lambda application: application.send(name, 2, TAGS="paid"))
    apps = [Consumer(stage, name, name, tags="Paid", brokers=stage.cluster.group_names)]
    yield apps
    redeploy(apps[0], tags="paid")


@mistake("topic-read-only")
def frozen(stage, name):
    stage.cluster.cli("topic", "create", name, "-p", "4")
    type_for_each_broker(stage.cluster.cli, (yield []))


@mistake("filter-invalid")
def bad_sql(stage, name):
    apps = [Consumer(stage, name, name, tags="a >", kind="SQL92")]
    yield apps
    redeploy(apps[0], tags="a > 1")


@mistake("consuming-disabled", symptoms=["queue-stuck"])
def disabled(stage, name):
    call(Application(stage).at("broker-a"), Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP,
         {"groupName": name, "consumeEnable": False})
    sender(stage, name, 3)
    yield [Consumer(stage, name, name)]
    call(Application(stage).at("broker-a"), Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP,
         {"groupName": name, "consumeEnable": True})


@mistake("consuming-disabled", symptoms=["topic-write-only"])
def unreadable(stage, name):
    stage.cluster.cli("topic", "create", name, "-p", "2")
    type_remedy(stage.cluster.cli, (yield [Consumer(stage, name, name)]), TOPIC=name)


@mistake("consumer-group-missing", "no.group")
def no_group(stage, name):
    apps = [Application(stage, lambda it: pull(it.at("broker-a"), name, 0, 0, group="no.group"))]
    yield apps
    redeploy(apps[0], action=lambda it: pull(it.at("broker-a"), name, 0, 0, group=name))


@mistake("topic-missing", "Unsubscribed")
def subscribes_to_nothing(stage, name):
    found = yield [Consumer(stage, name, "Unsubscribed", queues=())]
    type_remedy(stage.cluster.cli, found)


@mistake("topic-missing", "Unrouted")
def has_no_route(stage, _):
    found = yield [Application(stage, lambda it: call(it.at(stage.cluster.namesrv),
                                                      Request.GET_ROUTEINFO_BY_TOPIC,
                                                      expect=None, topic="Unrouted"))]
    type_remedy(stage.cluster.cli, found)


@mistake("topic-missing", "Unsent")
def sends_to_nothing(stage, _):
    fields = {**send_fields("Unsent", 0, {}), "c": "None"}
    found = yield [Application(
        stage, lambda it: it.at("broker-b").invoke(Request.SEND_MESSAGE_V2, fields, b"x", None))]
    type_remedy(stage.cluster.cli, found)


@mistake("topic-mistyped", "paymnets")
def payments(stage, _):
    apps = [Application(stage, lambda application: application.send("paymnets"))]
    found = yield apps
    redeploy(apps[0], action=lambda application: application.send("payments"))
    type_remedy(stage.cluster.cli, found)
    assert Application(stage).try_send("paymnets").code == Response.TOPIC_NOT_EXIST
    stage.cluster.cli("config", "unset", "autoCreateTopicEnable")


@mistake("message-too-large")
def large(stage, name):
    # Through a follower, which rejects it by itself.
    follower = next(address for node in stage.cluster.nodes if (
        address := stage.cluster.address(node, "broker-a")) != stage.leaders["broker-a"])
    apps = [Application(stage, lambda it: it.try_send(name, follower, bytes(70000)))]
    yield apps
    redeploy(apps[0], action=lambda it: it.try_send(name, follower, b"a reference"))


@mistake("message-invalid")
def too_late(stage, name):
    apps = [Application(stage, lambda it: it.try_send(name, TIMER_DELAY_SEC=10 ** 8))]
    yield apps
    redeploy(apps[0], action=lambda it: it.send(name, TIMER_DELAY_SEC=3600))


@mistake("quota-exceeded")
def greedy(stage, name):
    stage.cluster.cli("quota", "set", "-T", name, "delays=1")

    def send(application):
        connection = application.at("broker-a")
        connection.oneway(Request.SEND_MESSAGE_V2,
                          connection.sign(send_fields(name, 0, {"DELAY": 18}), b"x"), b"x")
    found = yield [Application(stage, send)]
    type_remedy(stage.cluster.cli, found, LIMIT="delays", VALUE=100000)


@mistake("credentials-rejected", "shop")
def wrong_secret(stage, name):
    def send(application):
        application.disconnect("broker-a")  # The broker does so after some failures.
        application.try_send(name)
    apps = [Application(stage, send, "shop", "wrong")]
    yield apps
    stage.cluster.cli("acl", "grant", "shop", "Pub", f"Topic:{name}")
    redeploy(apps[0], secret=None)


@mistake("credentials-rejected", "anonymous")
def unsigned(stage, name):
    def send(application):
        application.disconnect("broker-a")
        application.try_send(name)
    apps = [Application(stage, send, None), Application(stage, send, "swapped-secret")]
    yield apps
    for application in apps:
        redeploy(application, user="admin")


def denied_sender(stage, topic):
    return [Application(stage, lambda it: [it.try_send(topic, broker) for broker in it.brokers],
                        "shop")]


@mistake("access-denied")
def private(stage, name):
    found = yield denied_sender(stage, name)
    type_remedy(stage.cluster.cli, found)


@mistake("trace-denied", "RMQ_SYS_TRACE_TOPIC")
def traces(stage, _):
    found = yield denied_sender(stage, "RMQ_SYS_TRACE_TOPIC")
    type_remedy(stage.cluster.cli, found)


@mistake("reply-denied", "TestCluster_REPLY_TOPIC")
def replies(stage, _):
    fields = send_fields("TestCluster_REPLY_TOPIC", 0, {})
    replier = Application(stage, lambda it: it.at("broker-a").invoke(
        Request.SEND_REPLY_MESSAGE_V2, fields, b"x", None), "shop")
    found = yield [replier]
    redeploy(replier, action=None)  # Nobody awaits these replies, which is a mistake of its own.
    type_remedy(stage.cluster.cli, found)
    assert "needs" not in replier.at("broker-a").invoke(
        Request.SEND_REPLY_MESSAGE_V2, fields, b"x", None).remark


def transact_everywhere(producer, *topics):
    for broker in producer.brokers * 2:
        for topic in topics:
            producer.transact(topic, "commit", broker=broker)
    return producer


def commit_all(producer):
    asked = {check.fields["commitLogOffset"] for check in producer.at("broker-a").unasked}
    respond(producer, asked, commits=True)


@mistake("producer-group-shared")
def default_group(stage, name):
    """The sender is no member. Its restarted self commits, and another service denies. The broker
    credits a response to whom it asked last, so the two are members in turn."""
    sender, owner = Application(stage), Application(stage)

    def switch(joining, leaving):
        call(joining.at("broker-a"), Request.HEART_BEAT,
             {"clientID": joining.client, "producerDataSet": [{"groupName": name}]})
        call(leaving.at("broker-a"), Request.UNREGISTER_CLIENT, clientID=leaving.client,
             producerGroup=name)

    def answer(producer, half, commit):
        connection, position = producer.at("broker-a"), str(half["commitLogOffset"])

        def asked():
            call(connection, Request.RAFTMQ_TXN_SETTLE, position=position, action="recheck")
            return any(check.fields["commitLogOffset"] == position for check in connection.unasked)

        wait_for("a check", asked, 60)
        connection.unasked.clear()
        end(connection, half, commit, check=True)

    def transact(other):
        if other.group == name:
            switch(other, owner)
        broker = sender.at("broker-a")
        half = send_half(broker, name, f"K{next(KEYS)}", PGROUP=name) | {"producerGroup": name}
        broker.oneway(Request.END_TRANSACTION, broker.sign({
            key: str(value) for key, value in (half | {"commitOrRollback": 0}).items()}))
        if other.group == name:
            answer(other, half, commit=False)
        switch(owner, other)
        answer(owner, half, commit=True)

    owner.client = "payments"
    orders = Producer(stage, name, "orders", transact)
    yield [orders]
    redeploy(orders, group="orders")


@mistake("producers-offline")
def orphan(stage, name):
    producer = Producer(stage, name, name)
    producer.transact(name)
    producer.stop()
    found = yield []
    resolve_each(stage, found, "txn rollback")


@mistake("transactions-undecided")
def unsure(stage, name):
    producer = Producer(stage, name, name)
    producer.transact(name)
    found = yield [producer]
    assert name in type_remedy(stage.cluster.cli, found)
    redeploy(producer, action=commit_all)


@mistake("transactions-expired")
def expired(stage, name):
    producer = Producer(stage, name, name)
    producer.transact(name, broker="broker-c")
    stage.cluster.cli("config", "set", "-b", "broker-c", "transactionCheckMax=1")
    found = yield [producer]
    resolve_each(stage, found, "txn commit")


@mistake("checker-premature")
def hasty(stage, name):
    apps = [Producer(stage, name, name, lambda it: it.transact(name, "checked rollback", "commit"))]
    found = yield apps
    redeploy(apps[0], action=lambda it: it.transact(name, "commit"))
    type_remedy(stage.cluster.cli, found, TIME="10m")


@mistake("transactions-contradicted")
def fickle(stage, name):
    producer = Producer(stage, name, name)
    producer.transact(name, "rollback", "commit")
    found = yield [producer]
    resolve_each(stage, found, "txn resend")


@HEALTHY.append
def busy(stage, name):
    Application(stage, lambda it: [it.send(name, queue=queue, TAGS="b") for queue in range(2)])
    Consumer(stage, name, name, tags="a || b")
    Consumer(stage, name, name, "two", (1,), tags="b||a")
    for client in "ab":
        transact_everywhere(Producer(stage, name, client), "large", "Other")


@HEALTHY.append
def several_topics(stage, name):
    for topic in name, "Other":
        transact_everywhere(Producer(stage, name, topic), topic)


@HEALTHY.append
def orderly(stage, name):
    for queue in range(2):
        Consumer(stage, name, name, f"c{queue}", (queue,), orderly=True)


@HEALTHY.append
def broadcast(stage, name):
    sender(stage, name, 3)
    for _ in range(2):
        Consumer(stage, name, name, "host@DEFAULT", commits=False, **BROADCASTING)


@HEALTHY.append
def slow(stage, name):
    """The queue in broker-b waits for its turn."""
    sender(stage, name, 60)
    sender(stage, name, 3, broker="broker-b")
    Consumer(stage, name, name, speed=1, in_turn=True, brokers=("broker-a", "broker-b"))


@HEALTHY.append
def lost_host(stage, name):
    """The connection of the first instance stays open, and its successor has a new filter."""
    heartbeat(Application(stage).at("broker-a"), name, name, "old", "one")
    time.sleep(0.01)  # The broker's clock counts milliseconds.
    Consumer(stage, name, name)


@HEALTHY.append
def deleted(stage, name):
    """A stock client keeps asking for the route of a topic that it has once used."""
    stage.cluster.cli("topic", "delete", name)
    Application(stage, lambda it: call(it.at(stage.cluster.namesrv), Request.GET_ROUTEINFO_BY_TOPIC,
                                       expect=None, topic=name))


@HEALTHY.append
def series(stage, name):
    sender(stage, f"{name}2", 1)


class ApplicationFindings(unittest.TestCase):
    maxDiff = None

    def test_each_row_of_the_table_is_staged_and_translated(self):
        table = (ROOT / "admin/findings/tables/application_table.h").read_text()
        codes = set(re.findall(r'X\(\w+, "([a-z-]+)", (?:WARNING|NOTE),', table))
        self.assertEqual(len(codes), table.count('"application"') + 1)  # next-start-fails
        # The first two need a gRPC client, and are in interop/findings. The others are in
        # retention/test_subscriptions.py and test_rejections.py.
        elsewhere = {"commits-missing", "subscription-unserved",
                     "subscriptions-abandoned", "findings-omitted", "requests-rejected",
                     "next-start-fails"}
        self.assertEqual(codes - elsewhere, {code for code, *_ in MISTAKES.values()})
        codes |= elsewhere | {"unfinished-at-risk", "unfinished-lost",  # test_loss_reports.py
                              "backlog-fills-disk", "topic-stopped"}  # test_owed_stays.py
        chinese = (ROOT / "broker/http/console/zh-applications.js").read_text()
        self.assertEqual(codes, set(re.findall(r'^  "([a-z-]+)": \[', chinese, re.MULTILINE)))

    def look(self, cluster):
        """Whatever is found at any time must have been staged."""
        found = findings(cluster)
        subjects = {subject for _, subject, *_ in MISTAKES.values()}
        self.assertEqual([row for row in found if row["subject"] not in subjects], [])
        return found

    def wait_for_exactly(self, stage, wanted):
        found = []

        def summary():
            return sorted((row["code"], row["subject"], sorted(row.get("symptoms", [])))
                          for row in found)

        def arrived():
            time.sleep(0.5)  # Doctor measures the disks.
            self.assertIsNone(stage.error)
            found[:] = self.look(stage.cluster)
            return summary() == wanted

        try:
            wait_for("the findings", arrived, 90)
        except NotInTime:
            self.assertEqual(summary(), wanted)
        return {row["subject"]: row for row in found}

    def test_each_mistake_is_one_finding_until_its_remedy(self):
        cluster = self.enterContext(Cluster(secured=True, settings=SETTINGS))
        cluster.wait_ready()
        cluster.wait_spread()
        cluster.add_user("shop", "Pub,Sub", "Topic:Other")
        for name in ["Other", *MISTAKES, *(start.__name__ for start in HEALTHY)]:
            cluster.create_topic(name, 2)
        stage = self.enterContext(Stage(cluster))
        for start in HEALTHY:
            start(stage, start.__name__)
        steps = {subject: start(stage, name) for name, (_, subject, _, start) in MISTAKES.items()}
        culprits = {subject: next(each) for subject, each in steps.items()}

        found = self.wait_for_exactly(stage, sorted(
            (code, subject, sorted(symptoms)) for code, subject, symptoms, _ in MISTAKES.values()))
        for subject, row in found.items():
            with self.subTest(subject):
                self.assertEqual(row["status"], "ok")
                self.assertNotRegex(row["detail"] + row["remedy"], r"[{}\[\]?]|  ")
                named = set(row["evidence"].get("clients", []))
                theirs = {address for each in culprits[subject] for address in each.addresses}
                self.assertEqual(bool(named), bool(theirs))
                self.assertLessEqual(named, theirs)
        self.assertEqual(len(found["twins"]["evidence"]["clients"]), 2)
        self.assertEqual(sorted(found["poison"]["evidence"]["queues"]),
                         ["poison/broker-a/0@0", "poison/broker-b/0@0"])
        self.assertNotIn("swapped-secret", str(found))
        self.assertNotIn("twins", cluster.cli("doctor", user="shop", expect=None))

        for subject, each in steps.items():
            with self.subTest(subject), self.assertRaises(StopIteration):
                each.send(found[subject])
        self.wait_for_exactly(stage, [])
