"""Commits per second when a whole checkpoint is committed at once, as by Flink's sink.

    python3 -m tests.bench.checkpoint_commits

Each commit has fromTransactionCheck=true, so it claims in the other broker groups. The time runs
from the first commit until no transaction is pending, on three nodes with three groups.
"""

import argparse
import contextlib
import json
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from tests.testkit.clients.checkpoints import (
    commit_frames,
    connect_leaders,
    store_halves,
    wait_decided,
)
from tests.testkit.cluster import Cluster
from tests.testkit.codes import Request


def measure(count):
    with Cluster(secured=True) as cluster, contextlib.ExitStack() as stack:
        cluster.wait_ready()
        cluster.create_topic("T", 1)
        connections = connect_leaders(cluster, stack)
        keys = [f"{number:032X}" for number in range(count)]
        frames = [commit_frames(connection, store_halves(connection, "T", keys[place::3]))
                  for place, connection in enumerate(connections)]
        began = time.monotonic()
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda connection, data: connection.send_raw(data), connections, frames))
        wait_decided(connections, 600)
        seconds = time.monotonic() - began
        visible = sum(int(connection.invoke(Request.GET_MAX_OFFSET,
                                            {"topic": "T", "queueId": "0"}).fields["offset"])
                      for connection in connections)
    if visible != count:
        sys.exit(f"{visible} of {count} messages are visible")
    return count / seconds


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("--count", type=int, default=100_000)
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    rates = [round(measure(options.count)) for _ in range(options.runs)]
    print(json.dumps({"commits": options.count, "commitsPerSecond": statistics.median(rates),
                      "runs": rates}))


if __name__ == "__main__":
    main()
