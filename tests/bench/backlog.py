"""What a backlog costs: one replica is filled with messages of 100 bytes and measured at each size.

    python3 -m tests.bench.backlog                  10 and 100 million: 35 GB of disk

Runs the release build.
"""

import argparse
import collections
import glob
import os
import time

from tests.bench import report
from tests.bench.load import begin, resident_mb, result
from tests.integration.cluster import Cluster

TOPIC = "Backlog"
BODY_SIZE = 100


def evict(cluster):
    """Out of the page cache, which would hold the smaller backlog."""
    for path in glob.glob(os.path.join(cluster.directory, "node-*", "*", "*", "*")):
        with open(path, "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def measure(cluster):
    yield "memory under load (MB)", resident_mb(cluster, 1)
    for node in cluster.nodes:
        cluster.kill(node)
    evict(cluster)
    began = time.monotonic()
    for node in cluster.nodes:
        cluster.start(node)
    cluster.wait_ready(300)
    yield "restart after kill -9, until it leads (s)", time.monotonic() - began
    sent = result(begin(cluster, "send", TOPIC, connections=1, seconds=8, size=BODY_SIZE, rate=1000))
    yield "send p99 at 1,000/s (ms)", sent["latencyMs"]["p99"]
    yield "memory after the restart (MB)", resident_mb(cluster, 1)
    yield "drain from disk, first 10 s (messages/s)", result(begin(cluster, "pull", TOPIC))["messagesPerSecond"]


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--millions", type=float, nargs="+", default=[10, 100], help="sizes, rising")
    parser.add_argument("--nodes", type=int, default=1, help="replicas (1)")
    options = parser.parse_args()
    found = collections.defaultdict(dict)
    count = 0
    with Cluster(options.nodes, groups=1) as cluster:
        cluster.wait_ready()
        cluster.create_topic(TOPIC, 8)
        for millions in options.millions:
            while count < millions * 1e6:
                count += result(begin(cluster, "send", TOPIC, seconds=5, warm_up=0, size=BODY_SIZE,
                                      batch=32))["messages"]
            for figure, value in measure(cluster):
                found[figure][f"{millions:g} million"] = value
                print(f"{count:,} messages: {figure}: {value:,.2f}", flush=True)
    print(report.table(found))


if __name__ == "__main__":
    main()
