"""Nodes authenticate each other and encrypt their traffic with the cluster key."""

import contextlib
import secrets
import select
import shutil
import signal
import socket
import socketserver
import ssl
import threading
import unittest
from pathlib import Path

import pytest

from tests.integration.remoting import read_queue, send_fields
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request
from tests.testkit.hosts.certificates import make_certificate
from tests.testkit.hosts.network import Network

GROUP = "broker-a"
MARKER = b"a confidential body;"
TAP = "127.0.0.2"
OPEN = {"authenticationEnabled": "false", "authorizationEnabled": "false"}


class Tap(socketserver.ThreadingTCPServer):
    """Forwards a port of TAP to the same port of 127.0.0.1, and records both directions."""

    allow_reuse_address = daemon_threads = True

    def __init__(self, port):
        super().__init__((TAP, port), None)
        self.streams = []
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def finish_request(self, request, _):
        with (contextlib.suppress(OSError),
              socket.create_connection(("127.0.0.1", self.server_address[1])) as target):
            ends = {request: (target, bytearray()), target: (request, bytearray())}
            self.streams += [stream for _, stream in ends.values()]
            while True:
                for source in select.select(list(ends), [], [])[0]:
                    data = source.recv(1 << 20)
                    if not data:
                        return
                    ends[source][1].extend(data)
                    ends[source][0].sendall(data)

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


def response_to(port, data):
    with socket.create_connection(("127.0.0.1", port), 20) as connection:
        try:
            connection.sendall(data)
            return connection.recv(4096)
        except ConnectionError:
            return b""


def wipe(cluster, node):
    cluster.stop(node)
    shutil.rmtree(Path(cluster.directory, f"node-{node}"))
    cluster.start(node)


