"""Floating addresses with real keepalived, and the sample HAProxy, on hosts from `cluster init`."""

import json
import os
import signal
import time
import unittest
from pathlib import Path

import pytest

from tests.integration.remoting import encode, read_queue, send_fields
from tests.testkit.cli.findings import of_doctor, wait_findings
from tests.testkit.cli.remedies import wait_gone
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.secured import Signed
from tests.testkit.codes import Request, Response
from tests.testkit.hosts import floating, keepalived_releases
from tests.testkit.hosts.floating import ADDRESSES, CONFIGURATION, Keepalived
from tests.testkit.hosts.network import Network, http_probe, require
from tests.testkit.paths import ROOT
from tests.testkit.tier import LONG

pytestmark = pytest.mark.exclusive

NAMES = ("mq1", "mq2", "mq3")
FIRST = ADDRESSES[0]


def masters(route):
    return tuple(each["brokerAddrs"]["0"].split(":")[0]
                 for each in json.loads(route.body)["brokerDatas"])


class Site(unittest.TestCase):
    options = ("-sfloatingMoveDelayMs=3000", "-sleaderProbationMaxMs=0")
    release = staticmethod(keepalived_releases.installed)

    def start(self, addresses=()):
        self.network = self.enterContext(Network())
        self.nodes = [self.network.add(name) for name in NAMES]
        self.client = self.network.add("client")
        self.network.init_cluster(*NAMES, secure=True,
                                  options=floating.option(addresses) if addresses else ())
        self.secret = Path(self.network.credentials).read_text().split()[-1].strip("\"'")
        self.brokers = {}
        self.nameservers = {}
        for node in self.nodes:
            self.nameservers[node] = self.network.start_nameserver(node)
            self.start_broker(node)
        self.client.wait_healthy()
        self.client.create_topic("T")

    def start_broker(self, node):
        self.brokers[node] = self.network.start_broker(node, *self.options)

    def restart(self, node, line=""):
        """With one more line in its broker.conf."""
        with Path(self.network.directory, node.name, "broker.conf").open("a") as file:
            print(line, file=file)
        self.brokers[node].terminate()
        self.brokers[node].wait(60)
        self.start_broker(node)

    def change(self, nodes, addresses):
        for node in nodes:
            self.restart(node, f"floatingAddresses={addresses}")
            wait_for("its return", lambda node=node: node.attempt(
                *http_probe("127.0.0.1:10915", "/readyz")).returncode == 0, 60)

    def start_keepalived(self, red_hat=False):
        self.keepalived = {node: Keepalived(node, self.release()) for node in self.nodes}
        for each in self.keepalived.values():
            if red_hat:
                each.imitate_red_hat()
            each.configure()
        wait_gone(self.cli, "floating-missing")
        wait_gone(self.cli, "floating-too-few")
        self.expect()

    def cli(self, *arguments: str, **_: object) -> str:
        return self.client.attempt("raftmq", *arguments, "-n", self.network.namesrv).stdout

    def expect(self, *codes, says=""):
        wait_findings(lambda: of_doctor(self.cli), *codes, says=says)

    def connect(self, address, timeout=10):
        with self.client.entered():
            return self.enterContext(Signed(address, "admin", self.secret, timeout))

    def holder(self, address=FIRST, but=None):
        def only():
            found = floating.holders(self.nodes, address)
            return len(found) == 1 and found[0] is not but and found[0]

        return wait_for(f"one holder of {address}", only, 60)

    def route(self):
        """The masters' hosts."""
        with self.connect(f"{self.nodes[0].address}:9876") as nameserver:
            return masters(nameserver.invoke(Request.GET_ROUTEINFO_BY_TOPIC, {"topic": "T"}))

    def wait_route(self, hosts):
        wait_for(f"a route to {hosts}", lambda: self.route() == hosts, 60)

    def wait_served(self, host=FIRST, body=b"body"):
        def stored(port):
            with self.connect(f"{host}:{port}", 3) as broker:
                return broker.invoke(Request.SEND_MESSAGE_V2, send_fields("T", 0, {}), body,
                                     expect=None).code == 0

        wait_for(f"sends to {host}", lambda: all(map(stored, (10911, 10921, 10931))), 60)


