"""The checker of a stock Go producer says "unknown" while its database is down."""

import contextlib
import json
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.interop.agent import Agent
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.secured import secret_of

PAYMENTS = [f"payment-{number}" for number in range(12)]


@pytest.fixture(name="program", scope="module")
def built_program(tmp_path_factory):
    if shutil.which("go") is None:
        pytest.skip("Go is not installed")
    program = tmp_path_factory.mktemp("go") / "outage"
    subprocess.run(["go", "build", "-buildvcs=false", "-o", program, "./outage"], check=True,
                   cwd=Path(__file__).parents[1] / "go")
    return str(program)


@pytest.fixture(name="pay")
def paying(start_cluster, program, monkeypatch):
    """A function that starts a cluster with these settings, and makes the payments."""
    monkeypatch.setenv("ACCESS_KEY", "admin")
    monkeypatch.setenv("SECRET_KEY", secret_of("admin"))
    with contextlib.ExitStack() as stack:
        def pay(**settings):
            cluster = start_cluster(secured=True, settings=settings)
            cluster.create_topic("Payments")
            client = stack.enter_context(Agent(
                [program, cluster.namesrv, "Payments"], f"{cluster.directory}/outage.log",
                cluster.directory))
            for payment in PAYMENTS:
                client("pay", payment)
            return cluster, client

        yield pay


def received(client):
    return wait_for("all payments", lambda: len(
        found := client("received").split()) >= len(PAYMENTS) and sorted(found), 120)


def test_payments_are_delivered_after_more_than_15_checks(pay):
    cluster, client = pay(transactionCheckInterval=500)
    wait_for("20 checks, or the last one", lambda: all(
        row["attempts"] >= 20 for row in json.loads(cluster.cli("txn", "list", "-ojson"))), 120)
    client("repair")
    assert received(client) == sorted(f"paid:Payments:{payment}" for payment in PAYMENTS)
    assert json.loads(cluster.cli("txn", "list", "--state", "expired", "-ojson")) == []


def test_expired_payments_reach_only_the_listener_of_the_system_topic(pay):
    _, client = pay(transactionCheckInterval=500, transactionCheckMax=1)
    assert received(client) == sorted(f"expired:Payments:{payment}" for payment in PAYMENTS)
