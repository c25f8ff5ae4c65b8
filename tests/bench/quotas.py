"""A well-behaved producer's p99 alone and beside a flooding one that has a quota.

    python3 -m tests.bench.quotas [--rounds N] [--seconds N] [--quota N]
"""

import argparse
import concurrent.futures
import json
import statistics
import sys
from typing import Any

from tests.testkit.cluster import Cluster

STEADY_RATE = 1000  # Messages a second.
LEAD_SECONDS = 2  # The flood spends its first second's credit before anything is measured.


def bench(cluster: Cluster, user: str, *options: str) -> dict[str, Any]:
    result: dict[str, Any] = json.loads(cluster.cli(
        "bench", "send", f"--topic={user}", *options, "-ojson", user=user, expect=None))
    return result


def steady_p99_ms(cluster: Cluster, seconds: int) -> float:
    result = bench(cluster, "steady", f"--rate={STEADY_RATE}", "--connections=1",
                   f"--seconds={seconds}", f"--warmup={LEAD_SECONDS}")
    if result["failed"] > 0:
        sys.exit(f"{result['failed']} sends of the well-behaved producer failed")
    return float(result["latencyMs"]["p99"])


def beside_flood(cluster: Cluster, seconds: int) -> tuple[float, float]:
    """The well-behaved producer's p99, and the flood's stored messages a second."""
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        flood = pool.submit(bench, cluster, "flood", f"--seconds={seconds}",
                            f"--warmup={LEAD_SECONDS}")
        return steady_p99_ms(cluster, seconds), float(flood.result()["messagesPerSecond"])


def spread(figures: list[float]) -> str:
    return f"{statistics.median(figures):,.2f} ({min(figures):,.2f} to {max(figures):,.2f})"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rounds", type=int, default=4)
    parser.add_argument("--seconds", type=int, default=8, help="of each measurement")
    parser.add_argument("--quota", type=int, default=1000, help="messagesIn of the flooding user")
    options = parser.parse_args()
    alone: list[float] = []
    beside: list[float] = []
    rates: list[float] = []
    with Cluster(secured=True, settings={"electionTimeoutMs": 1000}) as cluster:
        cluster.wait_ready()
        cluster.wait_spread()
        for user in ("steady", "flood"):
            cluster.create_topic(user)
            cluster.add_user(user, "Pub", f"Topic:{user}")
        cluster.cli("quota", "set", "--user", "flood", f"messagesIn={options.quota}")
        allowed = options.quota * len(cluster.group_names)
        for _ in range(options.rounds):
            alone.append(steady_p99_ms(cluster, options.seconds))
            p99, rate = beside_flood(cluster, options.seconds)
            beside.append(p99)
            rates.append(rate)
    print(f"p99 alone: {spread(alone)} ms")
    print(f"p99 beside the flood: {spread(beside)} ms, "
          f"{statistics.median(beside) / statistics.median(alone):.2f} times (target: at most 2)")
    print(f"flood: {spread(rates)} messages/s of {allowed:,} allowed, "
          f"{statistics.median(rates) / allowed - 1:+.1%} (target: within 10 %)")


if __name__ == "__main__":
    main()