class OneAddress(Site):
    def check_that_all_leaders_know_a_consumer(self):
        brokers = [self.connect(f"{FIRST}:{port}") for port in (10911, 10921, 10931)]

        def owns_all():
            for broker in brokers:
                broker.invoke(Request.HEART_BEAT, {}, {"clientID": "reader", "consumerDataSet": [{
                    "groupName": "R", "consumeType": "CONSUME_PASSIVELY",
                    "messageModel": "CLUSTERING",
                    "subscriptionDataSet": [{"topic": "T", "subString": "*"}]}]})
                broker.invoke(Request.UPDATE_CONSUMER_OFFSET, {
                    "consumerGroup": "R", "topic": "T", "queueId": "0", "commitOffset": "0"})
            described = self.client.cli("group", "describe", "R", "-ojson")
            return described.count('"owner": "reader"') == len(brokers)

        wait_for("an owner of each queue", owns_all)
        for broker in brokers:
            broker.close()
        self.client.cli("group", "delete", "R", "--yes")

    def test_it_leaves_a_host_that_cannot_serve(self):
        self.start([FIRST])
        self.start_keepalived()
        node = self.holder()
        self.assertRegex(self.client.cli("cluster", "status"),
                         rf"broker-c +{FIRST} +\d +{node.name} +held")
        self.client.run(*http_probe(f"{FIRST}:10915", "/"))
        self.connect(f"{FIRST}:8081").close()
        self.check_that_all_leaders_know_a_consumer()

        self.brokers[node].kill()
        successor = self.holder(but=node)
        self.wait_served()
        self.restart(node)
        self.expect()
        self.assertIs(self.holder(), successor)

        for fault in (floating.silent, lambda host: floating.cut_off(host, self.nodes),
                      lambda host: floating.dropping(host, "tcp sport {10911, 10921, 10931}")):
            node = self.holder()
            with fault(node):
                self.wait_served()
            self.expect()

        # The cut-off host takes the address too, and the client must find its way back.
        node = self.holder()
        other = next(each for each in self.nodes if each is not node)
        with floating.cut_off(other, self.nodes):
            wait_for("its readiness", lambda: "cut off" in other.run(
                "curl", "-s", "127.0.0.1:10915/readyz"))
            self.assertIs(self.holder(), node)
            self.wait_served()

    def test_a_thawed_host_drops_the_sends_that_waited_for_it(self):
        self.start([FIRST])
        self.start_keepalived()
        node = self.holder()
        fields = send_fields("T", 0, {})
        self.wait_served()
        self.brokers[node].send_signal(signal.SIGSTOP)
        os.waitpid(self.brokers[node].pid, os.WUNTRACED)  # Until all its threads have stopped.
        for port in 10911, 10921, 10931:
            broker = self.connect(f"{FIRST}:{port}")
            broker.send_raw(encode(Request.SEND_MESSAGE_V2, broker.sign(fields, b"given up"),
                                   b"given up"))
        self.holder(but=node)
        self.wait_served()
        self.brokers[node].send_signal(signal.SIGCONT)
        self.expect()
        self.wait_served(node.address)
        for port in 10911, 10921, 10931:
            stored = read_queue(self.connect(f"{node.address}:{port}"), "T", 0)
            self.assertEqual({each.body for each in stored}, {b"body"})

    def routes_for(self, seconds, node):
        """The masters' hosts in all routes of this time."""
        hosts = set()
        deadline = time.monotonic() + seconds
        with wait_for("the nameserver", lambda: self.connect(f"{node.address}:9876")) as to:
            while time.monotonic() < deadline + (0 if hosts else 60):
                frame = to.invoke(Request.GET_ROUTEINFO_BY_TOPIC, {"topic": "T"}, expect=None)
                hosts.update(masters(frame) if frame.code == 0 else ())
        return hosts

    @pytest.mark.long
    def test_it_stays_in_the_routes_when_a_server_returns(self):
        self.start([FIRST])
        self.start_keepalived()
        first = self.nodes[0]
        seen = {"thaw": set(), "nameserver": set()}
        for _ in range(3):
            node = self.holder()
            self.wait_route((FIRST,) * 3)
            self.brokers[node].send_signal(signal.SIGSTOP)
            wait_for("the move", lambda node=node: not floating.holders([node], FIRST))
            self.brokers[node].send_signal(signal.SIGCONT)
            seen["thaw"] |= self.routes_for(2, first)
            self.client.wait_healthy()
        for _ in range(6):
            self.nameservers[first].kill()
            self.nameservers[first].wait(60)
            self.nameservers[first] = self.network.start_nameserver(first)
            seen["nameserver"] |= self.routes_for(1, first)
        self.assertEqual(seen, {"thaw": {FIRST}, "nameserver": {FIRST}})

    @pytest.mark.long
    def test_it_stays_in_the_routes_of_a_former_holders_nameserver(self):
        self.start([FIRST])
        self.start_keepalived()
        node = self.holder()
        with floating.cut_off(node, self.nodes):
            self.assertEqual(self.routes_for(10, node), {FIRST})
            self.holder(but=node)
        self.assertEqual(self.routes_for(5, node), {FIRST})

    @pytest.mark.long
    def test_it_stays_in_the_routes_when_its_holder_stops(self):
        self.start([FIRST])
        self.start_keepalived()
        node = self.holder()
        self.brokers[node].terminate()
        self.assertEqual(self.routes_for(5, node), {FIRST})

    @pytest.mark.long
    def test_a_drain_also_ends_another_hosts_offer(self):
        """The other host stands for a silent former holder: it does not register again."""
        self.options = (*self.options, "-sregisterNameServerPeriod=60000")
        self.start([FIRST])
        for node in self.nodes[:2]:
            node.ip(f"address add {FIRST}/24 dev eth0")
            self.wait_route((FIRST,) * 3)
        wait_for("both offers", lambda: "floating-contested" in self.cli("doctor"), 60)
        self.client.cli("node", "drain", "mq2")
        wait_for("broker-c's own address", lambda: self.route()[2] == "mq3")

    def test_a_running_cluster_adopts_it_and_gives_it_up(self):
        self.start()
        for node in self.nodes:
            self.restart(node, f"floatingAddresses={FIRST}")
            self.client.wait_healthy()
        self.expect("floating-unheld", "keepalived-unready", says="does not check the node on")
        self.wait_route(NAMES)
        self.start_keepalived()
        wait_gone(self.cli, "floating-unheld")
        wait_gone(self.cli, "keepalived-unready")
        self.wait_route((FIRST,) * 3)
        with floating.dropping(self.holder(), f"ip daddr {FIRST} tcp dport 10921"):
            self.expect("floating-unreachable", says=f"{FIRST}:10921")
        wait_gone(self.cli, "floating-unreachable")
        other = next(each for each in self.nodes if each is not self.holder())
        with floating.dropping(other, "ip protocol 112", "ip protocol 112"):
            self.expect("floating-contested", says=other.name)
        wait_gone(self.cli, "floating-contested")

        self.client.create_topic("E")
        self.expect()
        node = self.holder()
        self.wait_served()
        consumer = self.connect(f"{FIRST}:10911", 60)
        consumer.send_raw(encode(Request.PULL_MESSAGE, consumer.sign({
            "consumerGroup": "G", "topic": "E", "queueId": "0", "maxMsgNums": "1", "sysFlag": "6",
            "queueOffset": "0", "subscription": "*", "suspendTimeoutMillis": "100000"})))
        self.client.cli("node", "drain", node.name, "--wait", "--client-refresh", "0")
        self.assertNotIn(node, floating.holders(self.nodes, FIRST))
        self.assertEqual(consumer.receive().code, Response.PULL_NOT_FOUND)
        self.assertRaises(ConnectionResetError, consumer.receive)

        for each in sorted(self.nodes, key=lambda each: each is not node):
            self.restart(each, "floatingAddresses=")
            self.client.wait_healthy()
        self.wait_route(NAMES)
        self.assertEqual(floating.holders(self.nodes, FIRST), [])
        self.expect()


