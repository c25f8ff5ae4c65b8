"""How fast a replica whose data was deleted is whole again under load, and what sends feel of it.

    python3 -m tests.bench.copies                   three times 3 GB, six minutes
    python3 -m tests.bench.copies --copy-rate 0     as fast as it goes

Runs the release build.
"""

import argparse
import os
import shutil
import statistics
import time

from tests.bench.load import begin, result
from tests.integration.cluster import Cluster, wait_for

GIB = 1024 ** 3
MIB = 1024 ** 2
TOPIC = "BenchmarkTest"
SETTLE_SECONDS = 10  # The disk is still busy with what came before.
BEFORE_SECONDS = 20


def log_bytes(cluster, node):
    return cluster.status(node, "broker-a")["logEndPosition"]


def is_whole(cluster, node, leader):
    status = cluster.status(node, "broker-a")
    return status is not None and not status["abstaining"] and (
        status["appliedIndex"] >= cluster.status(leader, "broker-a")["commitIndex"] - 100)


def copy(cluster, node, leader, options):
    """Delete a node's data and let it copy: (bytes, seconds, p99 of sends before and meanwhile)."""
    def p99(seconds):
        """Of the latency from the intended send time, in milliseconds."""
        load = begin(cluster, "send", TOPIC, rate=options.rate, seconds=seconds)
        return lambda: result(load)["latencyMs"]["p99"]

    time.sleep(SETTLE_SECONDS)
    before = p99(BEFORE_SECONDS)()
    cluster.kill(node)
    shutil.rmtree(os.path.join(cluster.directory, f"node-{node}"))
    time.sleep(SETTLE_SECONDS)
    size = log_bytes(cluster, leader)
    # So long it will take, if the rate is kept: the sends are measured for all of it.
    meanwhile = p99(int(size / (options.copy_rate or 200 * MIB)) + 1)
    begun = time.monotonic()
    cluster.start(node)
    wait_for("the replica to be whole", lambda: is_whole(cluster, node, leader), 600)
    return size, time.monotonic() - begun, before, meanwhile()


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--gigabytes", type=float, default=3, help="of log (3)")
    parser.add_argument("--copies", type=int, default=3, help="one after the other (3)")
    parser.add_argument("--rate", type=int, default=2000, help="sends a second meanwhile (2000)")
    parser.add_argument("--copy-rate", type=int, default=64 * MIB,
                        help="copyBytesPerSecond (67108864, as brokers have it)")
    options = parser.parse_args()
    with Cluster(groups=1, settings={"leaderBalanceDelayMs": 0,
                                     "copyBytesPerSecond": options.copy_rate}) as cluster:
        cluster.wait_ready()
        leader = cluster.wait_leader("broker-a")
        node = next(n for n in cluster.nodes if n != leader)
        while log_bytes(cluster, leader) < options.gigabytes * GIB:
            result(begin(cluster, "send", TOPIC, depth=32, seconds=5, warm_up=0, size=32768))
        found = []
        for _ in range(options.copies):
            size, seconds, before, meanwhile = copy(cluster, node, leader, options)
            found.append((size / 1e6 / seconds, before, meanwhile))
            print(f"{size / 1e9:.1f} GB of log: whole after {seconds:.1f} s, "
                  f"{size / 1e6 / seconds:.0f} MB/s; p99 of {options.rate} sends/s: "
                  f"{before:.1f} ms before, {meanwhile:.1f} ms meanwhile", flush=True)
        speed, before, meanwhile = (statistics.median(column) for column in zip(*found))
        print(f"medians: {speed:.0f} MB/s, {before:.1f} and {meanwhile:.1f} ms")


if __name__ == "__main__":
    main()
