"""Findings on hosts from `cluster init`: firewalls, taken ports and mistakes of a first start."""

import collections
import re
import secrets
import shutil
import socket
from pathlib import Path

import pytest

from tests.testkit.cli.stages import stage
from tests.testkit.cluster import METADATA_GROUP, wait_for
from tests.testkit.hosts.network import Network


class Hosts:
    NAMES = {1: "mq1", 2: "mq2", 3: "mq3"}

    def __init__(self, network):
        self.network = network
        self.brokers = {}
        self.blocked = collections.defaultdict(set)
        self.hosts = {node: network.add(name) for node, name in self.NAMES.items()}
        self.operator = network.add("operator")
        network.init_cluster(*self.NAMES.values(), secure=True)

    def start(self, *nodes, **options_of_node_3):
        for host in self.hosts.values():
            self.network.start_nameserver(host)
        for node in nodes or self.hosts:
            self.start_broker(node, **(options_of_node_3 if node == 3 else {}))

    def start_broker(self, node, **options):
        """Or restarts it."""
        if node in self.brokers:
            self.brokers[node].terminate()
            self.brokers[node].wait(60)
        self.brokers[node] = self.network.start_broker(
            self.hosts[node], "-smaxConnections=500", "-scleanFileForciblyEnable=false",
            *(f"-s{key}={value}" for key, value in options.items()))

    def block(self, source, ports, *nodes):
        source.ip(*(f"rule add pref 2 to {self.hosts[node].address} ipproto tcp dport {ports} "
                    "blackhole" for node in set(nodes) - self.blocked[source, ports]))
        self.blocked[source, ports].update(nodes)

    def open_ports(self, text):
        """Only those that the text names."""
        for host in self.operator, *self.hosts.values():
            host.ip(*(f"rule add pref 1 ipproto tcp dport {port} lookup main"
                      for port in set(re.findall(r"\b\d{4,5}\b", text))))

    def isolate(self, ports, node):
        others = [other for other in self.hosts if other != node]
        self.block(self.hosts[node], ports, *others)
        for other in others:
            self.block(self.hosts[other], ports, node)

    def cli(self, *words, expect):
        done = self.operator.attempt("raftmq", *words, "-n", self.network.namesrv)
        assert expect in (None, done.returncode), done
        return done.stdout + done.stderr

    def wait_well(self):
        self.operator.wait_healthy()
        wait_for("the record", lambda: '"sync": "current"' in self.cli(
            "cluster", "status", "-ojson", expect=None))


@pytest.fixture
def site():
    with Network() as network:
        yield Hosts(network)


@stage("link-down", "Open ports 20910, 20911, 20921, 20931 in", doctor_only=True)
def test_link_down_if_a_first_start_with_all_raft_ports_closed(site):
    for node in 1, 2:
        site.isolate("20910-20931", node)
    site.start()
    found = yield
    site.open_ports(found["remedy"])


@stage("node-id-wrong", "at mq3 should be node 3, but has nodeId=2", doctor_only=True)
def test_node_id_wrong_if_a_first_start_with_a_repeated_node_id(site):
    site.start(nodeId=2)
    found = yield
    site.start_broker(3, nodeId=re.search(r"nodeId=(\d+)", found["remedy"])[1])


@stage("key-mismatch", "node 3 has another cluster key", doctor_only=True)
def test_key_mismatch_if_a_first_start_with_another_key(site):
    Path(site.network.directory, "mq3", "cluster.key").write_text(secrets.token_hex(32) + "\n")
    site.start()
    yield
    shutil.copy(f"{site.network.directory}/mq1/cluster.key", f"{site.network.directory}/mq3")


@stage("members-disagree", "`brokerClusterName` differs on node 3", doctor_only=True)
def test_members_disagree_if_a_first_start_with_another_cluster_name(site):
    site.start(brokerClusterName="Other")
    yield
    site.start_broker(3)


@stage("node-down", "node 3 (mq3) is down; broker-a cannot start without it", doctor_only=True)
def test_node_down_if_a_first_start_without_one_node(site):
    site.start(1, 2)
    yield
    site.start_broker(3)


@pytest.mark.long
@stage("node-down", "the last ERROR lines in its log say why")
def test_node_down_if_another_program_has_the_grpc_port(site):
    site.start()
    site.wait_well()
    site.brokers[3].terminate()
    site.brokers.pop(3).wait(60)
    with site.hosts[3].entered():
        taken = socket.create_server(("", 8081))
    with taken:
        yield
        log = site.hosts[3].attempt(
            "raftmq-broker", "-c", f"{site.network.directory}/mq3/broker.conf").stderr
        assert "8081; free the port" in re.findall("ERROR.*", log)[-1], log
    site.start_broker(3)


@pytest.mark.long
@stage("link-down", "Open ports 20910, 20911, 20921, 20931 in")
def test_link_down_if_a_node_is_cut_off(site):
    site.start()
    site.wait_well()
    site.isolate("20910-20931", 3)
    found = yield
    site.open_ports(found["remedy"])


@stage("address-unreachable", "node 2 runs, but broker-a, broker-b, broker-c cannot be")
def test_address_unreachable_if_client_ports_are_closed(site):
    site.start()
    site.wait_well()
    site.block(site.operator, "10911-10931", 2)
    found = yield
    site.open_ports(found["detail"])


@pytest.mark.long
@stage("other-address-unreachable", "mq2:8081 from the setting grpc", doctor_only=True)
def test_other_address_unreachable_if_the_grpc_port_is_closed(site):
    site.start()
    site.block(site.operator, "8081", 2)
    found = yield
    site.open_ports(found["detail"])


@pytest.mark.long
@stage("record-voter-lost", "its voter on node 3 is")
def test_record_voter_lost_if_one_metadata_port_is_closed(site):
    site.start()
    site.wait_well()
    site.isolate("20910", 3)
    yield
    site.open_ports("10910, 20910")


@pytest.mark.long
@stage("record-drift", "broker-b: it does not report to the record", "node-absent")
def test_record_drift_if_a_node_cannot_report(site):
    site.start()
    site.wait_well()
    site.cli("leader", "transfer", METADATA_GROUP, "-m", "1", "--temporary", expect=0)
    site.block(site.hosts[2], "10910", 1, 3)
    yield
    site.open_ports("10910, 20910")


@pytest.mark.long
@stage("record-no-leader", "the topology cannot change")
def test_record_no_leader_if_all_metadata_ports_are_closed(site):
    site.start()
    site.wait_well()
    for node in 1, 2:
        site.isolate("20910", node)
    yield
    site.open_ports("10910, 20910")
