"""Priority messages and lite topics with the gRPC SDKs, through the loss of a leader."""

import json
import unittest

import pytest

from tests.integration.remoting import send_fields
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import secret_of
from tests.testkit.stock.grpc_sdks import Sdk, require

TIMEOUT = 20  # Of a request. A cold SDK on a busy machine exceeds the default of 3 seconds.


class Types:
    """The SDK `name` talks to one node, and another one that leads a broker group is killed."""

    @classmethod
    def setUpClass(cls):
        require(cls.name)
        cls.cluster = cls.enterClassContext(Cluster(secured=True, grpc=True))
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

    def lag(self, topic, group, name):
        rows = json.loads(self.cluster.cli("topic", "lite", topic, "-g", group, "-ojson"))
        return sum(row["lag"] for row in rows if row["name"] == name)

    def test_lite(self):
        cluster, topic = self.cluster, "T-chats"
        names = [f"chat-{number}" for number in range(17, 23)]
        groups = [f"G-{kind}" for kind in self.lite_kinds]
        cluster.cli("topic", "create", topic, "-q", "2", "-A", "+message.type=LITE")
        first, second = self.agent(), self.agent()
        for group, kind in zip(groups, self.lite_kinds, strict=True):
            cluster.cli("group", "create", group, "--orderly",
                        "-A", f"+lite.bind.topic={topic},+lite.sub.model=Exclusive")
            first.run(kind, group, topic)
            for name in names:
                # Python's simple consumer has a quota of 0 until its settings arrive.
                wait_for("a subscription", lambda group=group, name=name: not first.attempt(
                    "subscribe", group, name), 90)
        first.run("producer", topic)
        early = [f"lite:{name}:{step}" for step in ("0", "pause") for name in names]
        self.send(first, topic, [*early, "lite:other:0", "lite:other:1"])
        for group in groups:
            first.wait_received(group, early)

        # The second client takes half of the names, so that any broker group may lose its leader.
        owned = groups[0]
        second.run("lite_push", owned, topic)
        for name in names[:3]:
            wait_for("the acknowledgements", lambda name=name: self.lag(topic, owned, name) == 0)
            second.run("subscribe", owned, name)
        self.kill_a_leader()
        late = [f"lite:{name}:{step}" for step in ("2", "3") for name in names]
        self.send(first, topic, late)
        taken = [body for body in late if body.split(":")[1] in names[:3]]
        second.wait_received(owned, taken)
        for group in groups:
            wanted = [body for body in early + late if group != owned or body not in taken]
            first.wait_received(group, wanted)
            received = list(dict.fromkeys(first.received(group)))
            self.assertEqual(sorted(received, key=lambda body: body.split(":")[1]),
                             sorted(wanted, key=lambda body: body.split(":")[1]), group)
        self.assertCountEqual(set(second.received(owned)), taken)
        self.assertGreaterEqual(self.lag(topic, owned, "other"), 2)
        self.check_more(first, second, owned)

    def test_a_replay_goes_to_the_owner_of_its_lite_topic(self):
        cluster, topic, group = self.cluster, "T-replayed", "G-replayed"
        cluster.cli("topic", "create", topic, "-q", "1", "-b", "broker-a",
                    "-A", "+message.type=LITE")
        cluster.cli("group", "create", group, "--orderly",
                    "-A", f"+lite.bind.topic={topic},+lite.sub.model=Exclusive")
        owners = {"chat-1": self.agent(), "chat-2": self.agent()}
        bodies = {name: [f"lite:{name}:{step}" for step in range(4)] for name in owners}
        with cluster.connect("broker-a") as connection:
            for name, sdk in owners.items():
                sdk.run("lite_push", group, topic)
                sdk.run("subscribe", group, name)
                for body in bodies[name]:
                    letter = {"UNIQ_KEY": body, "RETRY_TOPIC": topic, "__LITE_TOPIC": name}
                    connection.send(send_fields(f"%DLQ%{group}", 0, letter), body.encode())
        cluster.cli("dlq", "replay", group, "--all")
        wait_for("all replays",
                 lambda: sum(len(sdk.received(group)) for sdk in owners.values()) >= 8, 60)
        for name, sdk in owners.items():
            self.assertCountEqual(sdk.received(group), bodies[name])

    def check_more(self, first, second, group):
        """What only some SDKs have."""
        del first
        second.run("subscribe", group, "other", 1)
        second.wait_received(group, ["lite:other:1"])
        self.assertNotIn("lite:other:0", second.received(group))


class Java(Types, unittest.TestCase):
    name = "java"
    lite_kinds = ("lite_push", "lite_simple")

    def check_more(self, first, second, group):
        super().check_more(first, second, group)
        wait_for("the notices", lambda: not first.attempt("subscribed", group) and
                 first.events["subscribed"][-1] == ["chat-20,chat-21,chat-22"], 90)


@pytest.mark.ci
class Python(Types, unittest.TestCase):
    name = "python"
    lite_kinds = ("lite_push", "lite_simple")

    def check_more(self, first, second, group):
        """It has no start offsets, and ignores the notice of an eviction."""


@pytest.mark.long
class Node(Types, unittest.TestCase):
    name = "node"
    lite_kinds = ("lite_push",)
