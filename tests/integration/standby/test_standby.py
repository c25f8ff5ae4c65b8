"""A raftmq cluster mirrors another: a planned cut-over, and a promotion after the source's loss."""

import json
import unittest

from tests.testkit.clients.consumers import Running
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request, Response
from tests.testkit.mirrors.mirror import FENCED
from tests.testkit.mirrors.mirroring import (
    COMMIT,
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
    send,
    send_half,
    send_timer,
)

PLANNED, LOST = "broker-a", "broker-b"


class Standby(unittest.TestCase):
    def test_a_cut_over_and_a_promotion(self):
        self.source = self.enterContext(Cluster(nodes=1, groups=2, secured=True))
        self.standby = Cluster(groups=2, secured=True)
        # The source's nameservers take a registration only with their cluster key.
        self.standby.key_file.write_text(self.source.key_file.read_text())
        self.enterContext(self.standby)
        self.source.wait_ready()
        self.standby.wait_ready()
        for topic in ("Orders", "Pending", "Jobs"):
            self.source.create_topic(topic, 2)
        self.mirrors = {group: Mirror(self.standby, group) for group in (PLANNED, LOST)}
        self.halves = {}
        self.in_flight = {}
        for group, mirror in self.mirrors.items():
            mirror.begin(self.source.namesrv, "raftmq", "admin")
            self.fill(group)
        for group in self.mirrors:
            self.follow(group)
        self.mirrors[PLANNED].kill_leader()
        self.cut_over()
        self.promote()

    def connect(self, cluster, group):
        return self.enterContext(cluster.connect(group))

    def fill(self, group):
        old = self.connect(self.source, group)
        for number in range(100):
            send(old, "Orders", number % 2, f"order-{number}")
        commit_offset(old, "Billing", "Orders", 1, 17)
        self.halves[group] = {key: send_half(old, "Pending", f"{key}-{group}")
                              for key in ("open", "committed", "rolled-back")}
        send_timer(old, "Pending", "timer", HOUR_MS)
        for key in ("acknowledged", "in-flight"):
            send(old, "Jobs", 0, key)
        frame, popped = pop(old, "Workers", "Jobs", 2, HOUR_MS)
        acknowledge(old, "Workers", frame, popped[0], 0, group)
        self.in_flight[group] = frame, popped[1], 0
        send(old, "Jobs", 0, "new")

    def follow(self, group):
        mirror = self.mirrors[group]
        old = self.connect(self.source, group)
        mirror.wait("what waits", lambda status: (
            status["carried"]["halves"], status["carried"]["delays"]) == (3, 1))
        send_timer(old, "Orders", "soon", 1000)
        decide(old, self.halves[group]["committed"], COMMIT)
        decide(old, self.halves[group]["rolled-back"], ROLLBACK)
        mirror.wait("what has ended", lambda status: (
            status["messages"], status["carried"]["halves"], status["carried"]["delays"])
            == (105, 1, 1))
        new = self.connect(self.standby, group)
        wait_for("the offsets", lambda: (offset_of(new, "Billing", "Orders", 1),
                                         offset_of(new, "Workers", "Jobs", 0)) == (17, 1))
        for queue in range(2):
            self.assertEqual(essence(new, "Orders", queue), essence(old, "Orders", queue))

    def check_served(self, group, popped):
        new = self.connect(self.standby, group)
        self.assertEqual(send(new, "Orders", 1, "fresh").fields["queueOffset"], "50")
        self.assertEqual(keys(new, "Orders").count("soon"), 1)
        self.assertEqual(offset_of(new, "Billing", "Orders", 1), 17)
        for key, half in self.halves[group].items():
            new.invoke(Request.END_TRANSACTION, half | {"commitOrRollback": str(COMMIT)},
                       expect=Response.SUCCESS if key == "open" else None)
        # This replica may have handed leadership back, and then applies the commit later.
        wait_for("the commit", lambda: f"open-{group}" in keys(new, "Pending"))
        self.assertEqual(keys(new, "Pending"), [f"committed-{group}", f"open-{group}"])
        delays = new.invoke(Request.RAFTMQ_LIST_DELAYED, {"topic": "Pending", "maxNum": "10"})
        self.assertEqual(json.loads(delays.body)["waiting"], 1)
        self.assertEqual([message.properties["UNIQ_KEY"]
                          for message in pop(new, "Workers", "Jobs", 10, HOUR_MS)[1]], popped)

    def cut_over(self):
        old = self.connect(self.source, PLANNED)
        self.mirrors[PLANNED].control("cutover")
        self.mirrors[PLANNED].wait_end()
        self.assertEqual(send(old, "Orders", 0, "stale", expect=None).fields["status"], FENCED)
        own = [self.standby.address(node, PLANNED) for node in self.standby.nodes]
        with self.source.open(self.source.namesrv) as nameserver:
            wait_for("the route", lambda: any(
                f'"0":"{address}"'.encode() in nameserver.invoke(
                    Request.GET_BROKER_CLUSTER_INFO).body for address in own))
        self.check_served(PLANNED, ["new"])
        acknowledge(self.connect(self.standby, PLANNED), "Workers", *self.in_flight[PLANNED])

    def promote(self):
        self.source.kill(1)
        mirror = self.mirrors[LOST]
        mirror.wait("a problem", lambda status: status["report"].get("problems"))
        mirror.control("promote")
        self.check_served(LOST, ["in-flight", "new"])
        # This consumer has read three messages at the source that the standby never got.
        new = self.connect(self.standby, LOST)
        offsets = [int(send(new, "Orders", 0, f"after-{number}").fields["queueOffset"])
                   for number in range(5)]
        self.assertEqual(len(Running("Shipping", "Orders", offsets[3]).catch_up(new)), 5)
        self.source.start(1)
        wait_for("the returned source's fence",
                 lambda: Mirror(self.source, LOST).status()["fence"] == "replaced")
        mirror.wait("no problem", lambda status: status["report"].get("problems") == [])
