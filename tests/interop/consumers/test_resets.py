"""Offset resets and rewinds under running stock consumers."""

import json
from pathlib import Path

import pytest

from tests.integration.remoting import send_fields
from tests.interop.agent import Agent, java, java_built
from tests.testkit.clients.operations import call
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.secured import secret_of
from tests.testkit.codes import Request
from tests.testkit.paths import BUILT, ROOT

MESSAGES = 300


def send(cluster, count, queue=0):
    with cluster.connect("broker-a") as leader:
        for _ in range(count):
            leader.send(send_fields("T", queue, {"KEYS": "k"}), b"body")


def offset(cluster, queue=0):
    with cluster.connect("broker-a") as leader:
        return int(call(leader, Request.QUERY_CONSUMER_OFFSET, consumerGroup="G", topic="T",
                        queueId=queue).fields["offset"])


def reset(cluster, target):
    cluster.cli("offset", "reset", "-g", "G", "-T", "T", "-b", "broker-a", "-q", "0",
                "--offset", str(target))


def running_info(cluster):
    with cluster.connect("broker-a") as leader:
        members = call(leader, Request.GET_CONSUMER_LIST_BY_GROUP, consumerGroup="G")
        return call(leader, Request.GET_CONSUMER_RUNNING_INFO, consumerGroup="G",
                    clientId=json.loads(members.body)["consumerIdList"][0]).body


def cpp_consumer(cluster):
    python = Path(BUILT, "library-cpp/bin/python")
    if not python.exists():
        pytest.skip("Python's rocketmq could not be installed")
    return Agent(["env", f"HOME={cluster.directory}", python,
                  ROOT / "tests/interop/libraries/cpp_consumer.py", cluster.namesrv, "T", "admin",
                  secret_of("admin")], Path(cluster.directory, "cpp.log"), cluster.directory)


def finished(client):
    return sorted(map(int, client("seen").split()))


def await_periodic_commits(cluster):
    """The consumer's timer corrects the offset of the idle queue 1 each time that it is lowered."""
    for _ in range(2):
        with cluster.connect("broker-a") as leader:
            call(leader, Request.UPDATE_CONSUMER_OFFSET, consumerGroup="G", topic="T", queueId=1,
                 commitOffset=0)
        wait_for("a periodic commit", lambda: offset(cluster, 1) == 1, 60)


@pytest.mark.parametrize(("hangs_at", "target"), [(32, MESSAGES), (160, 20)])
def test_a_reset_holds_against_a_hung_cpp_consumer(cluster, hangs_at, target):
    cluster.create_topic("T", 2)
    send(cluster, hangs_at)
    send(cluster, 1, queue=1)
    with cpp_consumer(cluster) as client:
        client("hang", hangs_at)
        client("start")
        wait_for("the ends", lambda: (offset(cluster), offset(cluster, 1)) == (hangs_at, 1), 60)
        send(cluster, MESSAGES - hangs_at)
        reset(cluster, target)
        send(cluster, 1)  # This ends a waiting pull.
        await_periodic_commits(cluster)
        assert offset(cluster) == target
    with cpp_consumer(cluster) as client:
        client("start")
        wait_for("the ends", lambda: (offset(cluster), offset(cluster, 1)) == (MESSAGES + 1, 1), 90)
        assert finished(client) == list(range(target, MESSAGES + 1))


def test_a_cpp_consumer_that_had_caught_up_dies_early_in_a_replay(cluster):
    cluster.create_topic("T", 2)
    send(cluster, MESSAGES)
    with cpp_consumer(cluster) as client:
        client("start")
        wait_for("the end", lambda: offset(cluster) == MESSAGES, 60)
        send(cluster, 1, queue=1)
        wait_for("the message of queue 1", lambda: offset(cluster, 1) == 1, 60)
        client("hang", 0)
        reset(cluster, 0)
        await_periodic_commits(cluster)
        assert offset(cluster) == 0
    with cpp_consumer(cluster) as client:
        client("start")
        wait_for("the ends", lambda: (offset(cluster), offset(cluster, 1)) == (MESSAGES, 1), 90)
        assert finished(client) == list(range(MESSAGES))


def test_a_lite_pull_consumer_ends_a_replay_only_when_it_has_polled_it(start_cluster):
    if not java_built("5.5.0"):
        pytest.skip("the Java client could not be built")
    cluster = start_cluster()
    cluster.create_topic("T", 2)
    send(cluster, 30)
    # The client has a callback thread for each processor. A question from the broker and one from
    # this test can each take one, and both need another for the offsets that they look up.
    with java("5.5.0", cluster, options=["-XX:ActiveProcessorCount=3"]) as client:
        def finish():
            wait_for("message 29", lambda: "broker-a:0:29:" in client("litepoll", "L", 500), 60)
            client("litesave", "L", "T", "broker-a:0")
            wait_for("the end", lambda: offset(cluster) == 30, 60)

        client("lite", "L", "G", "T")
        finish()
        reset(cluster, 5)
        wait_for("the prefetch", lambda: b'"cachedMsgCount":25' in running_info(cluster), 60)
        client("litesave", "L", "T", "broker-a:0")
        # The commit is one-way. After these two requests, it has been read and applied.
        client("liteattime", "L", "T", "broker-a:0", 0)
        send(cluster, 1, queue=1)
        assert offset(cluster) == 5
        finish()


def test_a_healthy_cpp_consumer_finishes_a_short_replay(cluster):
    cluster.create_topic("T", 1)
    send(cluster, 3)
    with cpp_consumer(cluster) as client:
        client("start")
        wait_for("the end", lambda: offset(cluster) == 3, 60)
        cluster.cli("offset", "reset", "-g", "G", "-T", "T", "--earliest")
        wait_for("the end again", lambda: offset(cluster) == 3, 60)
        send(cluster, 1)
        wait_for("a new message", lambda: offset(cluster) == 4, 60)
        assert finished(client) == [0, 0, 1, 1, 2, 2, 3]


@pytest.mark.ci
def test_a_java_push_consumer_rewinds_its_offset_store_behind_a_reset(start_cluster):
    if not java_built("5.5.0"):
        pytest.skip("the Java client could not be built")
    cluster = start_cluster()
    cluster.create_topic("T", 1)
    send(cluster, 10)
    cluster.cli("group", "create", "G")
    reset(cluster, 8)
    with java("5.5.0", cluster) as client:
        client("begin", "G", "G", "T", "FIRST_OFFSET")
        wait_for("the end", lambda: offset(cluster) == 10, 60)

        def rewound():  # The client itself moves its store to the end after each empty pull.
            client("rewind", "G", "T", "broker-a:0", 3)
            return offset(cluster) == 3

        wait_for("the rewind", rewound)
