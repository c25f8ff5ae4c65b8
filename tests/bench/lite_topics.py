"""What lite topics cost: one replica gets a message of 100 bytes for each, and they expire.

    python3 -m tests.bench.lite_topics              a million, which must fit memoryBudget and go

Runs the release build.
"""

import argparse
import json
import sys
import time

from tests.bench import report
from tests.bench.load import resident_mb
from tests.integration.remoting import encode, send_fields
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request

TOPIC, BROKER, WINDOW = "Chats", "broker-a", 2000


def fill(cluster, count):
    with cluster.open(cluster.address(1, BROKER), timeout=120) as connection:
        model = encode(Request.SEND_MESSAGE_V2, send_fields(TOPIC, 0, {"__LITE_TOPIC": "@" * 16}),
                       bytes(100))
        for first in range(0, count, WINDOW):
            numbers = range(first, min(first + WINDOW, count))
            # Names in no order, as ids of chats are.
            connection.send_raw(b"".join(
                model.replace(b"@" * 16, b"%016x" % (number * 0x9E3779B97F4A7C15 % 2 ** 64))
                for number in numbers))
            assert all(connection.receive().code == 0 for _ in numbers)
            yield


def count_of(cluster):
    with cluster.open(cluster.address(1, BROKER), timeout=120) as connection:
        return json.loads(connection.invoke(Request.RAFTMQ_LITE_LIST,
                                            {"topic": TOPIC, "max": "1"}).body)["count"]


def measure(cluster, count):
    began = time.monotonic()
    yield "memory while they are made, at most (MB)", max(
        resident_mb(cluster, 1) for _ in fill(cluster, count))
    yield "made per second", count / (time.monotonic() - began)
    cluster.kill(1)
    began = time.monotonic()
    cluster.start(1)
    cluster.wait_ready(300)
    yield "restart after kill -9 (s)", time.monotonic() - began
    assert count_of(cluster) == count
    yield "memory after the restart (MB)", resident_mb(cluster, 1)
    time.sleep(60)
    cluster.cli("topic", "create", TOPIC, "-A", "+lite.topic.expiration=1")
    began, sizes = time.monotonic(), []
    wait_for("their expiry", lambda: sizes.append(resident_mb(cluster, 1)) or not count_of(cluster),
             1800)
    yield "expired per second", count / (time.monotonic() - began)
    yield "memory while they expire, at most (MB)", max(sizes)


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--count", type=int, default=1_000_000, help="lite topics (1,000,000)")
    parser.add_argument("--budget", type=int, default=256, help="memoryBudget in MiB (256)")
    options = parser.parse_args()
    with Cluster(1, groups=1, settings={"memoryBudget": f"{options.budget}MiB"}) as cluster:
        cluster.wait_ready()
        wait_for("feature level 3", lambda: cluster.status(1, BROKER)["featureLevel"] >= 3)
        cluster.cli("topic", "create", TOPIC, "-A", "+message.type=LITE")
        found = dict(measure(cluster, options.count))
    print(report.table({figure: {f"{options.count:,}": value} for figure, value in found.items()}))
    return any(value * 1e6 > options.budget * 2 ** 20
               for figure, value in found.items() if figure.startswith("memory"))


if __name__ == "__main__":
    sys.exit(main())
