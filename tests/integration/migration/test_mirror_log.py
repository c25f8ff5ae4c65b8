"""What a broker group does as a mirror, with the test in the place of its engine."""

import json
import ssl
import unittest

from tests.integration.remoting import message_position, messages, pull, read_queue, send_fields
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request, Response
from tests.testkit.hosts.certificates import make_certificate
from tests.testkit.mirrors.mirror import (
    DELAY,
    FENCED,
    FOREIGN_POSITION,
    HALF,
    MIRROR_OFFSET,
    MIRROR_PHASE,
    MIRRORING,
    OFFSET,
    POP,
    WITHDRAW,
    Engine,
    now_ms,
    record,
    records,
    stored,
)

GROUP = "broker-a"
HOUR_MS = 3600 * 1000
SECRET = "the-source's-secret"


def half(name, body=b"half"):
    return stored("T", 1, 0, body, {"TRAN_MSG": "true", "PGROUP": "Payers", "UNIQ_KEY": name},
                  sys_flag=4)


def decision(position, half_offset, outcome=8):
    return {"producerGroup": "Payers", "commitLogOffset": str(position),
            "tranStateTableOffset": str(half_offset), "commitOrRollback": str(outcome)}


def route_of(cluster, group):
    with cluster.open(cluster.namesrv) as nameserver:
        broker = json.loads(
            nameserver.invoke(Request.GET_BROKER_CLUSTER_INFO).body)["brokerAddrTable"].get(group)
    return broker["brokerAddrs"] if broker else {}


