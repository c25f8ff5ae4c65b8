"""Broker groups that are configured separately, and the claims between them."""

import json
import os
import signal

from tests.testkit.clients.operations import call, end
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request


def shown(cluster, group, half):
    with cluster.connect(group) as connection:
        frame = call(connection, Request.RAFTMQ_TXN_SHOW, position=half["commitLogOffset"])
    return json.loads(frame.body)["transactions"][0]


def commit(cluster, group, half, **how):
    with cluster.connect(group) as connection:
        end(connection, half, **how)


def wait_claims_enabled(cluster):
    def enabled(group):
        status = cluster.status(cluster.wait_leader(group), group)
        return status["featureLevel"] == status["featureLevelSupported"]

    wait_for("the highest feature level", lambda: all(map(enabled, cluster.group_names)))


class SeparateGroups(Cluster):
    """Each node is a broker group of its own, configured by `brokerName`."""

    def __init__(self):
        super().__init__(nodes=2, groups=2)

    def node_arguments(self, node):
        group = self.group_names[node - 1]
        settings = {
            "brokerName": group, "nodeId": 1, "brokerClusterName": "TestCluster",
            "nodes": f"1@{self.address(node, group)}:{self.node_ports[node] + 2}",
            "namesrvAddr": self.namesrv, "diskReserveSize": 0, "cleanFileForciblyEnable": "false",
            "storePathRootDir": os.path.join(self.directory, f"node-{node}")}
        return [self.broker_program, *(f"--set={key}={value}" for key, value in settings.items())]

    def stop_nameserver(self):
        self._end("nameserver-0", signal.SIGKILL)
