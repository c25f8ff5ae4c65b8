"""What waiting delays of 100 bytes cost: one replica is filled and measured.

    python3 -m tests.bench.delays                   1, 10 and 100 million: 45 GB of disk

They are due in 300 days. At the end a further burst falls due in one millisecond. Each size has a
new replica. Runs the release build.
"""

import argparse
import collections
import json
import math
import time

from tests.bench import report
from tests.bench.backlog import evict
from tests.bench.load import begin, resident_mb, result
from tests.integration.remoting import messages, pull
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request

BODY_SIZE = 100
DAY_MS = 24 * 3600 * 1000
SETTINGS = {"timerMaxDelaySec": 366 * 24 * 3600, "cleanFileForciblyEnable": "false"}


def send(cluster, topic, seconds, *options, rate=0):
    """What `raftmq bench send` measured."""
    return json.loads(cluster.cli(
        "bench", "send", "-T", topic, "-c", "4", "-d", "512", "-w", "0", "-s", str(seconds),
        "-r", str(rate), "-S", str(BODY_SIZE), "-t", "60000", "-o", "json", *options,
        timeout=seconds + 120))


def waiting(cluster):
    return cluster.status(cluster.wait_leader("broker-a"), "broker-a")["counters"]["delayedWaiting"]


def fill(cluster, wanted):
    """Returns the rate of its last full step, in messages a second."""
    rate = wanted
    while (lacking := wanted - waiting(cluster)) > 0:
        seconds = max(1, min(30, int(lacking / rate / 2)))
        last = lacking < rate
        sent = send(cluster, "Waiting", seconds, "--delay-ms", str(300 * DAY_MS),
                    rate=max(1000, int(lacking)) if last else 0)
        rate = rate if last else sent["messagesPerSecond"]
        print(f"{waiting(cluster):,} wait; {sent['messagesPerSecond']:,.0f}/s", flush=True)
    return rate


def restart(cluster):
    """Seconds from a start with a cold page cache until the replica leads."""
    cluster.kill(1)
    evict(cluster)
    began = time.monotonic()
    cluster.start(1)
    cluster.wait_ready(300)
    return time.monotonic() - began


def burst(cluster, topic, count, rate):
    """The lateness of messages that are due together, from their store times."""
    cluster.create_topic(topic, 1)
    seconds = math.ceil(count / (rate / 2))
    due_ms = int((time.time() + seconds * 1.2 + 10) * 1000)
    count = send(cluster, topic, seconds, "--deliver-at", str(due_ms),
                 rate=math.ceil(count / seconds))["messages"]
    if time.time() * 1000 >= due_ms:
        raise RuntimeError("the burst fell due before it was complete")
    time.sleep(due_ms / 1000 - time.time())
    with cluster.connect("broker-a") as connection:
        def fired():
            queue = {"topic": topic, "queueId": "0"}
            return int(connection.invoke(Request.GET_MAX_OFFSET, queue).fields["offset"])

        wait_for("the burst", lambda: fired() >= count, 600)
        print(f"a burst of {count:,}", flush=True)
        for name, offset in (("first", 0), ("median", count // 2), ("last", count - 1)):
            late_ms = messages(pull(connection, topic, 0, offset, 1).body)[0].store_ms - due_ms
            if late_ms < 0:
                raise RuntimeError(f"a message fired {-late_ms} ms early")
            yield f"burst: lateness of the {name} message (ms)", late_ms


def measure(cluster, count, options):
    cluster.wait_ready()
    wait_for("feature level 3", lambda: cluster.status(1, "broker-a")["featureLevel"] >= 3)
    cluster.create_topic("Waiting", 8)
    cluster.create_topic("Plain", 8)
    rate = fill(cluster, count)
    yield "memory after filling (MB)", resident_mb(cluster, 1)
    time.sleep(options.settle)
    yield "restart after kill -9, until it leads (s)", restart(cluster)
    sent = result(begin(cluster, "send", "Plain", connections=1, seconds=8, size=BODY_SIZE,
                        rate=1000))
    yield "send p99 at 1,000/s (ms)", sent["latencyMs"]["p99"]
    sent = send(cluster, "Waiting", 8, "--delay-ms", str(200 * DAY_MS), rate=1000)
    yield "delayed send p99 at 1,000/s (ms)", sent["latencyMs"]["p99"]
    yield "memory after the restart (MB)", resident_mb(cluster, 1)
    yield from burst(cluster, "Burst", options.burst, rate)
    yield "memory after the burst (MB)", resident_mb(cluster, 1)


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--millions", type=float, nargs="+", default=[1, 10, 100],
                        help="sizes")
    parser.add_argument("--burst", type=int, default=1000000,
                        help="messages that fall due together (1000000)")
    parser.add_argument("--settle", type=float, default=0,
                        help="seconds between filling and the kill (0)")
    options = parser.parse_args()
    found = collections.defaultdict(dict)
    for millions in options.millions:
        with Cluster(1, groups=1, settings=SETTINGS) as cluster:
            for figure, value in measure(cluster, millions * 1e6, options):
                found[figure][f"{millions:g} million"] = value
                print(f"{millions:g} million: {figure}: {value:,.2f}", flush=True)
    print(report.table(found))


if __name__ == "__main__":
    main()
