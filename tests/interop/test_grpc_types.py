"""Priority messages with the gRPC SDKs, through the loss of a leader."""

import unittest

from grpc_cluster import Sdk, SecuredGrpcCluster, require

# isort: split
from cluster import wait_for
from secured import secret_of
from tier import long_only

TIMEOUT = 20  # Of a request. A cold SDK on a busy machine exceeds the default of 3 seconds.


class Types:
    """The SDK `name` talks to one node, and another one that leads a broker group is killed."""

    @classmethod
    def setUpClass(cls):
        require(cls.name)
        cls.cluster = cls.enterClassContext(SecuredGrpcCluster())
        cls.cluster.wait_ready()
        cls.cluster.add_user("shop", "Pub,Sub", "Topic:T-*", "Group:G-*")

    def agent(self):
        sdk = self.enterContext(Sdk(self.name, self.cluster.directory))
        sdk.run("connect", self.cluster.endpoints(1), TIMEOUT, "shop", secret_of("shop"))
        return sdk

    def kill_a_leader(self):
        cluster = self.cluster
        node = wait_for("a leader on another node", lambda: next(
            (node for node in map(cluster.leader, cluster.group_names) if node != 1), None))
        cluster.kill(node)
        self.addCleanup(cluster.wait_ready)
        self.addCleanup(cluster.start, node)

    def send(self, sdk, topic, bodies):
        for body in bodies:
            wait_for("a send", lambda body=body: not sdk.attempt("send", topic, body), 90)

    def test_priority(self):
        cluster, topic = self.cluster, "T-ranked"
        cluster.cli("topic", "create", topic, "-q", "4", "-A", "+message.type=PRIORITY")
        sdk = self.agent()
        sdk.run("producer", topic)
        # Node.js takes priority 0 for none.
        bodies = [f"rank:{(1, 9, 2, 3)[number % 4]}:{number}" for number in range(24)]
        self.send(sdk, topic, bodies[:12])
        self.kill_a_leader()
        self.send(sdk, topic, bodies[12:])
        for group, kind in ("G-ranked", "simple"), ("G-pushed", "push"):
            sdk.run(kind, group, topic)
            sdk.wait_received(group, bodies)
        places = {}
        for (broker, queue), messages in cluster.stored(topic).items():
            for body in (message.body.decode() for message in messages):
                self.assertEqual(queue, min(int(body.split(":")[1]), 3))
                places.setdefault(body, []).append((broker, queue))
        # A broker group that is slow to respond is left out of the ranking, and a retried send may
        # be in two of them.
        order = [places[body][0] for body in dict.fromkeys(sdk.received("G-ranked"))
                 if len(places[body]) == 1]
        for name in cluster.group_names:
            queues = [queue for broker, queue in order if broker == name]
            self.assertEqual(queues, sorted(queues, reverse=True))


class Java(Types, unittest.TestCase):
    name = "java"


@long_only
class Python(Types, unittest.TestCase):
    name = "python"


@long_only
class Node(Types, unittest.TestCase):
    name = "node"