class AddressPerGroup(Site):
    def test_each_follows_its_leader_also_to_a_new_host(self):
        self.start(ADDRESSES)
        self.start_keepalived()
        wait_for("the leaders' hosts", lambda: [*map(self.holder, ADDRESSES)] == self.nodes, 60)
        self.wait_route(ADDRESSES)

        new = self.network.add("mq4")
        directory = self.network.directory
        self.assertIn("--write-keepalived", self.client.cli(
            "node", "init", "mq4", "--from", f"{directory}/mq1", "-D", directory))
        self.keepalived[new] = Keepalived(new, self.release())
        self.assertIn("knows no other node", new.attempt(*self.keepalived[new].writer()).stderr)
        self.start_broker(new)
        self.nodes.append(new)
        self.expect("keepalived-unready", says="lacks a node")
        # A host that has not heard of the new node yet would write its old configuration again.
        wait_for("all old hosts to miss it", lambda: any(
            len(row["evidence"].get("outdated", [])) == 3 for row in of_doctor(self.cli)), 60)
        for each in self.keepalived.values():
            wait_for("its topology", lambda each=each: not each.host.attempt(*each.writer()).stderr)
            each.configure()
        self.expect()
        self.assertEqual([*map(self.holder, ADDRESSES)], self.nodes[:3])

        self.client.cli("broker-group", "move", "broker-a", "--from", "1", "--to", "4", "--yes",
                        "--grace", "4")
        self.client.cli("leader", "transfer", "broker-a", "-m", "4")
        wait_for("the new host", lambda: self.holder() is new, 60)
        self.client.cli("leader", "transfer", "--undo")
        self.client.cli("broker-group", "add", "broker-d", "--yes")
        self.expect("floating-missing", says="broker-d")
        self.restart(new, f"floatingAddresses={FIRST}")
        wait_for("a warning", lambda: "floating-too-few" in self.client.attempt(
            "raftmq", "doctor", "-n", self.network.namesrv).stdout)
        if LONG:
            self.give_each_group_an_address()

    def give_each_group_an_address(self):
        listed = ";".join(f"broker-{letter}@10.77.0.{101 + n}" for n, letter in enumerate("abcd"))
        self.change(self.nodes, listed)
        for each in self.keepalived.values():
            each.configure()
        wait_gone(self.cli, "floating-missing")
        wait_gone(self.cli, "floating-too-few")
        self.expect()


