"""A follower that cannot dial its leader, as behind a wrong firewall rule, still follows it."""

import json
import unittest

from tests.integration.remoting import Connection, send_fields
from tests.testkit.cluster import wait_for
from tests.testkit.codes import Request
from tests.testkit.hosts.network import Network

NAMES = ("mq1", "mq2", "mq3")
CLIENT_PORT, RAFT_PORT = 10911, 20911  # Of broker-a, which prefers node 1.


def invoke(host, *request):
    with host.entered(), Connection(f"{host.address}:{CLIENT_PORT}", 10) as connection:
        return connection.invoke(*request)


def status(host):
    return json.loads(invoke(host, Request.RAFTMQ_STATUS).body)


class OneWayLink(unittest.TestCase):
    def test_the_follower_serves_in_a_new_term(self):
        network = self.enterContext(Network())
        network.init_cluster(*NAMES)
        first, _, third = hosts = [network.add(name) for name in NAMES]
        brokers = {}
        for host in hosts:
            network.start_nameserver(host)
            brokers[host] = network.start_broker(host, "-sleaderBalanceDelayMs=500")
        first.wait_healthy()
        first.create_topic("T")
        term = status(first)["term"]

        third.ip(f"rule add to {first.address} ipproto tcp dport {RAFT_PORT} prohibit")
        for host in third, first:
            brokers[host].terminate()
            self.assertEqual(brokers[host].wait(60), 0)
            network.start_broker(host, "-sleaderBalanceDelayMs=500")
            wait_for("the node's return", lambda host=host: status(host)["leaderId"], 60)

        def follows():
            leader, follower = status(first), status(third)
            return (leader["role"] == "leader" and leader["term"] > term and
                    follower["leaderId"] == 1 and follower["term"] == leader["term"] and
                    follower["appliedIndex"] >= leader["lastIndex"])

        wait_for("node 3 to follow node 1", follows)
        self.assertEqual(invoke(third, Request.SEND_MESSAGE_V2, send_fields("T", 0, {}),
                                b"through node 3").code, 0)
