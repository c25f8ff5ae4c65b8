"""A topic is deleted and created again under a running, unmodified Java push consumer."""

import unittest

import pytest

from tests.integration.remoting import send_fields
from tests.interop.agent import java, java_built
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request


class RecreatedTopic(unittest.TestCase):
    def test_java_533(self):
        self.check("5.3.3")

    @pytest.mark.long
    def test_java_498(self):
        self.check("4.9.8")

    @pytest.mark.long
    def test_the_leader_dies_before_the_next_pull(self):
        self.check("5.3.3", failover=True)

    def check(self, version, failover=False):
        if not java_built(version):
            self.skipTest(f"Java or rocketmq-client {version} could not be had")
        cluster = self.enterContext(Cluster(groups=1))
        cluster.wait_ready()
        cluster.create_topic("T", 2)
        client = self.enterContext(java(version, cluster))
        connection = self.enterContext(cluster.connect("broker-a"))

        def send(name, *counts):
            for queue, count in enumerate(counts):
                for number in range(count):
                    key = f"{name}-{queue}-{number}"
                    connection.send(send_fields("T", queue, {"KEYS": key}), key.encode())

        send("old", 10, 10)
        client("consumer", "G", "T", "*")
        wait_for("the old messages", lambda: client("total") == "20 20", 60)
        client("suspend")
        connection.invoke(Request.DELETE_TOPIC_IN_BROKER, {"topic": "T"})
        cluster.create_topic("T", 2)
        if failover:
            cluster.kill(cluster.wait_leader("broker-a"))
            connection = self.enterContext(cluster.connect("broker-a"))
        send("new", 5, 15)  # One queue ends before the consumer's offset, and one after it.
        client("resume")
        wait_for("the new messages", lambda: client("total") == "40 40", 90)
