"""The default cluster, when an application cannot reach a host or a host has lost its peers."""

import json
import signal
import unittest
from pathlib import Path

from tests.integration.remoting import Connection, encode, messages, send_fields
from tests.testkit.clients.local_agent import LocalAgent
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.secured import Signed, secret_of
from tests.testkit.codes import Request
from tests.testkit.hosts.network import Network

NODES = [f"10.77.0.{number}" for number in (11, 12, 13)]


def cut(one, other):
    """Silently: packets go to a hardware address that no host has."""
    for near, far in (one, other), (other, one):
        near.ip(f"neighbour replace {far.address} lladdr 02:00:00:00:00:99 dev eth0 nud permanent")


def rejoin(one, other):
    for near, far in (one, other), (other, one):
        near.ip(f"neighbour delete {far.address} dev eth0")


def ask(node, code, **fields):
    with Connection(f"{node}:9876", 30) as connection:
        return json.loads(connection.invoke(code, fields).body)


def masters(datas):
    """The host of each group's master, or None."""
    return {data["brokerName"]: data["brokerAddrs"].get("0", "").split(":")[0] or None
            for data in datas}


def leaders(node):
    return masters(ask(node, Request.GET_BROKER_CLUSTER_INFO)["brokerAddrTable"].values())


class Site(unittest.TestCase):
    """The test runs on the application's host."""

    def setUp(self):
        self.network = network = self.enterContext(Network())
        network.init_cluster(*NODES, secure=True)
        self.nodes = [network.add(address, address) for address in NODES]
        self.nameservers = [network.start_nameserver(node) for node in self.nodes]
        self.brokers = [network.start_broker(node, "-sregisterNameServerPeriod=1000",
                                             "-sleaderBalanceDelayMs=1000") for node in self.nodes]
        self.app = network.add("app", "10.77.0.20")
        self.app.wait_healthy()
        self.app.create_topic("Orders")
        login = Path(network.directory, "shop.credentials")
        login.write_text(f"accessKey=shop\nsecretKey={secret_of('shop')}\n", encoding="ascii")
        self.app.cli("user", "create", "shop", "--file", login)
        self.app.cli("acl", "grant", "shop", "Pub,Sub", "Topic:Orders", "Group:G")
        self.enterContext(self.app.entered())

    def connect(self, address):
        return self.enterContext(Signed(address, "shop", timeout=60))

    def wait_at_end(self, address, offset):
        """A consumer whose pull outlasts the test's patience."""
        consumer = self.connect(address)
        consumer.send_raw(encode(Request.PULL_MESSAGE, consumer.sign({
            "consumerGroup": "G", "topic": "Orders", "queueId": "0", "queueOffset": str(offset),
            "maxMsgNums": "1", "sysFlag": "6", "suspendTimeoutMillis": "120000",
            "subscription": "*", "expressionType": "TAG"})))
        return consumer

    def send(self, address, body):
        self.connect(address).send(send_fields("Orders", 0, {}), body)

    def assert_gets(self, consumer, body):
        self.assertEqual([each.body for each in messages(consumer.receive().body)], [body])


class CutLinks(Site):
    def test_an_agent_goes_through_a_follower_to_a_leader_that_it_cannot_reach(self):
        agent = self.enterContext(LocalAgent(self.network.namesrv))
        address = wait_for("the route", lambda: agent.addresses("Orders"))["broker-a"]
        self.send(address, b"direct")
        consumer = self.wait_at_end(address, 1)
        cut(self.app, self.nodes[0])
        self.connect(address).invoke(Request.SEND_MESSAGE_V2, send_fields("Orders", 0, {}),
                                     b"forwarded")
        self.assert_gets(consumer, b"forwarded")
        self.assertEqual(leaders(NODES[1])["broker-a"], NODES[0])

        rejoin(self.app, self.nodes[0])
        wait_for("the leader", lambda: f"group=broker-a master={NODES[0]}:" in agent.log())
        self.assertEqual(agent.metric("failures_total"), 0)

    def test_clients_leave_a_host_that_has_lost_its_peers(self):
        for node in self.nodes[1:]:  # So that the agent begins with the first nameserver.
            cut(self.app, node)
        agent = self.enterContext(LocalAgent(self.network.namesrv))
        address = wait_for("the route", lambda: agent.addresses("Orders"))["broker-a"]
        for node in self.nodes[1:]:
            rejoin(self.app, node)
        self.send(address, b"before")
        consumer = self.wait_at_end(address, 1)
        stock = self.enterContext(Connection(f"{NODES[0]}:9876", 60))
        stock.invoke(Request.GET_ROUTEINFO_BY_TOPIC, {"topic": "Orders"})

        for node in self.nodes[1:]:
            cut(self.nodes[0], node)
        wait_for("a new leader", lambda: leaders(NODES[1])["broker-a"] in NODES[1:])
        self.send(f"{leaders(NODES[1])['broker-a']}:10911", b"after")
        with self.subTest("a consumer behind the agent"):
            self.assert_gets(consumer, b"after")

        wait_for("the leases to end", lambda: not any(leaders(NODES[0]).values()))
        with self.subTest("its nameserver routes to the others"):
            routed = masters(ask(NODES[0], Request.GET_ROUTEINFO_BY_TOPIC,
                                 topic="Orders")["brokerDatas"])
            self.assertEqual({group: host in NODES[1:] for group, host in routed.items()},
                             dict.fromkeys(("broker-a", "broker-b", "broker-c"), True))
        with self.subTest("a stock client is sent to its next nameserver"):
            self.assertRaises(ConnectionError, stock.receive)
        with (self.subTest("one that is slow to ask is answered first"),
              Connection(f"{NODES[0]}:9876", 60) as slow,
              Connection(f"{NODES[0]}:9876", 60) as quick):
            quick.invoke(Request.GET_ROUTEINFO_BY_TOPIC, {"topic": "Orders"})
            self.assertRaises(ConnectionError, quick.receive)
            slow.invoke(Request.GET_ROUTEINFO_BY_TOPIC, {"topic": "Orders"})
        with self.subTest("commands ask the next nameserver"):
            self.app.cli("topic", "create", "Refunds")
            self.app.cli("message", "send", "Refunds", "paid")


class MovedNameserver(Site):
    def test_nodes_reload_its_address_and_commands_ask_the_next_until_then(self):
        moved = self.network.add("moved", "10.77.0.30")
        self.nameservers[0].terminate()
        self.nameservers[0].wait()
        self.network.start_nameserver(moved, f"-sbindAddress={moved.address}", name=NODES[0])
        wait_for("the nameserver", lambda: leaders(moved.address) == {})
        self.network.namesrv = self.network.namesrv.replace(NODES[0], moved.address)
        with self.subTest("commands ask the next nameserver"):
            self.app.cli("topic", "describe", "Orders")
            self.app.cli("message", "send", "Orders", "paid")

        for node, broker in zip(self.nodes, self.brokers, strict=True):
            with Path(self.network.directory, node.name, "broker.conf").open("a") as file:
                file.write(f"namesrvAddr={self.network.namesrv}\n")
            broker.send_signal(signal.SIGHUP)
        wait_for("the leaders", lambda: sum(map(bool, leaders(moved.address).values())) == 3)
        self.assertEqual(len(ask(moved.address, Request.GET_ROUTEINFO_BY_TOPIC,
                                 topic="Orders")["brokerDatas"]), 3)
        for node in self.nodes:
            self.assertNotIn("needs a restart", node.log.read_text())
            self.assertNotIn("broker gone", node.log.read_text())
