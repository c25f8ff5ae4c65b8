"""Data and running clusters of the first release move to this build."""

import json
import threading
import time
import unittest

import released
from cluster import Cluster, wait_for
from remoting import RemotingError, message_position, read_queue, send_fields

MIB = 1024 * 1024
QUERY_OFFSET, UPDATE_OFFSET, END_TRANSACTION, LOCK, SEND, RECALL = 14, 15, 37, 41, 310, 370
OFFSET = {"consumerGroup": "Pull", "topic": "T", "queueId": "0"}


def old_cluster(**options):
    """A cluster that starts the released broker, and the path of this build's."""
    old = released.program("raftmq-broker")
    cluster = Cluster(**options)
    new, cluster.broker_program = cluster.broker_program, old
    return cluster, new


def levels(cluster):
    """Waits until the cluster is healthy."""
    def healthy():
        said = cluster.cli("cluster", "status", "-o", "json", expect=None)
        groups = json.loads(said) if said.startswith("[") else []
        return len(groups) == cluster.group_count and all(g["healthy"] for g in groups) and groups

    return {group["featureLevel"] for group in wait_for("a healthy cluster", healthy, 60)}


def takes_lock(connection, client):
    queue = {"topic": "T", "brokerName": "broker-a", "queueId": 0}
    body = json.dumps({"consumerGroup": "Ordered", "clientId": client, "mqSet": [queue]})
    return bool(json.loads(connection.invoke(LOCK, {}, body.encode()).body)["lockOKMQSet"])


class Sender(threading.Thread):
    """Sends to one group through each node in turn, so that both releases forward to each other."""

    def __init__(self, cluster, group):
        super().__init__(daemon=True)
        self.cluster, self.group = cluster, group
        self.acknowledged = []
        self.stopping = threading.Event()

    def run(self):
        number = 0
        while not self.stopping.wait(0.005):
            number += 1
            try:
                with self.cluster.connect(self.group, number % 3 + 1) as connection:
                    connection.invoke(SEND, send_fields("T", 0, {}), b"%d" % number)
                self.acknowledged.append(b"%d" % number)
            except (OSError, RemotingError):
                continue


class Upgrade(unittest.TestCase):
    def test_a_rolling_upgrade_and_a_rollback_under_load_lose_nothing(self):
        cluster, new = old_cluster()
        old = cluster.broker_program
        senders = [Sender(cluster, group) for group in cluster.group_names]

        def all_groups_take_writes():
            counts = {sender: len(sender.acknowledged) for sender in senders}
            wait_for("sends", lambda: all(len(s.acknowledged) > n + 10 for s, n in counts.items()))

        def restart(node, program):
            self.assertEqual(cluster.stop(node), 0)
            all_groups_take_writes()
            cluster.broker_program = program
            cluster.start(node)
            cluster.wait_ready()
            all_groups_take_writes()

        with cluster:
            cluster.wait_ready()
            cluster.create_topic("T")
            for sender in senders:
                self.addCleanup(sender.stopping.set)
                sender.start()
            for node, program in ((1, new), (2, new), (1, old), (3, new)):
                restart(node, program)
                self.assertEqual(levels(cluster), {1})
            restart(1, new)
            wait_for("feature level 3", lambda: levels(cluster) == {3})
            all_groups_take_writes()
            for sender in senders:
                sender.stopping.set()
                sender.join()
                with cluster.connect(sender.group) as connection:
                    stored = {message.body for message in read_queue(connection, "T", 0)}
                self.assertEqual(set(sender.acknowledged) - stored, set())

            cluster.stop(3)
            cluster.broker_program = old
            cluster.start(3)
            wait_for("a rejection", lambda: "below the group's feature level" in cluster.log(1))

    def test_data_of_the_first_release_opens_whole(self):
        cluster, new = old_cluster(nodes=1, groups=1, settings={
            "logSizeMax": 128 * MIB, "checkpointIntervalMs": 200, "recallMessageEnable": "true",
            "lockMaxLiveTime": 600000})
        with cluster:
            cluster.wait_ready()
            cluster.create_topic("T")
            with cluster.connect("broker-a") as connection:
                for _ in range(70):
                    connection.send(send_fields("Ballast", 0, {}), bytes(3 * MIB))
                wait_for("a trimmed log", lambda: cluster.status(1, "broker-a")["firstIndex"] > 1)
                connection.send(send_fields("T", 0, {"KEYS": "key"}), b"plain")
                popped = json.loads(cluster.cli("message", "pop", "T", "Pop", "-o", "json",
                                                "--invisible-ms", "600000"))
                fields = send_fields("T", 1, {"TRAN_MSG": "true", "PGROUP": "P", "UNIQ_KEY": "H"})
                half = connection.send({**fields, "f": "4"}, b"half").fields
                tomorrow = {"TIMER_DELIVER_MS": int(time.time() + 86400) * 1000, "UNIQ_KEY": "D"}
                timer = connection.send(send_fields("T", 3, tomorrow), b"tomorrow").fields
                connection.invoke(UPDATE_OFFSET, {**OFFSET, "commitOffset": "1"})
                self.assertTrue(takes_lock(connection, "holder"))
                connection.send(send_fields("T", 2, {"TIMER_DELAY_MS": 2000}), b"soon")
            cluster.stop(1)
            cluster.broker_program = new
            cluster.settings["featureLevelMax"] = 1
            cluster.start(1)
            self.assertEqual(levels(cluster), {1})
            cluster.kill(1)
            del cluster.settings["featureLevelMax"]
            cluster.start(1)
            wait_for("feature level 3", lambda: levels(cluster) == {3})

            self.assertIn("plain", cluster.cli("message", "query", "T", "key", "-o", "json"))
            cluster.cli("message", "ack", "T", "Pop", popped[0]["handle"])
            with cluster.connect("broker-a") as connection:
                self.assertEqual(connection.invoke(QUERY_OFFSET, OFFSET).fields["offset"], "1")
                self.assertFalse(takes_lock(connection, "other"))
                connection.invoke(RECALL, {"producerGroup": "P", "topic": "T",
                                           "recallHandle": timer["recallHandle"]})
                connection.invoke(END_TRANSACTION, {
                    "producerGroup": "P", "tranStateTableOffset": half["queueOffset"],
                    "commitLogOffset": str(message_position(half["msgId"])),
                    "commitOrRollback": "8", "msgId": "H"})
                wait_for("the delayed message", lambda: read_queue(connection, "T", 2))
                self.assertEqual([[m.body for m in read_queue(connection, "T", q)]
                                  for q in range(4)], [[b"plain"], [b"half"], [b"soon"], []])
            self.assertNotIn("ERROR", cluster.log(1))