class MirrorLog(unittest.TestCase):
    """The steps share one cluster, and each goes on from the one before."""

    def test_from_the_start_to_the_finish(self):
        # A broker of the same name holds the route at the source's nameserver.
        self.source = self.enterContext(Cluster(nodes=1, groups=1))
        self.cluster = self.enterContext(Cluster(secured=True, settings={
            "leaderBalanceDelayMs": 0, "transactionTimeOut": 100,
            "transactionCheckInterval": 200, "transactionCheckMax": 1000}))
        self.cluster.wait_ready()
        self.source.wait_ready()
        self.engine = Engine(self.cluster, GROUP)
        self.begin_ms = now_ms() - 24 * HOUR_MS
        for step in (self.start, self.copy, self.reject_clients, self.carry, self.neighbours,
                     self.abort, self.switch, self.decide_late, self.send_back_late,
                     self.acknowledge_late, self.finish):
            step()

    def kill_leader(self):
        leader = self.cluster.wait_leader(GROUP)
        self.cluster.kill(leader)
        self.cluster.wait_leader(GROUP, other_than=leader)
        self.cluster.start(leader)

    def start(self):
        used = Engine(self.cluster, "broker-b")
        used.create_topic("Used")
        used.ask(Request.SEND_MESSAGE_V2, send_fields("Used", 0, {}), b"x")
        source = {"kind": "apache", "nameservers": self.source.namesrv, "external": True}
        self.assertIn("needs an empty broker group", used.control("start", source, 18).remark)
        for wrong in ({}, source | {"kind": "kafka"}, source | {"nameservers": "nowhere"}):
            self.engine.control("start", wrong, expect=Response.INVALID_PARAMETER)
        self.engine.control("cutover", expect=Response.SYSTEM_ERROR)
        for _ in range(2):
            self.engine.start(self.source.namesrv, accessKey="reader", secretKey=SECRET)
        self.engine.control("start", source, expect=Response.SYSTEM_ERROR)
        self.engine.step("copying", "copying", b"notes", notesRevision=0, stateVersion=1 << 60,
                         displace=self.source.address(1, GROUP))
        self.engine.step("copying", "copying", b"late", notesRevision=0,
                         expect=Response.SYSTEM_ERROR)
        self.engine.ask(Request.RAFTMQ_MIRROR_REPORT, {}, {"lag": 7})
        status = self.engine.status()
        self.assertEqual((status["phase"], status["report"]), ("copying", {"lag": 7}))
        self.assertNotIn(SECRET, json.dumps(status) + "".join(map(self.cluster.log, (1, 2, 3))))

    def copy(self):
        self.engine.create_topic("T")
        # The fourth is the oldest, and all of them say that they are half messages or delayed.
        self.times = [self.begin_ms + step for step in (10, 20, 30, 5, 40, 50)]
        self.copied = [
            stored("T", 0, 100 + i, b"body%d" % i,
                   {"UNIQ_KEY": f"U{i}", "KEYS": f"k{i}", "TRAN_MSG": "true", "DELAY": "18"},
                   store_ms, position=1000 * i, sys_flag=0x10 * (i == 2), reconsumed=i)
            for i, store_ms in enumerate(self.times)]
        self.assertEqual(self.engine.put("T", 0, 100, self.copied[:4]).fields["next"], "104")
        self.kill_leader()
        for offset, some in ((100, self.copied[:4]), (105, self.copied[5:])):
            fields = self.engine.put("T", 0, offset, some, expect=Response.SYSTEM_ERROR).fields
            self.assertEqual((fields["status"], fields["next"]), (MIRROR_OFFSET, "104"))
        self.engine.put("T", 0, 104, self.copied[5:], expect=Response.MESSAGE_ILLEGAL)
        self.engine.put("T", 0, 104, self.copied[4:])
        with self.cluster.connect(GROUP) as connection:
            found = read_queue(connection, "T", 0)
            self.assertEqual([(m.queue_offset, m.store_ms, m.body, m.properties["DELAY"])
                              for m in found],
                             [(100 + i, at, b"body%d" % i, "18")
                              for i, at in enumerate(self.times)])
            for step, offset in ((0, 100), (11, 101), (25, 102), (31, 104), (50, 105)):
                self.assertEqual(connection.invoke(Request.SEARCH_OFFSET_BY_TIMESTAMP, {
                    "topic": "T", "queueId": "0", "timestamp": str(self.begin_ms + step),
                }).fields["offset"], str(offset))
            by_key = connection.invoke(Request.QUERY_MESSAGE, {
                "topic": "T", "key": "k1", "maxNum": "8", "beginTimestamp": str(self.times[1]),
                "endTimestamp": str(self.times[1])})
            self.assertEqual([m.store_ms for m in messages(by_key.body)], [self.times[1]])
        (queue,) = json.loads(self.engine.ask(Request.RAFTMQ_MIRROR_QUEUES).body)
        self.assertEqual((queue["since"], queue["first"], queue["next"]), (100, 100, 106))

    def reject_clients(self):
        self.cluster.wait_applied()
        for node in self.cluster.nodes:
            with self.cluster.connect(GROUP, node) as client:
                for code, fields in (
                        (Request.SEND_MESSAGE_V2, send_fields("T", 0, {})),
                        (Request.END_TRANSACTION, decision(1, 1)),
                        (Request.UPDATE_CONSUMER_OFFSET, {"topic": "T", "consumerGroup": "G"}),
                        (Request.DELETE_TOPIC_IN_BROKER, {"topic": "T"})):
                    response = client.invoke(code, fields, b"x",
                                             expect=Response.SERVICE_NOT_AVAILABLE)
                    self.assertEqual(response.fields["status"], MIRRORING, code)
        self.assertEqual(route_of(self.source, GROUP), {"0": self.source.address(1, GROUP)})
        # Operators find the group at its own nameserver, and clients do not.
        self.cluster.wait_ready()
        with self.cluster.open(self.cluster.namesrv) as nameserver:
            self.assertEqual(nameserver.invoke(Request.GET_ROUTEINFO_BY_TOPIC, {"topic": "T"},
                                               expect=None).code, Response.TOPIC_NOT_EXIST)

    def carry(self):
        due_ms = now_ms() - 1000
        some = [
            record(OFFSET, group="G", topic="T", offset=103),
            record(OFFSET, group="Ahead", topic="T", offset=500),
            record(POP, group="G", topic="T", offset=101, key=777, time_ms=now_ms() + HOUR_MS),
            record(POP, group="G", topic="T", offset=102, key=777, time_ms=due_ms),
            record(HALF, key=5000, offset=7, message=half("late")),
            record(HALF, key=5100, offset=8, count=3, message=half("asked", b"asked")),
            record(HALF, key=5200, offset=9, message=half("withdrawn")),
            record(DELAY, key=6000, time_ms=due_ms, message=stored("T", 1, 0, b"due", {})),
            record(DELAY, key=6100, time_ms=due_ms, message=stored("T", 1, 0, b"recalled", {}))]
        self.engine.carry(*some)
        self.kill_leader()
        self.engine.carry(*some, record(WITHDRAW, key=5200), record(WITHDRAW, key=6100))
        self.assertEqual(self.engine.status()["carried"], {"halves": 2, "delays": 1, "pops": 2})
        page = self.engine.ask(Request.RAFTMQ_MIRROR_CARRIED, {"max": 2})
        rest = self.engine.ask(Request.RAFTMQ_MIRROR_CARRIED, {"after": page.fields["after"]})
        self.assertEqual([r["key"] for r in records(page.body + rest.body)], [5000, 5100, 6000])
        with self.cluster.connect(GROUP) as connection:
            self.assertEqual(read_queue(connection, "T", 1), [])

    def neighbours(self):
        other = Engine(self.cluster, "broker-b")
        for topic in ("T", "Marker"):
            other.create_topic(topic)
        pairs = {"TRAN_MSG": "true", "PGROUP": "Payers", "UNIQ_KEY": "elsewhere"}
        sent = other.ask(Request.SEND_MESSAGE_V2, send_fields("T", 0, pairs, "Payers"),
                         b"claimed").fields
        other.ask(Request.END_TRANSACTION,
                  decision(message_position(sent["msgId"]), sent["queueOffset"])
                  | {"fromTransactionCheck": "true"})
        wait_for("a claim that the mirror has granted", lambda: other.ask(
            Request.GET_MAX_OFFSET, {"topic": "T", "queueId": 0}).fields["offset"] == "1")
        self.claim_a_twin(other)
        for name, deletes in (("T", "true"), ("Marker", "false")):
            wait_for("the cluster record", lambda name=name, deletes=deletes: other.ask(
                Request.RAFTMQ_CLUSTER_SPREAD, {"kind": "topic", "name": name, "to": GROUP,
                                                "delete": deletes}, expect=None).code == 0)
        wait_for("both changes", lambda: self.engine.ask(
            Request.GET_TOPIC_CONFIG, {"topic": "Marker"}, expect=None).code == 0)
        self.assertEqual(self.engine.ask(Request.GET_TOPIC_CONFIG,
                                         {"topic": "T"}).fields["rmqUnrouted"],
                         "true")

    def claim_a_twin(self, other):
        """The source committed a first attempt, and the second went to another group."""
        pairs = {"TRAN_MSG": "true", "PGROUP": "Payers", "UNIQ_KEY": "twin"}
        for engine in (self.engine, other):
            engine.create_topic("Twins")
        self.engine.put("Twins", 0, 0,
                        [stored("Twins", 0, 0, b"twin", pairs, now_ms(), sys_flag=8)])
        fields = send_fields("Twins", 0, pairs, "Payers") | {"f": 4, "g": 1600000000000, "h": 5}
        sent = other.ask(Request.SEND_MESSAGE_V2, fields, b"twin").fields
        other.ask(Request.END_TRANSACTION,
                  decision(message_position(sent["msgId"]), sent["queueOffset"])
                  | {"fromTransactionCheck": "true"})
        wait_for("the twin's end", lambda: not json.loads(
            self.cluster.cli("txn", "list", "-b", other.group, "-o", "json")))
        self.assertEqual(
            other.ask(Request.GET_MAX_OFFSET, {"topic": "Twins", "queueId": 0}).fields["offset"],
            "0")

    def abort(self):
        self.engine.control("cutover")
        self.engine.control("abort", stop="true")
        self.engine.step("aborting", "copying", expect=Response.SYSTEM_ERROR)
        self.engine.step("aborting", "stopped")
        self.assertEqual(self.engine.put(
            "T", 0, 106, [], expect=Response.SYSTEM_ERROR).fields["status"], MIRROR_PHASE)
        self.engine.control("start", {"kind": "apache", "nameservers": "127.0.0.1:1"},
                            expect=Response.TOPIC_EXIST_ALREADY)
        self.engine.start(self.source.namesrv)
        self.assertEqual(self.engine.status()["messages"], 7)

    def wait_routed(self):
        for cluster in (self.source, self.cluster):
            wait_for("the route", lambda cluster=cluster: (
                (leader := self.cluster.leader(GROUP)) and
                route_of(cluster, GROUP).get("0") == self.cluster.address(leader, GROUP)))

    def switch(self):
        self.engine.cut_over()
        self.wait_routed()
        self.kill_leader()
        self.wait_routed()
        self.assertEqual(self.engine.put(
            "T", 0, 106, [], expect=Response.SYSTEM_ERROR).fields["status"], MIRROR_PHASE)
        self.engine.id = None
        # G has popped up to 103. A consumer that pulls begins with what is not acknowledged.
        for group, offset in (("G", "101"), ("Ahead", "106")):
            self.assertEqual(self.engine.ask(Request.QUERY_CONSUMER_OFFSET, {
                "topic": "T", "queueId": 0, "consumerGroup": group}).fields["offset"], offset)
        sent = self.engine.ask(Request.SEND_MESSAGE_V2, send_fields("T", 0, {"UNIQ_KEY": "own"}),
                               b"own").fields
        self.assertEqual(sent["queueOffset"], "106")

    def decide_late(self):
        pairs = {"TRAN_MSG": "true", "PGROUP": "Payers", "UNIQ_KEY": "ours"}
        ours = self.engine.ask(Request.SEND_MESSAGE_V2,
                               send_fields("T", 1, pairs, "Payers") | {"f": 4}, b"ours").fields
        position = message_position(ours["msgId"])
        for wrong in (decision(position, 0), decision(position, 3), decision(5000, 8),
                      decision(5200, 9)):
            response = self.engine.ask(Request.END_TRANSACTION, wrong, expect=Response.SYSTEM_ERROR)
            self.assertEqual(response.fields["status"], FOREIGN_POSITION)
        self.engine.ask(Request.END_TRANSACTION, decision(position, ours["queueOffset"], 12))
        for _ in range(2):
            self.engine.ask(Request.END_TRANSACTION, decision(5000, 7))
        self.cluster.wait_ready()
        with self.cluster.connect(GROUP) as producer:
            producer.invoke(Request.HEART_BEAT, {},
                            {"clientID": "p", "producerDataSet": [{"groupName": "Payers"}]})
            check = producer.unasked.pop() if producer.unasked else producer.receive()
            (asked,) = messages(check.body)
            self.assertEqual((asked.body, asked.properties["TRANSACTION_CHECK_TIMES"]),
                             (b"asked", "4"))
            producer.invoke(Request.END_TRANSACTION, decision(
                check.fields["commitLogOffset"], check.fields["tranStateTableOffset"],
            ) | {"fromTransactionCheck": "true"})
            wait_for("both commits and the delay", lambda: sorted(
                m.body for m in read_queue(producer, "T", 1)) == [b"asked", b"due", b"half"])

    def send_back_late(self):
        with self.cluster.connect(GROUP) as consumer:
            (second,) = messages(pull(consumer, "T", 0, 101, count=1).body)
        back = {"group": "G", "delayLevel": -1, "offset": second.position}
        for other in ("U0", f"0A00000900002A9F{second.position:016X}"):
            response = self.engine.ask(Request.CONSUMER_SEND_MSG_BACK,
                                       back | {"originMsgId": other}, expect=Response.SYSTEM_ERROR)
            self.assertEqual(response.fields["status"], FOREIGN_POSITION)
        self.engine.ask(Request.CONSUMER_SEND_MSG_BACK, back | {"originMsgId": "U1"})
        with self.cluster.connect(GROUP) as consumer:
            self.assertEqual([m.body for m in read_queue(consumer, "%DLQ%G", 0)], [b"body1"])

    def acknowledge_late(self):
        queue = {"consumerGroup": "G", "topic": "T", "queueId": 0}
        for pop_ms, code in ((778, Response.NO_MESSAGE), (777, Response.SUCCESS),
                             (777, Response.NO_MESSAGE)):
            self.engine.ask(Request.ACK_MESSAGE, queue | {
                "offset": 101, "extraInfo": f"100 {pop_ms} 60000 0 0 {GROUP} 0 101"}, expect=code)
        popped = self.engine.ask(Request.POP_MESSAGE, queue | {
            "maxMsgNums": 32, "invisibleTime": 60000, "pollTime": 0, "initMode": 0,
            "bornTime": now_ms()})
        self.assertEqual([m.queue_offset for m in messages(popped.body)], list(range(102, 107)))

    def finish(self):
        self.source.stop(1)
        self.engine.control("finish")
        wait_for("the group to leave", lambda: not route_of(self.source, GROUP))
        self.assertIsNone(self.engine.status()["source"])
        self.engine.control("start", {"kind": "raftmq", "nameservers": self.source.namesrv}, 18)
        wait_for("equal states", lambda: len({
            (self.cluster.status(node, GROUP, True) or {}).get("stateHash")
            for node in self.cluster.nodes} | {0} - {None}) == 2)


