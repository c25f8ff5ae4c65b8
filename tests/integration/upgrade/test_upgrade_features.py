"""A secured cluster of release 0.3 upgrades node by node, with that release's features in use."""

import json
import unittest

from tests.integration.remoting import messages, pull, send_fields
from tests.testkit.archive import backups
from tests.testkit.archive.archives import DirectoryArchive
from tests.testkit.archive.history import A, History
from tests.testkit.clients.operations import DISPATCH, LITE, call, end, pop, send_half
from tests.testkit.cluster import FEATURE_LEVEL, METADATA_GROUP, Cluster, wait_for
from tests.testkit.clusters import released
from tests.testkit.clusters.record import wait_current
from tests.testkit.clusters.secured import Signed
from tests.testkit.clusters.upgrading import levels, state_hashes
from tests.testkit.codes import Request, Response
from tests.testkit.mirrors import mirroring

TOPICS = {"Bulk": ("--retention", "2s"), "Audit": ("--retention", "unlimited"), "Plain": (),
          "Paid": (), "Jobs": ("-q", "4", "-A", "+message.type=PRIORITY"),
          "Chats": ("-A", "+message.type=LITE"), "Once": ("-A", "+unique.key.window=3600")}
STAGES = "old", "one-new", "two-new", "new"


class FromThirdRelease(History, unittest.TestCase):
    def start_released(self, **options):
        cluster = Cluster(secured=True, **options)
        self.new_program = cluster.broker_program
        cluster.broker_program = released.program("raftmq-broker", 3)
        self.enterContext(cluster).wait_ready()
        return cluster

    def upgrade(self, cluster, node):
        self.assertEqual(cluster.stop(node), 0)
        cluster.broker_program = self.new_program
        cluster.start(node)
        cluster.wait_ready()

    def configure(self):
        cluster = self.cluster
        wait_current(cluster)
        for topic, options in TOPICS.items():
            cluster.cli("topic", "create", topic, *options)
        cluster.cli("group", "create", "Agents", "-A", "+lite.bind.topic=Chats")
        cluster.cli("config", "set", "autoCreateTopicEnable=false")
        cluster.add_user("payer", "Pub", "Topic:Paid")
        cluster.cli("quota", "set", "--user", "payer", f"transactions={len(STAGES)}")

    def payer(self):
        return Signed(self.cluster.address(self.cluster.wait_leader(A), A), "payer")

    def use_features(self, stage):
        """Returns a pending transaction, a waiting timer and an unacknowledged pop."""
        body = stage.encode()
        with self.cluster.connect(A) as connection, self.payer() as payer:
            connection.send(send_fields("Plain", 0, {DISPATCH: "%LMQ%door"}), body)
            connection.send(send_fields("Chats", 0, {LITE: "room"}), body)
            connection.send(send_fields("Jobs", 0, {"_SYS_MSG_PRIORITY_": 3}), body)
            connection.send(send_fields("Once", 0, {"UNIQ_KEY": "order-1"}), b"once")
            return (send_half(payer, "Paid", stage, body),
                    mirroring.send_timer(connection, "Plain", stage, mirroring.HOUR_MS).fields,
                    *pop(connection, "Workers", "Plain"))

    def check_features(self, held):
        cluster, bodies = self.cluster, [stage.encode() for stage in STAGES]
        with self.payer() as payer, self.assertRaisesRegex(Exception, "quota"):
            send_half(payer, "Paid", "one too many")
        with cluster.connect(A) as connection:
            self.assertEqual([popped.body for _, _, popped in held], bodies)
            for half, timer, popped in held:
                end(connection, half, check=True)
                call(connection, Request.RECALL_MESSAGE, producerGroup="P", topic="Plain",
                     recallHandle=timer["recallHandle"])
                call(connection, Request.ACK_MESSAGE, **popped.receipt)
            connection.invoke(Request.SEND_MESSAGE_V2, send_fields("Absent", 0, {}), b"x",
                              expect=Response.TOPIC_NOT_EXIST)
            dispatched = messages(pull(connection, "%LMQ%door", 0, 0, group="%LMQ%reader").body)
        self.assertEqual([m.body for m in dispatched], bodies)
        wait_for("the commits", lambda: sorted(backups.bodies(cluster, "Paid")) == sorted(bodies))
        self.assertEqual([m.body for m in backups.read(cluster, "Jobs", queue=3)], bodies)
        self.assertEqual(backups.bodies(cluster, "Once"), [b"once"])
        (room,) = json.loads(cluster.cli("topic", "lite", "Chats", "-ojson"))
        self.assertEqual((room["group"], room["end"]), ("Agents", len(STAGES)))
        self.assertEqual(cluster.status(cluster.wait_leader(A), A)["counters"]["delayedWaiting"], 0)

    def test_its_features_work_throughout_and_both_releases_agree_on_the_state(self):
        archive = self.enterContext(DirectoryArchive())
        cluster = self.cluster = self.start_released(settings={
            **archive.settings, "archiveIntervalMs": 300, "checkpointIntervalMs": 200,
            "recallMessageEnable": "true"})
        self.configure()
        self.positions = []
        self.fill(2)
        self.wait_trimmed(1)
        standby = self.start_released(nodes=1, groups=1)
        mirroring.Mirror(standby, A).begin(cluster.namesrv, "raftmq", "admin")

        held = [self.use_features(STAGES[0])]
        for node in 2, 1, 3:  # Node 1 leads, so each release applies the other's entries.
            self.upgrade(cluster, node)
            level = FEATURE_LEVEL if node == 3 else 3
            wait_for(f"feature level {level}", lambda level=level: levels(cluster) == {level})
            held.append(self.use_features(STAGES[len(held)]))
            for group in *cluster.group_names, METADATA_GROUP:
                self.assertEqual(len(state_hashes(cluster, group)), 1)
            self.check_audit(node)
        self.upgrade(standby, 1)
        self.check_features(held)

        with standby.connect(A) as copy, cluster.connect(A) as source:
            for topic in "Audit", "Plain", "Paid":
                wait_for(f"the standby's {topic}", lambda topic=topic: mirroring.essence(
                    copy, topic, 0) == mirroring.essence(source, topic, 0), 60)
        wait_current(cluster)
        backups.wait_archived(cluster)
        backups.tool(cluster, "backup", "verify", "-c", backups.config(cluster))
