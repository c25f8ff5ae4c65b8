"""Restores and reads of history from a store at a distance, against the same store nearby.

    python3 -m tests.bench.archive_latency               80 ms; 8, 128 and 512 queues

A gateway in front of MinIO delays each request. Both columns pass through it, and the target for
their ratio is 0.7. A restore has about 15 requests in a row whatever its size, so the ratio of a
small one is lower. Runs the release build.
"""

import argparse
import collections
import os
import shlex
import shutil
import time
from collections.abc import Callable, Iterator

from tests.bench import report
from tests.bench.load import begin, result
from tests.testkit.archive.archives import Minio
from tests.testkit.archive.backups import (
    archive_of,
    config,
    send,
    start_nodes,
    tool,
    tool_json,
    wait_archived,
)
from tests.testkit.archive.s3_gateway import Gateway
from tests.testkit.clients.operations import wait_for_level
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.sizes import MIB

GROUP = "broker-a"
LOCAL = 128 * MIB


def compare(gateway: Gateway, latency: float, rate: Callable[[], float]) -> dict[str, float]:
    near = rate()
    gateway.latency = latency
    far = rate()
    gateway.latency = 0
    return {"nearby": near, "at a distance": far, "ratio": far / near}


def fill(cluster: Cluster, topic: str, size: int) -> None:
    def end() -> int:
        return cluster.status(1, GROUP)["logEndPosition"]

    until = end() + size
    while end() < until:
        result(begin(cluster, "send", topic, seconds=1, warm_up=0, rate=50000))


def read_history(cluster: Cluster, topic: str) -> float:
    cluster.stop(1)  # That empties its cache.
    start_nodes(cluster)
    return result(begin(cluster, "pull", topic, connections=2, seconds=600))[
        "messagesPerSecond"] * 1024 / 1e6


def restore(cluster: Cluster) -> float:
    """Of the stopped node, into another directory."""
    root = os.path.join(cluster.directory, "restored")
    plan = tool_json(cluster, "restore", "cluster", "-c", config(cluster, storePathRootDir=root))
    began = time.monotonic()
    tool(cluster, *shlex.split(plan["command"])[1:])
    seconds = time.monotonic() - began
    shutil.rmtree(root)
    return 60 / seconds


def open_cluster(gateway: Gateway, **settings: object) -> Cluster:
    return Cluster(1, groups=1, settings={**gateway.settings, "archiveIntervalMs": 100, **settings})


def measure(options: argparse.Namespace) -> Iterator[tuple[str, dict[str, float]]]:
    latency = options.latency / 1000
    for queues in options.queues:
        with Gateway(Minio()) as gateway, open_cluster(gateway, logSizeMax=LOCAL) as cluster:
            cluster.wait_ready()
            wait_for_level(cluster)
            cluster.create_topic("History", queues)
            cluster.create_topic("Filler", 1)
            fill(cluster, "History", options.mib * MIB)
            end = cluster.status(1, GROUP)["logEndPosition"]
            fill(cluster, "Filler", LOCAL + 64 * MIB)
            wait_for("the trim",
                     lambda end=end: cluster.status(1, GROUP)["logFirstPosition"] >= end, 600)
            yield (f"history, {queues} queues (MB/s)",
                   compare(gateway, latency, lambda: read_history(cluster, "History")))
    with Gateway(Minio()) as gateway, open_cluster(gateway) as cluster:
        cluster.wait_ready()
        wait_for_level(cluster)
        cluster.create_topic("T", 8)
        for _ in range(options.objects):
            send(cluster, "T", bytes(512))
            wait_for("an object", lambda: archive_of(cluster, GROUP)["lagBytes"] == 0)
        for name, size in ((f"{options.objects} small objects", 0),
                           (f"those and {options.mib} MiB", options.mib * MIB)):
            fill(cluster, "T", size)
            wait_archived(cluster, 600)
            cluster.stop(1)
            yield f"restores a minute, {name}", compare(gateway, latency, lambda: restore(cluster))
            start_nodes(cluster)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--latency", type=int, default=80, help="of each request, ms (80)")
    parser.add_argument("--queues", type=int, nargs="*", default=[8, 128, 512], help="(8 128 512)")
    parser.add_argument("--mib", type=int, default=1024, help="of history, and of log (1024)")
    parser.add_argument("--objects", type=int, default=200, help="small ones in the log (200)")
    found: dict[str, dict[str, float]] = collections.defaultdict(dict)
    for figure, values in measure(parser.parse_args()):
        found[figure] = values
        print(figure, *(f"{name}: {value:,.2f}" for name, value in values.items()), flush=True)
    print(report.table(found))


if __name__ == "__main__":
    main()
