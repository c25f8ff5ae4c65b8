"""The admin library of mqadmin and the Dashboard reads a gRPC consumer's running information."""

import json
import unittest
from pathlib import Path

import pytest

from tests.interop.agent import java, java_built
from tests.testkit.clients.operations import call
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import secret_of
from tests.testkit.codes import Request
from tests.testkit.stock.grpc_sdks import Sdk, require

pytestmark = pytest.mark.ci


class RunningInfo(unittest.TestCase):
    def check_group(self, cluster: Cluster, name: str, group: str) -> str:
        """Checks one broker group's response, and returns the consumer's client id."""
        with cluster.connect(name) as broker:
            listed = wait_for("the consumer", lambda: json.loads(
                call(broker, Request.GET_CONSUMER_LIST_BY_GROUP, expect=None,
                     consumerGroup=group).body or "{}"
            ).get("consumerIdList"))
            response = call(broker, Request.GET_CONSUMER_RUNNING_INFO, consumerGroup=group,
                            clientId=listed[0])
        info = json.loads(response.body)
        self.assertEqual([each["topic"] for each in info["subscriptionSet"]], ["Orders"])
        self.assertEqual(info["properties"]["language"], "PYTHON")
        self.assertEqual(info["properties"]["PROP_CONSUMEORDERLY"], str(group == "push").lower())
        return listed[0]

    def test_every_broker_group_and_mqadmin_report_it(self) -> None:
        require("python")
        if not java_built("5.5.0"):
            self.skipTest("rocketmq-client 5.5.0 could not be built")
        cluster = self.enterContext(Cluster(secured=True, grpc=True))
        cluster.wait_ready()
        cluster.wait_spread()
        cluster.create_topic("Orders", 1)
        cluster.cli("group", "create", "push", "--orderly")
        sdk = self.enterContext(Sdk("python", cluster.directory))
        sdk.run("connect", cluster.endpoints(1), 5, "admin", secret_of("admin"))
        tool = self.enterContext(java("5.5.0", cluster))
        Path(cluster.directory, "mqadmin/conf/tools.yml").write_text(
            f"accessKey: admin\nsecretKey: {secret_of('admin')}\n")
        for kind in "simple", "push":
            sdk.run(kind, kind, "Orders")
            (client,) = {self.check_group(cluster, name, kind) for name in cluster.group_names}
            status = "consumerStatus", "-n", cluster.namesrv, "-g", kind
            self.assertIn("Rebalance OK", tool.mqadmin(*status))
            self.assertRegex(tool.mqadmin(*status, "-i", client, "-s"),
                             r"(?s)protocol +: gRPC.*Topic: Orders.*Stack traces are not available")
