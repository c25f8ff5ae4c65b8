"""The time of `message reconcile` in a large topic, and what it does to the p99 of sends.

    python3 -m tests.bench.reconcile [--messages 10000000] [--keys 100000]

It needs the release build, and about 1 kB of disk for each message."""

import argparse
import itertools
import statistics
import struct
import subprocess
import time
from pathlib import Path

from tests.bench import drivers, systems
from tests.integration.remoting import Connection, properties, pull, send_fields
from tests.testkit.cluster import Cluster
from tests.testkit.clusters.secured import Signed
from tests.testkit.codes import Request

TOPIC, GROUP = "Payments", "ledger"
QUEUES, BATCH = 8, 500


def batch_of(numbers: range) -> bytes:
    parts = []
    for number in numbers:
        text = properties({"KEYS": f"pay-{number}", "UNIQ_KEY": f"{number:032X}"}).encode()
        parts.append(struct.pack(">5i", 28 + len(text), 0, 0, 0, 6) + b"10 EUR"
                     + struct.pack(">h", len(text)) + text)
    return b"".join(parts)


def fill(broker: Connection, numbers: range) -> None:
    """Stores these payments, and commits past them as a consumer would."""
    ends = dict.fromkeys(range(QUEUES), 0)
    for queue in ends:
        pull(broker, TOPIC, queue, 0, group=GROUP)
    for at, queue in zip(numbers[::BATCH], itertools.cycle(ends)):
        batch = range(at, min(at + BATCH, numbers.stop))
        broker.invoke(Request.SEND_BATCH_MESSAGE, send_fields(TOPIC, queue, {}) | {"m": "true"},
                      batch_of(batch))
        ends[queue] += len(batch)
    for queue, end in ends.items():
        broker.invoke(Request.UPDATE_CONSUMER_OFFSET, {
            "consumerGroup": GROUP, "topic": TOPIC, "queueId": str(queue),
            "commitOffset": str(end)})


def prepare(cluster: Cluster, messages: int) -> None:
    cluster.wait_ready()
    for topic in TOPIC, "load":
        cluster.create_topic(topic, QUEUES)
    cluster.cli("group", "create", GROUP)
    share = messages // len(cluster.group_names)
    for index, group in enumerate(cluster.group_names):
        with Signed(cluster.address(cluster.leader(group), group), "admin") as broker:
            fill(broker, range(index * share, (index + 1) * share))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--messages", type=int, default=10_000_000)
    parser.add_argument("--keys", type=int, default=100_000)
    options = parser.parse_args()
    with Cluster(secured=True) as cluster:
        prepare(cluster, options.messages)
        system = systems.System(cluster.directory, [], [], cluster.namesrv,
                                credentials=cluster.credentials("admin"))
        keys = Path(cluster.directory, "keys")
        step = (options.messages - 3) // options.keys
        keys.write_text("".join(f"pay-{n * step}\n" for n in range(options.keys)), "ascii")
        time.sleep(30)  # The index is still being compacted.
        with drivers.running(system, drivers.bench(
                system, "send", "load", drivers.UNTIL_KILLED, "--interval=1", "--warmup=0",
                "--rate=1000")) as sender:
            alone = [drivers.read_load(sender).p99_ms for _ in range(15)]
            began, beside = time.monotonic(), []
            with subprocess.Popen([systems.CLI, "message", "reconcile", TOPIC, keys, "-g", GROUP,
                                   "-n", cluster.namesrv,
                                   "--credentials", system.credentials]) as reconciling:
                while reconciling.poll() is None:
                    beside.append(drivers.read_load(sender).p99_ms)
        print(f"{options.keys:,} keys among {options.messages:,} messages: "
              f"{time.monotonic() - began:.0f} s. The p99 of sends: {statistics.median(alone):.1f} "
              f"ms alone, and {statistics.median(beside):.1f} ms beside it")


if __name__ == "__main__":
    main()
