"""A message that a consumer has dropped by its own tags is never called finished."""

import json
import time
from pathlib import Path

import pytest

from tests.testkit.clients.operations import call, heartbeat
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.secured import secret_of
from tests.testkit.codes import Request
from tests.testkit.stock.probes import probe

pytestmark = pytest.mark.long


@pytest.fixture(name="cluster")
def one_queue(start_cluster):
    cluster = start_cluster(secured=True)
    cluster.wait_ready()
    cluster.cli("topic", "create", "T", "-q", "1", "-b", "broker-a")
    cluster.cli("group", "create", "CT")
    cluster.cli("offset", "reset", "-g", "CT", "-T", "T", "--earliest")
    return cluster


def send(cluster, key, tag):
    cluster.cli("message", "send", "T", key, "--key", key, "--tag", tag)


def fate(cluster, key):
    listed = Path(cluster.directory, "payments.txt")
    listed.write_text(key, encoding="ascii")
    text = cluster.cli("message", "reconcile", "T", str(listed), "-g", "CT", "-ojson", expect=None)
    return json.JSONDecoder().raw_decode(text)[0]["rows"][0]["fate"]


def test_a_running_go_consumer_narrows_its_tags(cluster, monkeypatch):
    monkeypatch.setenv("ACCESS_KEY", "admin")
    monkeypatch.setenv("SECRET_KEY", secret_of("admin"))
    with probe(cluster, "T", "go") as client:
        send(cluster, "first", "refund")
        wait_for("the first message", lambda: fate(cluster, "first") == "finished", 60)
        client("subscribe", "paid")
        send(cluster, "second", "paid")  # It ends the pull that began with the former tags.
        wait_for("the second message", lambda: "second" in client("received"))
        send(cluster, "dropped", "refund")
        send(cluster, "last", "paid")
        wait_for("the last message", lambda: fate(cluster, "last") == "finished", 60)
        assert "dropped" not in client("received")
        assert fate(cluster, "dropped") == "unknown"
    assert fate(cluster, "dropped") == "unknown"


def test_an_old_instance_with_rare_heartbeats_drops_a_new_tag(cluster):
    def consume(connection, offset):
        call(connection, Request.PULL_MESSAGE, consumerGroup="CT", topic="T", queueId=0,
             queueOffset=offset, maxMsgNums=1, sysFlag=0, subVersion=1, expressionType="TAG")
        call(connection, Request.UPDATE_CONSUMER_OFFSET, consumerGroup="CT", topic="T", queueId=0,
             commitOffset=offset + 1)

    def has_ended():
        heartbeat(new, "CT", "T", "paid||refund", "new", 2)
        trail = json.loads(call(new, Request.RAFTMQ_TRAIL, consumerGroup="CT", topic="T").body)
        return 0 < trail["filters"][1]["until"] < time.time() * 1000 - 10

    with cluster.connect("broker-a") as new:
        with cluster.connect("broker-a") as old:
            heartbeat(old, "CT", "T", "paid", "old", 1)
            send(cluster, "first", "paid")
            consume(old, 0)
            heartbeat(new, "CT", "T", "paid||refund", "new", 2)
            send(cluster, "second", "paid")
            consume(old, 1)
            for _ in range(3):  # Longer than a minute, and shorter than a membership lasts.
                time.sleep(25)
                heartbeat(new, "CT", "T", "paid||refund", "new", 2)
            send(cluster, "dropped", "refund")
            consume(old, 2)
        assert fate(cluster, "dropped") == "unknown"
        wait_for("the end of the old filter", has_ended, 100)
        send(cluster, "later", "refund")
        consume(new, 3)
    assert [fate(cluster, key) for key in ("second", "dropped", "later")] == [
        "finished", "unknown", "finished"]