class EncryptedSource(unittest.TestCase):
    def test_the_group_registers_at_a_nameserver_that_requires_a_certificate(self):
        source = Cluster(nodes=0)
        certificate, key = make_certificate(source.directory, "both")
        source.nameserver_settings = {
            "tls.server.mode": "enforcing", "tls.server.need.client.auth": "require",
            "tls.server.certPath": certificate, "tls.server.keyPath": key,
            "tls.server.trustCertPath": certificate}
        source.tls = ssl.create_default_context(cafile=certificate)
        source.tls.check_hostname = False
        source.tls.load_cert_chain(certificate, key)
        self.enterContext(source)
        cluster = self.enterContext(Cluster(nodes=1, groups=1, secured=True, settings={
            "tls.client.certPath": certificate, "tls.client.keyPath": key}))
        cluster.wait_ready()
        engine = Engine(cluster, GROUP)
        engine.start(source.namesrv, tls=True, tlsTrust=certificate)
        engine.cut_over()
        wait_for("the route", lambda: route_of(source, GROUP) == {"0": cluster.address(1, GROUP)})


def listed(engine, kind, **fields):
    """All pages of a listing, and the last `after`."""
    pages = []
    while not pages or pages[-1].fields["more"] == "true":
        after = {"after": pages[-1].fields["after"]} if pages else {}
        pages.append(engine.ask(Request.RAFTMQ_MIRROR_PENDING, {"kind": kind} | fields | after))
    return [page.body for page in pages], pages[-1].fields.get("after")