class Setup(Site):
    @pytest.mark.long
    def test_more_addresses_are_held_after_a_reload(self):
        self.start([FIRST])
        self.start_keepalived()
        listed = "broker-a@{};broker-b@{};broker-c@{}".format(*ADDRESSES)
        self.change(self.nodes, listed)
        for each in self.keepalived.values():
            each.configure()
        self.wait_route(ADDRESSES)
        self.expect()

    def test_the_guide_works_with_the_files_of_red_hats_package(self):
        self.start([FIRST])
        self.start_keepalived(red_hat=True)
        self.wait_served()
        # The check replaces a missing file with one that SELinux would let keepalived read.
        node = self.nodes[0]
        tracked = Path(f"/proc/{node.pid}/root/run/raftmq-floating-{FIRST}")
        tracked.unlink()
        wait_for("the file", tracked.read_text)
        self.assertIn(b":keepalived_var_run_t:", os.getxattr(tracked, "security.selinux"))

    @pytest.mark.long
    def test_a_strict_configuration_can_include_ours(self):
        self.start([FIRST])
        for node in self.nodes:
            keepalived = Keepalived(node, self.release())
            keepalived.imitate_red_hat("include /etc/keepalived/raftmq.conf\n")
            keepalived.configure("--write-keepalived=/etc/keepalived/raftmq.conf")
        self.wait_served()
        self.expect()

    @pytest.mark.long
    def test_a_plain_list_means_the_same_as_one_with_groups(self):
        self.start(ADDRESSES)
        self.change(self.nodes[:1], floating.option(ADDRESSES)[1])
        self.start_keepalived()
        directory = self.network.directory
        self.client.cli("node", "init", "mq4", "--from", f"{directory}/mq1", "-D", directory)
        self.assertIn("=broker-a@{};broker-b@{};broker-c@{}\n".format(*ADDRESSES),
                      Path(directory, "mq4/broker.conf").read_text())


