"""`offset skip` frees stock consumers from a poisoned message, and costs them no other."""

import json

import pytest

from tests.testkit.cluster import wait_for
from tests.testkit.stock.ways import Ways, shop_cluster

# Group and topic: the way, whether the group is orderly, and the messages behind the poisoned one.
CASES = {
    "orderly": ("orderly", False, 10),
    "full": ("orderly", False, 1200),  # With 1,000 in its cache, the client stops pulling.
    "fifo": ("grpc", True, 10),
    "fifo-simple": ("simple", True, 10),
    "unordered": ("grpc", False, 10),
    "pop": ("pop", False, 10),
}


@pytest.fixture(scope="module", name="ways")
def start_ways():
    with shop_cluster([*CASES, "batch"]) as cluster, Ways(cluster) as ways:
        yield ways


def poison(ways, name, way, orderly, count):
    ways.cluster.cli("group", "create", name, *["--orderly"] * orderly)
    ways.cluster.cli("offset", "reset", "-g", name, "-T", name, "--earliest")
    ways("behave", name, "poisoned")
    ways("send", name, "fifo" if orderly or way == "orderly" else "pinned", count)
    ways.start(name, way, name)
    wait_for("a failure", lambda: int(ways("failures", name)), 60)


def skip(ways, name, *more, **options):
    return ways.cluster.cli("offset", "skip", "-g", name, f"{name}/broker-a/0@2", *more, **options)


@pytest.mark.parametrize("name", CASES)
def test_every_other_message_is_finished_once(ways, name):
    way, orderly, behind = CASES[name]
    poison(ways, name, way, orderly, 3)
    in_order = orderly or way == "orderly"
    ways("send", name, "fifo" if in_order else "pinned", behind)
    wait_for("the commit", lambda: "would be" in skip(ways, name, "--dry-run", expect=None))
    assert json.loads(skip(ways, name, "-ojson"))["replayedMax"] == 0

    wait_for("no lag", lambda: json.loads(
        ways.cluster.cli("group", "describe", name, "-ojson"))["lag"] == 0, 90)
    assert "already past" in skip(ways, name, expect=1)
    finished = ways.finished(name, name)
    assert (finished if in_order else sorted(finished)) == [0, 1, *range(3, 3 + behind)]


def test_a_fifo_push_consumer_keeps_the_rest_of_its_batch_until_it_restarts(ways):
    with Ways(ways.cluster, "first") as first:
        poison(first, "batch", "grpc", True, 6)
        assert json.loads(skip(first, "batch", "-ojson"))["held"] == 3
        assert first.finished("batch", "batch") == [0, 1]
    ways.start("batch", "grpc", "batch")
    wait_for("the rest", lambda: ways.finished("batch", "batch") == [3, 4, 5], 90)
