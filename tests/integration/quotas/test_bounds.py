"""A server at one of its bounds tells the operator, and stays within the operator's reach."""

import contextlib
import resource
import socket
import unittest

import pytest

from tests.integration.ports import port_run
from tests.integration.remoting import Connection, encode
from tests.testkit.cli.findings import expect_finding
from tests.testkit.cli.remedies import wait_gone
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request
from tests.testkit.hosts.network import require
from tests.testkit.sizes import MIB

GROUP = "broker-a"
LEAKER = "127.0.0.9"
DEGRADED = 5


class Bounds(unittest.TestCase):
    def start(self, cluster: Cluster) -> None:
        self.cluster = self.enterContext(cluster)
        self.leaked = self.enterContext(contextlib.ExitStack())
        cluster.wait_ready()
        cluster.create_topic("T")

    def leak(self, address: str, count: int) -> None:
        host, port = address.split(":")
        for _ in range(count):
            self.leaked.enter_context(socket.create_connection((host, int(port)), 5, (LEAKER, 0)))

    def expect_reached(self, says: str) -> None:
        expect_finding(self.cluster, "bound-reached", says=says)
        self.cluster.cli("cluster", "status", expect=DEGRADED)
        self.cluster.cli("doctor", expect=DEGRADED)

    def test_connections_of_a_node(self) -> None:
        self.start(Cluster(nodes=1, groups=1, http=True, settings={"maxConnections": 100}))
        self.leak(self.cluster.address(1, GROUP), 80)
        expect_finding(self.cluster, "bound-near", says=f"user is {LEAKER}, with about 80")
        self.cluster.cli("cluster", "status")
        self.leak(self.cluster.address(1, GROUP), 25)
        self.expect_reached("bound of 100 connections (maxConnections)")
        self.cluster.wait_metric("raftmq_bound_limit", 100, bound="connections")
        self.leaked.close()
        wait_gone(self.cluster.cli, "bound-reached")
        wait_gone(self.cluster.cli, "bound-near")
        expect_finding(self.cluster)

    def test_connections_of_a_gateway(self) -> None:
        port = port_run(1)
        self.start(Cluster(nodes=1, http=True,
                           settings={"maxConnections": 100, "grpcServerPort": port}))
        self.leak(f"127.0.0.1:{port}", 100)
        self.expect_reached("bound of 100 grpc-connections (maxConnections)")
        self.cluster.settings["maxConnections"] = 200
        self.cluster.stop(1)
        self.cluster.start(1)
        self.cluster.wait_ready()
        self.leak(f"127.0.0.1:{port}", 100)
        expect_finding(self.cluster)

    def test_held_pulls(self) -> None:
        self.start(Cluster(nodes=1, groups=1, http=True, settings={"maxHeldPulls": 10}))
        pull = {"consumerGroup": "Wide", "topic": "T", "queueId": "0", "queueOffset": "0",
                "maxMsgNums": "32", "sysFlag": "22", "subscription": "*",  # A lite pull consumer.
                "suspendTimeoutMillis": "120000"}
        with Connection(self.cluster.address(1, GROUP)) as consumer:
            consumer.send_raw(encode(Request.PULL_MESSAGE, pull) * 11)
            self.assertIn("maxHeldPulls", consumer.receive().remark)
            self.expect_reached("held-pulls (maxHeldPulls), with 10; the biggest user is Wide")
            self.cluster.wait_metric("raftmq_bound_used", 10, bound="held-pulls")

    def test_a_full_nameserver_serves_clients_and_brokers(self) -> None:
        cluster = Cluster(nodes=1, groups=1, http=True)
        cluster.nameserver_settings["connectionsMax"] = 200
        self.start(cluster)
        cluster.stop(1)
        self.leak(cluster.namesrv, 210)
        cluster.start(1)
        cluster.wait_ready()
        with Connection(cluster.namesrv) as client:
            for _ in range(5):  # Neither it nor the broker loses its connection to the leak.
                self.leak(cluster.namesrv, 100)
                client.invoke(Request.GET_ROUTEINFO_BY_TOPIC, {"topic": "T"})
            self.expect_reached(f"the biggest user is {LEAKER}")
        wait_for("the metric", lambda: 'bound="nameserver-connections"} 200'
                 in cluster.http(0, "/metrics").text)


def limited_to(memory):
    """A launcher under which a node believes that its cgroup has so many bytes."""
    require("unshare")
    return ("unshare", "--mount", "sh", "-ec",
            f'mount -t tmpfs none /sys/fs/cgroup; echo {memory} >/sys/fs/cgroup/memory.max;'
            ' echo 0::/ >/sys/fs/cgroup/own; mount --bind /sys/fs/cgroup/own /proc/$$/cgroup;'
            ' exec "$@"', "sh")


@pytest.mark.parametrize("protocol", ["remoting", "grpc"])
def test_a_leak_is_reported_and_rejected_before_it_takes_the_memory(start_cluster, protocol):
    cluster = start_cluster(nodes=1, groups=1, grpc=True, launcher=limited_to(64 * MIB))
    cluster.create_topic("T")
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    port = (cluster.node_settings[1]["grpcServerPort"] if protocol == "grpc"
            else int(cluster.address(1, GROUP).split(":")[1]))

    def use():
        return cluster.status(1, GROUP)["bounds"]["connection-bytes"]

    with contextlib.ExitStack() as leaked:
        for _ in range(2000):
            leaked.enter_context(socket.create_connection(("127.0.0.1", port), 30))
        expect_finding(cluster, "bound-reached", says="more memory")
        wait_for("the rejections", lambda: use()["used"] < use()["limit"] + MIB // 4)
    wait_gone(cluster.cli, "bound-reached")
    wait_for("the memory's return", lambda: use()["used"] < MIB // 4)
    cluster.cli("message", "send", "T", "x")


def test_a_set_number_of_connections_is_admitted_whatever_the_memory(start_cluster):
    cluster = start_cluster(nodes=1, groups=1, grpc=True, launcher=limited_to(64 * MIB),
                            settings={"maxConnections": 3000})
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with contextlib.ExitStack() as stack:
        for _ in range(2000):
            stack.enter_context(socket.create_connection(
                ("127.0.0.1", cluster.node_settings[1]["grpcServerPort"]), 30))
        wait_for("all connections",
                 lambda: cluster.status(1, GROUP)["bounds"]["grpc-connections"]["used"] >= 2000)


def test_config_get_shows_the_bounds_that_follow_the_memory(start_cluster):
    cluster = start_cluster(nodes=1, groups=1, launcher=limited_to(1024 * MIB))
    bounds = cluster.status(1, GROUP)["bounds"]
    for key, value in (("maxConnections", bounds["connections"]["limit"]),
                       ("maxHeldPulls", 1024 * MIB // 4 // 1000)):
        assert f" {value} " in cluster.cli("config", "get", key)
