"""What an archive in MinIO costs a sender, and how fast a consumer reads history from it.

    python3 -m tests.bench.archive                  three replicas, 20 seconds of sends each time

Each column has a new cluster. Reads start with a cold page cache, MinIO's too, so the column
without an archive gives the rate of a local cold read. MinIO shares the CPU and the disk with the
brokers. Runs the release build.
"""

import argparse
import collections
import contextlib
import json
import os
from collections.abc import Iterator

from tests.bench import report
from tests.bench.load import begin, result
from tests.testkit.archive.archives import Minio
from tests.testkit.clients.operations import wait_for_level
from tests.testkit.cluster import Cluster, wait_for

GROUP, TOPIC = "broker-a", "History"
LOCAL = 128 * 1024 * 1024
KINDS = {"no archive": None, "backup only": {}, "tiering": {"logSizeMax": LOCAL}}


def evict(*directories: str) -> None:
    os.sync()
    for directory in directories:
        for folder, _, names in os.walk(directory):
            for name in names:
                with contextlib.suppress(FileNotFoundError), \
                        open(os.path.join(folder, name), "rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def trimmed(cluster: Cluster) -> bool:
    status = cluster.status(cluster.wait_leader(GROUP), GROUP)
    return status["logEndPosition"] - status["logFirstPosition"] <= LOCAL


def measure(extra: dict | None, options: argparse.Namespace) -> Iterator[tuple[str, float]]:
    with contextlib.ExitStack() as stack:
        archive = None if extra is None else stack.enter_context(Minio())
        settings = {} if archive is None else {**archive.settings, **extra}
        cluster = stack.enter_context(Cluster(options.nodes, groups=1, settings=settings))
        cluster.wait_ready()
        wait_for_level(cluster)
        cluster.create_topic(TOPIC, options.queues)
        sent = result(begin(cluster, "send", TOPIC, seconds=options.seconds, size=options.size))
        yield "sends (messages/s)", sent["messagesPerSecond"]
        yield "send p99 (ms)", sent["latencyMs"]["p99"]
        if extra:
            wait_for("the log to be trimmed", lambda: trimmed(cluster), 1800)
        usage, = json.loads(cluster.cli("topic", "usage", TOPIC, "-o", "json"))
        yield "messages only in history (%)", 100 * usage["historyMessages"] / usage["messages"]
        evict(cluster.directory, *([] if archive is None else [archive.directory]))
        read = result(begin(cluster, "pull", TOPIC, connections=2, seconds=600))
        yield "cold reads (messages/s)", read["messagesPerSecond"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--nodes", type=int, default=3, help="replicas (3)")
    parser.add_argument("--seconds", type=int, default=20, help="of sends (20)")
    parser.add_argument("--size", type=int, default=1024, help="bytes of a body (1024)")
    parser.add_argument("--queues", type=int, default=8, help="of the topic (8)")
    options = parser.parse_args()
    found: dict[str, dict[str, float]] = collections.defaultdict(dict)
    for kind, extra in KINDS.items():
        for figure, value in measure(extra, options):
            found[figure][kind] = value
            print(f"{kind}: {figure}: {value:,.2f}", flush=True)
    print(report.table(found))


if __name__ == "__main__":
    main()
