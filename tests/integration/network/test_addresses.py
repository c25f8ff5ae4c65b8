"""Nodes that have names, change their IP address, or bind other ports than they advertise."""

import json
import threading
import unittest

import pytest

from tests.integration.ports import port_run
from tests.integration.remoting import Connection, RemotingError, read_queue, send_fields
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request, Response
from tests.testkit.hosts.network import Network, require

PORTS = (10911, 10921, 10931)


class Load(threading.Thread):
    """Sends to every broker group through one node, and remembers what was acknowledged."""

    def __init__(self, client, node):
        super().__init__()
        self.client, self.node = client, node
        self.acknowledged = {port: set() for port in PORTS}
        self.stopping = threading.Event()
        client.network.stack.callback(self.stop)
        self.start()

    def run(self):
        number = 0
        with self.client.entered():
            while not self.stopping.wait(0.01):
                number += 1
                port, body = PORTS[number % len(PORTS)], f"{self.node.name}-{number}".encode()
                try:
                    with Connection(f"{self.node.address}:{port}", timeout=2) as connection:
                        connection.invoke(Request.SEND_MESSAGE_V2, send_fields("T", 0, {}), body)
                except (OSError, RemotingError):
                    continue
                self.acknowledged[port].add(body)

    def wait_progress(self):
        before = {port: len(bodies) for port, bodies in self.acknowledged.items()}
        wait_for(f"sends through {self.node.name}", lambda: all(
            len(self.acknowledged[port]) > count + 5 for port, count in before.items()), 90)

    def stop(self):
        self.stopping.set()
        self.join()

    def stored_on(self, node):
        for port, bodies in self.acknowledged.items():
            with self.client.entered(), Connection(f"{node.address}:{port}") as connection:
                if bodies - {message.body for message in read_queue(connection, "T", 0)}:
                    return False
        return True


class Addresses(unittest.TestCase):
    def change_address(self, restart):
        with Network() as network:
            network.init_cluster("mq1", "mq2", "mq3")
            nodes, brokers = [], []
            for name in ("mq1", "mq2", "mq3"):
                nodes.append(network.add(name))
                network.start_nameserver(nodes[-1])
                brokers.append(network.start_broker(nodes[-1]))
                wait_for("a warning", lambda: "retrying name=mq3" in nodes[0].log.read_text())
            client = network.add("client")
            leaders = [group["leader"].split(":")[0] for group in client.wait_healthy()]
            self.assertCountEqual(leaders, ["mq1", "mq2", "mq3"])
            client.create_topic("T")
            loads = [Load(client, node) for node in nodes[:2]]
            loads[1].wait_progress()

            nodes[1].move("10.77.0.99")
            if restart:
                brokers[1].kill()
                brokers[1].wait()
                network.start_broker(nodes[1])
            client.wait_healthy()
            # From here on, no majority exists without the node that moved.
            brokers[2].kill()
            for load in loads:
                load.wait_progress()
                load.stop()
            wait_for("every acknowledged message on the node that moved",
                     lambda: all(load.stored_on(nodes[1]) for load in loads))

    def test_a_node_returns_with_a_new_address(self):
        self.change_address(restart=True)

    @pytest.mark.long
    def test_a_running_node_changes_its_address(self):
        self.change_address(restart=False)

    @pytest.mark.long
    def test_client_and_raft_ports_are_mapped(self):
        require("nft")
        with Network() as network:
            network.init_cluster("mq1", "mq2", "mq3")
            for node in [network.add(name) for name in ("mq1", "mq2", "mq3")]:
                node.run("nft", "table ip nat { chain ports { type nat hook prerouting priority 0;"
                         " tcp dport 10911 redirect to 7001;"
                         " tcp dport 20911 redirect to 7002; }; }")
                network.start_nameserver(node)
                network.start_broker(node, "-sgroups=broker-a", "-slistenAddress=0.0.0.0:7001",
                                     "-sraftListenAddress=0.0.0.0:7002")
            client = network.add("client")
            client.wait_healthy(groups=1)
            client.cli("topic", "create", "T")
            sent = json.loads(client.cli("message", "send", "T", "mapped", "-ojson"))
            self.assertIn("mapped", client.cli("message", "get", sent["offsetId"]))


class Routes(unittest.TestCase):
    def test_each_nameserver_port_shows_its_own_addresses(self):
        cluster = Cluster(groups=2, settings={"stableAddress": "proxy.test:7000"})
        cluster.node_settings = {n: {"externalAddress": f"[fd00::{n}]:8000"} for n in (1, 2, 3)}
        port = cluster.nameserver_settings["externalListenPort"] = port_run(1)

        def route(nameserver):
            with Connection(nameserver) as connection:
                found = json.loads(connection.invoke(Request.GET_ROUTEINFO_BY_TOPIC,
                                                     {"topic": "T"}).body)
            return found["brokerDatas"][1]["brokerAddrs"]

        with cluster:
            cluster.wait_ready()
            cluster.create_topic("T")
            followers = {str(n): cluster.address(n, "broker-b") for n in (1, 3)}
            wait_for("the internal route",
                     lambda: route(cluster.namesrv) == {"0": "proxy.test:7001", **followers})
            wait_for("the external route", lambda: route(f"127.0.0.1:{port}") == {
                "0": "[fd00::2]:8001", "1": "[fd00::1]:8001", "3": "[fd00::3]:8001"})

            # Before its first heartbeat, only a consumer that filters for itself is served.
            fields = {"consumerGroup": "G", "topic": "T", "queueId": "0", "queueOffset": "0",
                      "maxMsgNums": "1", "sysFlag": "0"}
            with cluster.connect("broker-b") as connection:
                connection.send(send_fields("T", 0, {}), b"moved")
                wait_for("the message", lambda: b"moved" in connection.invoke(
                    Request.PULL_MESSAGE, {**fields, "expressionType": "TAG"}, expect=None).body)
                connection.invoke(Request.PULL_MESSAGE, {**fields, "expressionType": "SQL92"},
                                  expect=Response.SUBSCRIPTION_NOT_EXIST)
