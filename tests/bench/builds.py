"""Did a change make sends faster? The release build's broker beside another one, in many short turns:
figures taken one after the other differ by more than most changes do.

    cp -r build/release/bin /tmp/before       then change, build, and:
    python3 -m tests.bench.builds /tmp/before         some minutes
    python3 -m tests.bench.builds /tmp/before 1x1     one connection, one send in flight
    python3 -m tests.bench.builds /tmp/before txn:8x64 batch:8x16
"""

import argparse
import functools
import os

from tests.bench.load import begin, result
from tests.bench.turns import Turns, compare
from tests.integration.cluster import Cluster, wait_for

TURN_SECONDS = 2
KINDS = {"": ("send", {}), "txn": ("txn", {}), "batch": ("send", {"batch": 32, "size": 100})}
FIGURES = {
    "sends a second": lambda measured: measured["messagesPerSecond"],
    "p50, µs": lambda measured: measured["latencyMs"]["p50"] * 1000,
    "p99, µs": lambda measured: measured["latencyMs"]["p99"] * 1000,
}


def load(text):
    """(kind, connections, depth) of "8x128" or "txn:8x64"."""
    kind, _, shape = text.rpartition(":")
    if kind not in KINDS:
        raise ValueError(kind)
    connections, depth = shape.split("x")
    return kind, int(connections), int(depth)


def send(kind, connections, depth, cluster):
    verb, options = KINDS[kind]
    return result(begin(cluster, verb, "one", connections=connections, depth=depth,
                        seconds=TURN_SECONDS, warm_up=0, **options))


def is_raised(cluster):
    status = cluster.status(1, "broker-a")
    return status.get("featureLevel") == status.get("featureLevelSupported")


def measure_pairs(options, measure):
    """[(of this build, of the other)] on two new clusters."""
    other = Cluster(groups=1)
    other.broker_program = os.path.join(options.other, "raftmq-broker")
    with Cluster(groups=1) as ours, other:
        for cluster in (ours, other):
            cluster.wait_ready()
            wait_for("the highest feature level", functools.partial(is_raised, cluster))
            cluster.cli("topic", "create", "one")
        with Turns(ours, other) as turns:
            return turns.pairs(options.turns, measure)


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("other", metavar="FOLDER", help="in which the other raftmq-broker is")
    parser.add_argument("loads", nargs="*", type=load, default=[("", 1, 1), ("", 4, 8), ("", 8, 128)],
                        metavar="LOAD", help="connections x sends in flight (1x1 4x8 8x128)")
    parser.add_argument("--clusters", type=int, default=2, help="of each build, for each load (2)")
    parser.add_argument("--turns", type=int, default=8, help="of 2 s, on each of them (8)")
    options = parser.parse_args()
    for kind, connections, depth in options.loads:
        measure = functools.partial(send, kind, connections, depth)
        pairs = [pair for _ in range(options.clusters) for pair in measure_pairs(options, measure)]
        for name, figure in FIGURES.items():
            compare(f"{kind or 'send'} {connections} x {depth}, {name}",
                    [(figure(ours), figure(other)) for ours, other in pairs])


if __name__ == "__main__":
    main()
