"""Every connection of a cluster is encrypted, and each side shows who it is."""

import json
import os
import shutil
import ssl
import tempfile
import unittest

import pytest

from tests.integration.cluster import Cluster, wait_for
from tests.integration.remoting import Connection, read_queue, send_fields
from tests.testkit.hosts.certificates import make_certificate

pytestmark = pytest.mark.quick


class Encrypted(unittest.TestCase):
    """Nodes, their clients and nameservers trust `nodes` and `clients`, and nobody else."""

    @classmethod
    def setUpClass(cls):
        cls.directory = tempfile.mkdtemp(prefix="raftmq-test-")
        cls.node = make_certificate(cls.directory, "node")
        cls.client = make_certificate(cls.directory, "client")
        cls.stranger = make_certificate(cls.directory, "stranger")
        cls.trusted = os.path.join(cls.directory, "trusted.pem")
        with open(cls.trusted, "wb") as all_of_them:
            for certificate, _ in (cls.node, cls.client):
                with open(certificate, "rb") as one:
                    shutil.copyfileobj(one, all_of_them)
        server = {
            "tls.server.mode": "enforcing",
            "tls.server.certPath": cls.node[0],
            "tls.server.keyPath": cls.node[1],
            "tls.server.need.client.auth": "require",
            "tls.server.trustCertPath": cls.trusted,
        }
        cls.cluster = Cluster(groups=1, settings={
            **server,
            "tls.enable": "true",
            "tls.client.certPath": cls.node[0],
            "tls.client.keyPath": cls.node[1],
            "tls.client.trustCertPath": cls.trusted,
        })
        cls.cluster.nameserver_settings = server
        cls.cluster.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        cls.cluster.tls.check_hostname = False
        cls.cluster.tls.load_verify_locations(cls.trusted)
        cls.cluster.tls.load_cert_chain(*cls.client)
        cls.cluster.__enter__()

    @classmethod
    def tearDownClass(cls):
        cls.cluster.__exit__(False)
        shutil.rmtree(cls.directory)

    def cli(self, *arguments, who=None, trust=None, expect=0):
        certificate, key = who or self.client
        return self.cluster.cli(*arguments, "--tls-trust", trust or self.trusted, "--tls-cert",
                                certificate, "--tls-key", key, expect=expect)

    def test_followers_forward_and_nameservers_know(self):
        self.cluster.wait_ready()
        leader = self.cluster.leader("broker-a")
        follower = next(node for node in self.cluster.nodes if node != leader)
        body = bytes(range(256)) * 4096
        with self.cluster.connect("broker-a", follower) as connection:
            connection.send(send_fields("T", 0, {}), body)
        with self.cluster.connect("broker-a") as connection:
            self.assertEqual([m.body for m in read_queue(connection, "T", 0)], [body])

    def test_the_command_line_encrypts(self):
        self.cluster.wait_ready()
        status = json.loads(self.cli("cluster", "status", "-o", "json"))
        self.assertEqual(len(status), 1)
        self.cli("topic", "create", "Bench")
        self.cli("bench", "send", "--topic", "Bench", "--seconds", "1", "--warmup", "0")

    def test_who_is_not_trusted_is_told_why(self):
        self.cluster.wait_ready()
        said = self.cli("cluster", "status", trust=self.stranger[0], expect=4)
        self.assertIn("self-signed certificate", said)
        said = self.cli("cluster", "status", who=self.stranger, expect=4)
        self.assertIn("TLS failed", said)
        said = self.cli("cluster", "status", who=("absent.pem", "absent.key"), expect=2)
        self.assertIn("absent.pem: No such file", said)

    def test_who_does_not_encrypt_is_refused(self):
        self.cluster.wait_ready()
        with Connection(self.cluster.address(1, "broker-a")) as connection:
            with self.assertRaises(ConnectionError):
                connection.invoke(105, {"topic": "T"})
        wait_for("a line about it", lambda: "tls.server.mode requires TLS" in self.cluster.log(1))


class OnlyNameservers(unittest.TestCase):
    """Nodes encrypt to nameservers, and take no TLS themselves."""

    def test_followers_forward_to_a_leader_that_takes_no_tls(self):
        settings = {"tls.server.mode": "disabled", "tls.enable": "true"}
        with Cluster(groups=1, settings=settings) as cluster:
            cluster.wait_ready()
            leader = cluster.leader("broker-a")
            follower = next(node for node in cluster.nodes if node != leader)
            with cluster.connect("broker-a", follower) as connection:
                connection.send(send_fields("T", 0, {}), b"by way of a follower")


if __name__ == "__main__":
    unittest.main()
