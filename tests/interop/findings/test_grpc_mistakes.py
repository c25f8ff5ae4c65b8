"""Mistakes with a stock gRPC SDK that only the servers' own records show."""

import pytest

from tests.testkit.clients.applications import findings
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import secret_of
from tests.testkit.stock.grpc_sdks import Sdk, require

pytestmark = pytest.mark.ci


@pytest.fixture
def cluster():
    with Cluster(secured=True, grpc=True, settings={
            "findingDelayMs": 4000, "transactionCheckInterval": 500}) as started:
        started.wait_ready()
        started.create_topic("Payments", 1)
        yield started


@pytest.mark.parametrize("name", [pytest.param("java", marks=pytest.mark.long), "python"])
def test_the_nameserver_as_endpoint_is_named(cluster, name):
    def after_trying():
        sdk.attempt("producer", "Payments")
        return findings(cluster)

    require(name)
    with Sdk(name, cluster.directory) as sdk:
        sdk.run("connect", cluster.namesrv, 3, "admin", secret_of("admin"))
        (found,) = wait_for("the finding", after_trying, 60)
    assert found["subject"] == "nameserver/CONNECT/GRPC_CLIENT"


def test_a_producer_that_never_commits_is_named_until_it_does(cluster):
    def after_sending(body):
        sdk.run("send", "Payments", body)
        return findings(cluster)

    require("python")
    with Sdk("python", cluster.directory) as sdk:
        sdk.run("connect", cluster.endpoints(), 5, "admin", secret_of("admin"))
        sdk.run("producer", "Payments")
        (found,) = wait_for("the finding", lambda: after_sending("orphan-commit"), 90)
        assert (found["code"], found["subject"]) == ("commits-missing", "Payments")
        wait_for("its end", lambda: not after_sending("commit"), 60)
