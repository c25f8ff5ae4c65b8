"""Stock clients that take an error for a result lose nothing in an outage."""

from pathlib import Path

import pytest

from tests.integration.remoting import send_fields
from tests.interop.agent import Agent
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.secured import secret_of
from tests.testkit.paths import BUILT

PAYMENTS = [f"flaky-{number}" for number in range(6)]


def go_consumer(cluster):
    if not (BUILT / "library-go").exists():
        pytest.skip("the Go client could not be built")
    return Agent(["env", f"HOME={cluster.directory}", "ACCESS_KEY=admin",
                  f"SECRET_KEY={secret_of('admin')}", "ROCKETMQ_GO_LOG_LEVEL=fatal",
                  BUILT / "library-go", cluster.namesrv, "T"], Path(cluster.directory, "go.log"))


def test_a_go_listener_that_fails_without_a_majority_gets_its_payments_again(cluster):
    cluster.wait_spread()
    cluster.create_topic("T", 1)
    with cluster.connect("broker-a") as leader:
        for body in PAYMENTS:
            leader.send(send_fields("T", 0, {}), body.encode())
    with go_consumer(cluster) as client:
        wait_for("the listeners", lambda: client("seen").count("held") == len(PAYMENTS), 90)
        survivor = cluster.wait_leader("broker-a")
        others = [node for node in cluster.nodes if node != survivor]
        log = Path(cluster.directory, f"node-{survivor}.log")
        before = len(log.read_text())
        for node in others:
            cluster.kill(node)
        wait_for("its resignation",
                 lambda: "broker-a: no longer leader" in log.read_text()[before:], 60)
        client("fail")
        wait_for("a rejection", lambda: "CONSUMER_SEND_MSG_BACK" in log.read_text(), 60)
        for node in others:
            cluster.start(node)
        wait_for("the payments", lambda: set(PAYMENTS) <= set(client("seen").split()), 60)
