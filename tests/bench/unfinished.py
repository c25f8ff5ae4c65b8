"""What it costs that retention spares unfinished work.

    python3 -m tests.bench.unfinished sends FOLDER   sends during trims, beside the broker in FOLDER
    python3 -m tests.bench.unfinished disk           10,000 unread messages among 10 GB of others
"""

import argparse
import json
import os
from pathlib import Path
from typing import Any

from tests.bench.load import begin, result
from tests.bench.turns import Turns, compare
from tests.integration.remoting import send_fields
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.web import commit_offset
from tests.testkit.sizes import MIB, SEGMENT, total_size

GROUP = "broker-a"
LOG_SEGMENTS = 8
CAPACITY = 20_000 * MIB
TRIMMING = {"logSizeMax": LOG_SEGMENTS * SEGMENT, "electionTimeoutMs": 1000}


def load(cluster: Cluster) -> Any:
    return result(begin(cluster, "send", "Busy", connections=4, depth=32, seconds=3, warm_up=0))


def prepare(cluster: Cluster) -> None:
    for disk in cluster.disks.values():
        disk.capacity = CAPACITY
    cluster.wait_ready()
    cluster.create_topic("Busy")
    while cluster.field(1, "logFirstPosition") < SEGMENT:
        load(cluster)


def sends(folder: str, turn_count: int) -> None:
    other = Cluster(groups=1, disk_faults=True, settings=TRIMMING)
    other.broker_program = os.path.join(folder, "raftmq-broker")
    other.level = 6
    with Cluster(groups=1, disk_faults=True, settings=TRIMMING) as ours, other:
        prepare(ours)
        prepare(other)
        with Turns(ours, other) as turns:
            pairs = turns.pairs(turn_count, load)
    compare("sends a second", [(a["messagesPerSecond"], b["messagesPerSecond"]) for a, b in pairs])
    compare("p99 in ms", [(a["latencyMs"]["p99"], b["latencyMs"]["p99"]) for a, b in pairs])


def disk_use() -> None:
    count, size = 10_000, 1024
    with Cluster(nodes=1, groups=1, settings=TRIMMING) as cluster:
        cluster.wait_ready()
        cluster.create_topic("Pay")
        cluster.create_topic("Busy")
        with cluster.connect(GROUP) as leader:
            commit_offset(leader, "away", "Pay", 0)
            for number in range(count + (LOG_SEGMENTS + 1) * SEGMENT // 1_000_000):
                if number < count:
                    leader.send(send_fields("Pay", number % 4, {}), os.urandom(size))
                leader.send(send_fields("Busy", 0, {}), bytes(1_000_000))
        wait_for("the last trim", lambda: count == json.loads(
            cluster.cli("topic", "usage", "Pay", "-ojson"))[0]["historyMessages"], 300)
        packs = cluster.field(1, "historyStoreBytes")
        store = total_size(Path(cluster.data(1, GROUP, "store")).iterdir())
    print(f"packs: {packs / count / size:.2f} times the bodies; "
          f"all files of the store: {store / count / size:.2f} times")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("disk")
    beside = commands.add_parser("sends")
    beside.add_argument("folder")
    beside.add_argument("--turns", type=int, default=10)
    options = parser.parse_args()
    if options.command == "disk":
        disk_use()
    else:
        sends(options.folder, options.turns)


if __name__ == "__main__":
    main()
