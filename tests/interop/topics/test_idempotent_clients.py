"""Unmodified remoting and gRPC producers repeat the same keys in an idempotent topic."""

import unittest

from tests.interop.agent import java, java_built
from tests.testkit.cluster import Cluster
from tests.testkit.stock.grpc_sdks import Sdk, require

KEYS = [f"invoice-{number}" for number in range(1000, 1013)]


class IdempotentClients(unittest.TestCase):
    def test_java_and_grpc(self):
        require("python")
        if not java_built("5.3.3"):
            self.skipTest("Java or rocketmq-client 5.3.3 could not be had")
        cluster = self.enterContext(Cluster(grpc=True))
        cluster.wait_ready()
        cluster.create_topic("Invoices")
        cluster.cli("topic", "idempotent", "Invoices", "--window", "1h", "--move-keys")
        remoting = self.enterContext(java("5.3.3", cluster, fast=False))
        remoting("producer", "Billing")
        grpc = self.enterContext(Sdk("python", cluster.directory))
        grpc.run("connect", cluster.endpoints(), 20)
        grpc.run("producer", "Invoices")
        for attempt in range(3):
            for key in KEYS[:9]:
                remoting("send", "Invoices", "tag", attempt, f"RAFTMQ_IDEMPOTENCY_KEY={key}")
            for key in KEYS[4:]:
                grpc.run("send", "Invoices", f"once:{key}:{attempt}")
        stored = [message for queue in cluster.stored("Invoices").values() for message in queue]
        self.assertCountEqual([message.properties["RAFTMQ_STORED_KEY"] for message in stored], KEYS)
        self.assertTrue(all(message.body.endswith(b"0") for message in stored))