class ClusterKey(unittest.TestCase):
    def replicate(self, cluster, body=MARKER):
        """Through every node, so that two of them forward it."""
        for node in cluster.nodes:
            wait_for("the node", lambda node=node: cluster.status(node, GROUP))
            with cluster.connect(GROUP, node) as connection:
                connection.send(send_fields("T", 0, {}), body)
        cluster.wait_applied()

    def roll(self, cluster, settings):
        cluster.settings |= settings
        cluster.nameserver_settings = {
            key: value for key, value in cluster.settings.items() if key.startswith("clusterKey")}
        cluster._end("nameserver-0", signal.SIGTERM)
        cluster.start_nameserver(0)
        for node in cluster.nodes:
            self.assertEqual(cluster.stop(node), 0)
            cluster.start(node)
            self.replicate(cluster)
        wait_for("a registration", lambda: cluster.routed_leader(GROUP))

    def test_a_running_cluster_closes_every_path_between_nodes(self):
        cluster = Cluster(groups=1, secured=True, settings=OPEN | {
            "clusterKeyPath": "", "listenAddress": "127.0.0.1", "raftListenAddress": "127.0.0.1"})
        cluster.nameserver_settings = {}
        ports = cluster.node_ports
        cluster.settings |= {
            "nodes": ";".join(f"{node}@{TAP}:{port}:{port + 1}" for node, port in ports.items()),
            "namesrvAddr": f"{TAP}:{cluster.nameserver_ports[0]}"}
        forwarding = [self.enterContext(Tap(port)) for port in ports.values()]
        raft = [self.enterContext(Tap(port + 1)) for port in ports.values()]
        registration = [self.enterContext(Tap(cluster.nameserver_ports[0]))]

        def readable():
            """After forwarding, replication and a resync."""
            self.replicate(cluster, MARKER * 50000)
            wipe(cluster, 3)
            self.replicate(cluster)
            found = []
            for taps, text in ((forwarding, MARKER), (raft, MARKER), (registration, b"broker-a")):
                recorded = b"".join(bytes(stream) for tap in taps for stream in tap.streams)
                self.assertGreater(len(recorded), 1000000 if text == MARKER else 1000)
                found.append(text in recorded)
            return found

        with cluster:
            self.assertEqual(readable(), [True] * 3)
            hellos = {stream[12]: (tap.server_address[1], stream[:stream[10]])
                      for tap in raft for stream in tap.streams if stream.startswith(b"RMQh")}
            self.assertEqual(len(hellos), 3, "link, probe and resync")
            self.assertTrue(all(response_to(*hello) for hello in hellos.values()))

            self.roll(cluster, {"clusterKeyPath": cluster.key_file, "clusterKeyMode": "accept"})
            self.roll(cluster, {"clusterKeyMode": "connect"})
            for tap in forwarding + raft + registration:
                tap.streams.clear()
            self.roll(cluster, {"clusterKeyMode": "require"} | dict.fromkeys(OPEN, "true"))
            self.assertEqual(readable(), [False] * 3)
            self.assertFalse(any(response_to(*hello) for hello in hellos.values()))
            with cluster.connect(GROUP, 3) as connection:
                self.assertGreaterEqual(len(read_queue(connection, "T", 0)), 3 * 13)

    def test_neither_a_certificate_nor_another_key_makes_a_node(self):
        cluster = Cluster(groups=1, secured=True)
        certificate, key = make_certificate(cluster.directory, "client")
        mutual = {"tls.server.mode": "enforcing", "tls.server.need.client.auth": "require",
                  "tls.server.trustCertPath": certificate}
        cluster.settings |= mutual | {"tls.enable": "true"}
        cluster.nameserver_settings |= mutual
        cluster.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        cluster.tls.check_hostname = False
        cluster.tls.verify_mode = ssl.CERT_NONE
        cluster.tls.load_cert_chain(certificate, key)
        with cluster:
            cluster.wait_ready()
            self.replicate(cluster)
            with cluster.connect(GROUP, 1) as admin, cluster.open(cluster.namesrv) as nameserver:
                self.assertFalse(admin.allowed(Request.RAFTMQ_FORWARD_HELLO, {
                    "cluster": "TestCluster", "group": GROUP, "memberId": "2"}))
                self.assertFalse(nameserver.allowed(Request.REGISTER_BROKER))
            with (socket.create_connection(("127.0.0.1", cluster.node_ports[1] + 1), 20) as plain,
                  self.assertRaises(ssl.SSLError)):
                cluster.tls.wrap_socket(plain)

            other = Path(cluster.directory, "other.key")
            other.write_text(secrets.token_hex(32))
            cluster.stop(3)
            cluster.node_settings[3] = {"clusterKeyPath": other}
            before = len(cluster.log(3))
            cluster.start(3)
            for phrase in ("rejected a peer on the Raft port", "connection closed: TLS failed"):
                wait_for(phrase, lambda phrase=phrase: phrase in cluster.log(3)[before:])
            self.assertNotIn("link up", cluster.log(3)[before:])
            other.write_text(cluster.key_file.read_text())
            self.replicate(cluster)

    def test_cluster_init_writes_a_closed_cluster(self):
        with Network() as network:
            hosts = [network.add(name) for name in ("mq1", "mq2", "mq3")]
            network.init_cluster("mq1", "mq2", "mq3", secure=True)
            for host in hosts:
                network.start_nameserver(host)
                network.start_broker(host)
            hosts[0].wait_healthy()
            hosts[0].cli("node", "ready", "mq1:10911")
            hosts[0].cli("node", "drain", "1", "--wait")
            self.assertNotIn("without access control", hosts[0].log.read_text())
            network.credentials = ""
            self.assertIn("access denied",
                          hosts[0].attempt("raftmq", "node", "ready", "mq1:10911").stdout)

    @pytest.mark.long
    def test_rotation_by_rolling_restarts(self):
        with Cluster(groups=1, secured=True, settings={"tls.server.mode": "disabled"}) as cluster:
            self.replicate(cluster)
            old, new = cluster.key_file.read_text(), secrets.token_hex(32) + "\n"
            for step, keys in enumerate((old + new, new + old, new)):
                path = Path(cluster.directory, f"step-{step}.key")
                path.write_text(keys)
                self.roll(cluster, {"clusterKeyPath": path})
            for node in cluster.nodes:
                self.assertNotIn("rejected a peer", cluster.log(node))