class RaftmqAsSource(unittest.TestCase):
    def test_a_standby_takes_over_what_waits(self):
        sites = [self.enterContext(Cluster(nodes=1, groups=1,
                                           secured=True, settings={"recallMessageEnable": "true"}))
                 for _ in range(2)]
        for site in sites:
            site.wait_ready()
        source, standby = (Engine(site, GROUP) for site in sites)
        standby.start(sites[0].namesrv, "raftmq")
        for engine in (source, standby):
            engine.create_topic("T")
            engine.create_topic("L", attributes="+message.type=LITE")
        client = self.enterContext(sites[0].connect(GROUP))

        def send(body, topic="T", **pairs):
            return client.send(send_fields(topic, 0, pairs, "Payers"), body).fields

        later = {"TIMER_DELIVER_MS": now_ms() + HOUR_MS}
        halves = [send(b"half%d" % i, TRAN_MSG="true", PGROUP="Payers", **more)
                  for i, more in enumerate(({}, {}, later, {}))]
        timers = [send(b"timer", **later) for _ in range(300)]
        for i in range(3):
            send(b"plain%d" % i)
        send(b"light", "L", **{"__LITE_TOPIC": "one"})
        send(b"queued", INNER_MULTI_DISPATCH="%LMQ%q")
        source.ask(Request.UPDATE_CONSUMER_OFFSET,
                   {"topic": "%LMQ%q", "queueId": 0, "commitOffset": 1,
                    "consumerGroup": "%LMQ%g"})
        source.ask(Request.POP_MESSAGE,
                   {"consumerGroup": "G", "topic": "T", "queueId": 0, "initMode": 0,
                    "maxMsgNums": 2, "invisibleTime": HOUR_MS, "pollTime": 0,
                    "bornTime": now_ms()})
        pages, after = listed(source, "waiting")
        self.assertEqual([len(records(page)) for page in pages], [256, 48])
        for page in pages:
            standby.carry(page)

        ends = [decision(message_position(sent["msgId"]), sent["queueOffset"]) for sent in halves]
        for end in (ends[0], ends[1] | {"commitOrRollback": "12"}, ends[2]):
            source.ask(Request.END_TRANSACTION, end)
        source.ask(Request.RECALL_MESSAGE,
                   {"topic": "T", "recallHandle": timers[0]["recallHandle"]})
        send(b"new timer", **later)
        source.ask(Request.RAFTMQ_MIRROR_FENCE, {"state": "fenced"})
        self.assertEqual(source.ask(Request.END_TRANSACTION, ends[3],
                                    expect=Response.SERVICE_NOT_AVAILABLE).fields["status"], FENCED)
        pages, _ = listed(source, "waiting", after=after)
        self.assertEqual([len(records(page)) for page in pages], [1])
        changes = source.ask(Request.RAFTMQ_MIRROR_PENDING, {"kind": "probe"},
                             standby.ask(Request.RAFTMQ_MIRROR_CARRIED).body)
        self.assertEqual([r["kind"] for r in records(changes.body)], [WITHDRAW] * 4 + [DELAY])
        for topic in "TL":
            standby.put(topic, 0, 0, [pull(client, topic, 0, 0).body])
        for page in [*pages, changes.body, *listed(source, "offsets")[0],
                     *listed(source, "popped")[0]]:
            standby.carry(page)
        self.assertEqual(standby.status()["carried"], {"halves": 1, "delays": 301, "pops": 2})
        lowest = records(listed(source, "offsets", unacknowledged="true")[0][0])
        self.assertEqual([r["offset"] for r in lowest if r["queue"] == 0], [0])

        standby.control("promote")
        standby.id = None
        standby.ask(Request.END_TRANSACTION, ends[3])
        standby.ask(Request.RECALL_MESSAGE,
                    {"topic": "T", "recallHandle": timers[1]["recallHandle"]})
        waiting = standby.ask(Request.RAFTMQ_LIST_DELAYED, {"topic": "T", "maxNum": 1})
        self.assertEqual(json.loads(waiting.body)["waiting"], 300)
        with sites[1].connect(GROUP) as consumer:
            self.assertEqual([m.body for m in read_queue(consumer, "T", 0)],
                             [b"plain0", b"plain1", b"plain2", b"queued", b"half0", b"half3"])
            self.assertEqual([m.body for m in read_queue(consumer, "%LMQ%q", 0)], [b"queued"])
        self.assertEqual(standby.ask(Request.QUERY_CONSUMER_OFFSET, {
            "topic": "%LMQ%q", "queueId": 0, "consumerGroup": "%LMQ%g"}).fields["offset"], "1")
        self.assertIn(b'"one"',
                      standby.ask(Request.RAFTMQ_LITE_LIST, {"topic": "L", "max": 9}).body)
        source.ask(Request.RAFTMQ_MIRROR_FENCE, {"state": "none"})
        send(b"taken again")
