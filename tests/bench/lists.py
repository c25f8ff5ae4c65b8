"""How long the lists of topics and consumer groups take, in the CLI and in the console's API.

    python3 -m tests.bench.lists [--topics N] [--groups N] [--rounds N]
"""

import argparse
import base64
import concurrent.futures
import statistics
import sys
import time
from collections.abc import Callable

from tests.testkit.clients.operations import call
from tests.testkit.cluster import Cluster
from tests.testkit.clusters.secured import secret_of
from tests.testkit.clusters.web import commit_offset
from tests.testkit.codes import Request

BATCH = 200
QUEUES = 8
WRITERS = 8  # Connections per broker group, so that offsets share their fsyncs.


def create(cluster: Cluster, name: str, topics: int, groups: int) -> None:
    with cluster.open(cluster.address(cluster.wait_leader(name), name), 120) as broker:
        for first in range(0, topics, BATCH):
            call(broker, Request.UPDATE_AND_CREATE_TOPIC_LIST, {"topicConfigList": [
                {"topicName": f"topic-{number:05}", "readQueueNums": QUEUES,
                 "writeQueueNums": QUEUES, "perm": 6}
                for number in range(first, min(topics, first + BATCH))]})
        for first in range(0, groups, BATCH):
            call(broker, Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST, {"groupConfigList": [
                {"groupName": f"group-{number:05}"}
                for number in range(first, min(groups, first + BATCH))]})


def consume(cluster: Cluster, name: str, topics: range, groups: int) -> None:
    """Each topic gets a consumer group with an offset."""
    with cluster.open(cluster.address(cluster.wait_leader(name), name), 120) as broker:
        for number in topics:
            commit_offset(broker, f"group-{number % groups:05}", f"topic-{number:05}", 0)


def measure(title: str, rounds: int, expected: int, count_rows: Callable[[], int]) -> None:
    seconds = []
    for _ in range(rounds):
        began = time.monotonic()
        rows = count_rows()
        seconds.append(time.monotonic() - began)
        if rows != expected:
            sys.exit(f"{title} has {rows} rows instead of {expected}")
    print(f"{title}: {statistics.median(seconds):.2f} s ({min(seconds):.2f} to {max(seconds):.2f})")


def measure_lists(cluster: Cluster, noun: str, count: int, rounds: int) -> None:
    token = base64.b64encode(f"admin:{secret_of('admin')}".encode()).decode()
    headers = {"Authorization": f"Basic {token}"}
    measure(f"{noun} list", rounds, count, lambda: cluster.cli(noun, "list").count(f"\n{noun}-"))
    measure(f"{noun} list -o json", rounds, count * len(cluster.group_names),
            lambda: cluster.cli(noun, "list", "-ojson").count(f'"{noun}-'))
    measure(f"GET {noun}/list", rounds, count, lambda: int(cluster.get(
        f"{noun}/list", 200, headers, filter=f"{noun}-", sort="lag", limit=25)["total"]))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--topics", type=int, default=10000)
    parser.add_argument("--groups", type=int, default=5000)
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    with Cluster(secured=True, http=True, settings={"electionTimeoutMs": 5000}) as cluster:
        cluster.wait_ready(60)
        names = cluster.group_names
        for name in names:
            create(cluster, name, options.topics, options.groups)
        with concurrent.futures.ThreadPoolExecutor(WRITERS * len(names)) as pool:
            shares = [range(first, options.topics, WRITERS) for first in range(WRITERS)]
            for writer in [pool.submit(consume, cluster, name, share, options.groups)
                           for name in names for share in shares]:
                writer.result()
        print(f"{options.topics:,} topics and {options.groups:,} consumer groups on each of "
              f"{len(names)} broker groups; median (range) of {options.rounds} rounds")
        measure_lists(cluster, "topic", options.topics, options.rounds)
        measure_lists(cluster, "group", options.groups, options.rounds)


if __name__ == "__main__":
    main()
