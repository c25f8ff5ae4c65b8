"""A gRPC consumer group that reads a FIFO topic without order is a finding, whose remedy works."""

import re
import shlex
import unittest

import pytest

from tests.testkit.clients.applications import findings
from tests.testkit.clients.operations import pop
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import secret_of
from tests.testkit.stock.grpc_sdks import Sdk, require

pytestmark = pytest.mark.ci


class FifoFinding(unittest.TestCase):
    def test_the_printed_remedy_ends_it(self):
        require("python")
        cluster = self.enterContext(Cluster(secured=True, grpc=True))
        cluster.wait_ready()
        cluster.wait_spread()
        for topic in "Ledger", "Plain":
            cluster.create_topic(topic, 1)
        cluster.cli("topic", "create", "Ledger", "--type", "fifo")
        cluster.cli("group", "create", "careful", "--orderly")
        cluster.cli("group", "create", "careless", "--max-retries", "5")
        with cluster.connect("broker-a") as broker:
            pop(broker, "remoting", "Ledger")  # It has chosen for itself.
        sdk = self.enterContext(Sdk("python", cluster.directory))
        sdk.run("connect", cluster.endpoints(), 5, "admin", secret_of("admin"))
        for group, topic in ("careful", "Ledger"), ("plain", "Plain"), ("careless", "Ledger"):
            sdk.run("simple", group, topic)

        (found,) = wait_for("the finding", lambda: findings(cluster), 60)
        self.assertEqual((found["code"], found["subject"], found["evidence"]["topics"]),
                         ("fifo-unordered", "careless", ["Ledger"]))
        self.assertRegex(cluster.cli("group", "list"), r"careless +misconfigured")

        (command,) = re.findall(r"`raftmq (.*?)`", found["remedy"])
        cluster.cli(*shlex.split(command))
        wait_for("its end", lambda: not findings(cluster))
        self.assertRegex(cluster.cli("group", "list", "--settings"), r"careless .* 5 +yes")