class Configuration(unittest.TestCase):
    release = staticmethod(keepalived_releases.installed)

    def first_host(self):
        network = self.enterContext(Network())
        host = network.add("mq1")
        network.init_cluster(*NAMES, options=floating.option([FIRST]))
        network.publish("mq2", "10.77.0.22")
        network.publish("mq3", "10.77.0.23")
        return host, Keepalived(host, self.release())

    def test_the_sample_is_replaced_only_while_it_is_unchanged(self):
        host, keepalived = self.first_host()
        keepalived.imitate_red_hat("# Mine\n")
        self.assertIn("has another configuration", host.attempt(*keepalived.writer()).stderr)
        self.assertIn("# Mine", host.run("cat", CONFIGURATION))
        self.assertEqual(host.run("ls", "/usr/libexec/keepalived"), "")
        keepalived.imitate_red_hat()
        host.run(*keepalived.writer())
        self.assertNotIn("virtual_server", host.run("cat", CONFIGURATION))

    def test_the_check_starts_from_where_selinux_permits_it(self):
        host, keepalived = self.first_host()
        script = "/usr/libexec/keepalived/raftmq-keepalived-check"
        host.run("mkdir", "/usr/libexec/keepalived")
        for _ in range(2):
            host.run(*keepalived.writer())
            self.assertIn(f'script "{script} ', host.run("cat", CONFIGURATION))
        self.assertIn("no node with", host.attempt(script, "10911", "e,", FIRST).stderr)
        host.run(*keepalived.release.command, "--config-test")

        host.run("tee", script, text="# Mine\n")
        self.assertIn("SELinux", host.attempt(*keepalived.writer()).stderr)
        self.assertEqual(host.run("cat", script), "# Mine\n")
        self.assertNotIn(script, host.run("cat", CONFIGURATION))

    def test_a_mistyped_group_is_named(self):
        host, keepalived = self.first_host()
        for action in "--check-config", "--write-keepalived":
            done = host.attempt(*keepalived.writer(), action,
                                "-sfloatingAddresses=broker-a@{};brokr-b@{}".format(*ADDRESSES))
            self.assertEqual((done.returncode, done.stderr.count("unknown broker group")), (0, 1))
            self.assertIn("brokr-b", done.stderr)

    def test_the_host_rejects_what_cannot_work(self):
        with Network() as network:
            host = network.add("mq1")
            network.init_cluster(*NAMES, options=floating.option([FIRST]))
            keepalived = Keepalived(host, self.release())

            def rejects(text, *options):
                done = host.attempt(*keepalived.writer(), *options)
                self.assertEqual((done.returncode, text in done.stderr), (1, True), done.stderr)

            network.publish("mq1", "127.0.1.1")
            network.publish("mq2", "10.77.0.22")
            rejects("node 3 (mq3:10911) does not resolve")
            network.publish("mq3", "10.78.0.23")
            rejects("node 3 (mq3:10911) is outside")
            network.publish("mq3", "10.77.0.23")
            rejects(f"{host.address}/24 on eth0", "-sfloatingAddresses=10.78.0.9")
            rejects("as its own", f"-sfloatingAddresses={host.address}")
            rejects("gateway", "-sfloatingAddresses=10.77.0.1")
            rejects("is not set", "-sfloatingAddresses=")
            host.run(*keepalived.writer())
            host.run(*keepalived.release.command, "--config-test")
            host.run("tee", CONFIGURATION, text="global_defs {}\n")
            rejects("has another configuration")


@pytest.mark.long
class OneAddressWithOtherKeepalived(OneAddress):
    release = staticmethod(keepalived_releases.other)


@pytest.mark.long
class AddressPerGroupWithOtherKeepalived(AddressPerGroup):
    release = staticmethod(keepalived_releases.other)


@pytest.mark.long
class SetupWithOtherKeepalived(Setup):
    release = staticmethod(keepalived_releases.other)


@pytest.mark.long
class ConfigurationWithOtherKeepalived(Configuration):
    release = staticmethod(keepalived_releases.other)


class LoadBalancer(Site):
    options = ()

    def test_it_turns_away_from_a_node_without_peers_but_not_in_an_election(self):
        require("haproxy")
        self.start()
        proxy = self.network.add("proxy")
        proxy.start("haproxy", "-db", "-n", "1000", "-f", ROOT / "deploy/haproxy/haproxy.cfg")
        self.wait_served(proxy.address)
        self.client.cli("leader", "transfer", "broker-b", "-m", "1")
        session = self.connect(f"{proxy.address}:10921")  # To node 2, which follows node 1.
        session.invoke(Request.SEND_MESSAGE_V2, send_fields("T", 0, {}), b"before")
        with floating.cut_off(self.nodes[0], self.nodes):
            self.wait_served(proxy.address)
            session.invoke(Request.SEND_MESSAGE_V2, send_fields("T", 0, {}), b"after")

        self.client.cli("leader", "transfer", "--undo")
        self.client.wait_healthy()
        Path(self.network.directory, "mq3/cluster.key").write_text("f" * 64 + "\n")
        self.restart(self.nodes[2])
        wait_for("its readiness", lambda: "broker-c: cut off" in self.nodes[2].attempt(
            "curl", "-s", "127.0.0.1:10915/readyz").stdout)
        self.wait_served(proxy.address)
