"""Faults that leave a quiet default cluster serving, and that its status must show all the same."""

import json
import shutil
import socket
import unittest
from pathlib import Path

from tests.testkit.cluster import wait_for
from tests.testkit.hosts.network import Network

ADDRESSES = {node: f"10.77.0.{10 + node}" for node in (1, 2, 3)}
DEGRADED = 5


class HiddenFaults(unittest.TestCase):
    def setUp(self):
        network = self.network = self.enterContext(Network())
        self.hosts = {node: network.add(f"n{node}", ip) for node, ip in ADDRESSES.items()}
        self.operator = network.add("operator", "10.77.0.9")
        self.brokers = {}
        network.init_cluster(*ADDRESSES.values(), secure=True)
        for node, host in self.hosts.items():
            network.start_nameserver(host, name=ADDRESSES[node])

    def start(self, *nodes):
        for node in nodes:
            self.brokers[node] = self.network.start_broker(
                self.hosts[node], "-sleaderBalanceDelayMs=1000", name=ADDRESSES[node])

    def stop(self, node):
        self.brokers[node].terminate()
        self.assertEqual(self.brokers[node].wait(), 0)

    def attempt(self, line):
        return self.operator.attempt("raftmq", *line.split(), "-n", f"{ADDRESSES[1]}:9876")

    def wait_says(self, line, code, *texts):
        def says():
            done = self.attempt(line)
            if done.returncode != code or not all(text in done.stdout for text in texts):
                raise OSError(f"{done.returncode}\n{done.stdout}{done.stderr}")
            return True

        wait_for(f"`{line}` to say {texts}", says, 60)

    def wait_groups(self, health, tolerated):
        def shown():
            groups = json.loads(self.attempt("cluster status -ojson").stdout or "[]")
            found = [(group["health"], group.get("failuresTolerated")) for group in groups]
            if found != [(health, tolerated)] * 3:
                raise OSError(found)
            return True

        wait_for(f"all groups {health}, able to lose {tolerated}", shown, 60)

    def wait_whole(self):
        self.wait_groups("ok", 1)
        self.wait_says("cluster status -ojson", 0, '"metadataHealth": "ok"')

    def firewall(self, verb, node, ports, *peers):
        """Drops what the node sends to these ports of its peers."""
        self.hosts[node].ip(*(f"rule {verb} to {ADDRESSES[peer]} ipproto tcp dport {ports} "
                              "blackhole" for peer in peers))

    def test_a_record_that_cannot_form_and_links_that_are_cut(self):
        self.firewall("add", 3, 20910, 1, 2)
        for node in 1, 2:
            self.firewall("add", node, 20910, 3)
        with self.hosts[2].entered():
            taken = self.enterContext(socket.create_server((ADDRESSES[2], 10910)))
        self.start(1, 2, 3)
        for command in "cluster status", "doctor":
            self.wait_says(command, DEGRADED, "node 2", f"cannot listen on {ADDRESSES[2]}:10910")
        taken.close()
        for command in "cluster status", "doctor":
            self.wait_says(command, DEGRADED, "firewall", "10910 and 20910")
        for node in 1, 2:
            self.firewall("del", node, 20910, 3)
        # Node 3 now responds, so the majority forms the record without its links.
        self.wait_says("cluster status", DEGRADED, "its voter on node 3 is cut off")
        self.firewall("del", 3, 20910, 1, 2)
        self.wait_whole()

        self.firewall("add", 3, "20910-20931", 1, 2)
        self.wait_groups("link down", 0)
        self.wait_says("cluster status", DEGRADED, "no Raft link to or from node 3")
        self.firewall("del", 3, "20910-20931", 1)
        self.wait_says("cluster status", DEGRADED, "no Raft link: ", "3 -> 2 (10.77.0.12")
        self.wait_groups("link down", 0)
        self.firewall("del", 3, "20910-20931", 2)
        self.wait_whole()

        self.wait_says("node remove 3", 0)
        self.wait_groups("under-replicated", 0)
        self.wait_says("cluster status", DEGRADED, "two voters")

    def readdress(self, node):
        """Only its own file learns of it."""
        address, file = f"10.77.0.{20 + node}", Path(self.network.directory, ADDRESSES[node],
                                                    "broker.conf")
        self.stop(node)
        self.hosts[node].move(address)
        file.write_text(file.read_text().replace(f"@{ADDRESSES[node]}", f"@{address}"))
        self.start(node)

    def test_new_addresses_are_followed(self):
        self.start(1, 2, 3)
        self.wait_whole()
        self.wait_says("topic create T", 0)
        self.wait_says("message send T before -b broker-a --keys k", 0)
        for node in 3, 2:
            self.readdress(node)
            self.wait_whole()

        self.stop(1)
        shutil.rmtree(Path(self.network.directory, "n1.state/raftmq/broker"))
        self.wait_says("message send T after -b broker-a --keys k", 0)
        self.start(1)
        self.wait_whole()
        self.wait_says("message query T k -ojson", 0, "before", "after")
