"""Stock Java clients, over remoting and gRPC, while the cluster grows and shrinks."""

import collections
import os
import unittest
from unittest import mock

from grpc_cluster import GrpcCluster, Sdk, require
from probes import probe

# isort: split
from cluster import wait_for
from ports import port_run
from record import RecordCluster
from remoting import read_queue
from secured import secret_of
from tier import long_only

A, B, C, D = "broker-a", "broker-b", "broker-c", "broker-d"
GRACE_MS = 35000  # The default, since the clients refresh their routes every 30 seconds.


class ScalingCluster(GrpcCluster, RecordCluster):
    def change(self, action, **fields):
        return self.start_change(action, GRACE_MS, **fields)


class Scaling(unittest.TestCase):
    @long_only
    def test_no_call_fails_while_nodes_and_groups_come_and_go(self):
        """Only the topic Spread changes its queues."""
        require("java")
        cluster = self.enterContext(ScalingCluster(
            spare_groups=1, settings={"autoCreateTopicEnable": "false"}))
        sdk = self.enterContext(Sdk("java", cluster.directory))
        cluster.wait_ready()
        cluster.create_topic("Spread")
        for topic in "Keyed", "Payments":
            for group in B, C:
                cluster.cli("topic", "create", topic, "-q", "4", "-b", group)
        cluster.cli("group", "create", "ordered", "--orderly")
        cluster.add_user("shop", "Pub,Sub", "Topic:*", "Group:*")
        sdk.run("connect", cluster.endpoints(2, 3), 10, "shop", secret_of("shop"))
        for command in (("producer", "Spread"), ("push", "ordered", "Keyed"),
                        ("simple", "plain", "Spread")):
            wait_for("the start", lambda command=command: not sdk.attempt(*command), 90)
        with mock.patch.dict(os.environ, ACCESS_KEY="shop", SECRET_KEY=secret_of("shop")):
            remoting = self.enterContext(probe(cluster, "Payments"))
        remoting("transactions")
        for topic, kind in (("Spread", "normal"), ("Spread", "commit"), ("Keyed", "fifo:a"),
                            ("Keyed", "fifo:z")):
            sdk.run("load", topic, kind)
        wait_for("warm clients", lambda: len(sdk.events["sent"]) > 200
                 and int(remoting("counts").split()[0]) > 200, 120)
        failed_cold = len(sdk.events["failed"]), remoting("counts").split()[1]

        cluster.join(grpcServerPort=port_run(1))
        cluster.wait_operation(cluster.change("add-group", group=D))
        cluster.group_names.append(D)
        wait_for("a route", lambda: cluster.routed_leader(D))
        cluster.cli("topic", "expand", "Spread", "-b", D, "--move-keys")
        operations = [cluster.change("decommission", node=1),
                      cluster.change("retire-group", group=A)]
        for operation in operations:
            cluster.wait_operation(operation, seconds=400)

        sdk.run("unload")
        committed = collections.Counter(remoting("stop").split())
        self.assertEqual(sdk.events["failed"][failed_cold[0]:], [])
        self.assertEqual(remoting("counts").split()[1], failed_cold[1])
        self.verify_grpc(sdk)
        wait_for("every payment, once", lambda: self.payments(cluster) == committed, 120)

    def verify_grpc(self, sdk):
        sent = [body for body, _ in sdk.events["sent"]]
        sdk.wait_received("plain", [body for body in sent if not body.startswith("fifo")], 180)
        for key in "fifo:a:", "fifo:z:":
            keyed = [body for body in sent if body.startswith(key)]
            sdk.wait_received("ordered", keyed, 180)
            self.assertEqual([body for body in dict.fromkeys(sdk.received("ordered"))
                              if body.startswith(key)], keyed)

    def payments(self, cluster):
        found = collections.Counter()
        for group in B, C:
            with cluster.connect(group) as connection:
                for queue in range(4):
                    found.update(m.body.decode() for m in read_queue(connection, "Payments", queue))
        return found


if __name__ == "__main__":
    unittest.main()
