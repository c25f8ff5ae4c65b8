"""Single figures that one command can take: three nodes of the release build,
the load and the nameserver on this machine, each figure on a new cluster.

    python3 -m tests.bench.figures                  all, a quarter of an hour
    python3 -m tests.bench.figures idle queues      only these
"""

import argparse
import socket
import statistics
import time

from tests.bench.load import begin, processor_seconds, resident_mb, result, say
from tests.bench.turns import compare
from tests.integration.cluster import Cluster, NotInTime, wait_for

QUEUE_TOPICS = 10  # Of a thousand queues each.
TURN_SECONDS = 4
START_SECONDS_MAX = 30


def started_ms(cluster, node):
    """Milliseconds from the start of a node's process until all its groups accept connections."""
    begun = time.monotonic()
    cluster.start(node)

    def accepts():
        for group in cluster.group_names:
            host, port = cluster.address(node, group).split(":")
            socket.create_connection((host, int(port)), timeout=1).close()
        return True

    while time.monotonic() < begun + START_SECONDS_MAX:
        try:
            accepts()
            return (time.monotonic() - begun) * 1000
        except OSError:
            time.sleep(0.001)  # wait_for() looks too rarely for this.
    raise NotInTime(f"node {node} does not listen {START_SECONDS_MAX} s after its start")


def figure_idle(_):
    """A node with three empty groups."""
    with Cluster(groups=3) as cluster:
        cluster.wait_ready()
        time.sleep(5)  # What a start took is given back, or is not.
        memory = [resident_mb(cluster, node) for node in cluster.nodes]
        starts = []
        for _ in range(5):
            cluster.stop(3)
            starts.append(started_ms(cluster, 3))
            cluster.wait_ready()
    print(f"idle: {max(memory):.0f} MB resident at most; all three groups of a node listen "
          f"{statistics.median(starts):.0f} ms after its start ({max(starts):.0f} ms at most)",
          flush=True)


def figure_sends(options):
    """Sends to three groups, to one, and to one one at a time."""
    with Cluster(groups=3) as cluster:
        cluster.wait_ready()
        cluster.cli("topic", "create", "bench")
        cluster.cli("topic", "create", "one", "-b", "broker-a")
        say("sends, 9 x 128, three groups",
            result(begin(cluster, "send", "bench", connections=3, depth=128,
                         seconds=options.seconds)))
        say("sends, 8 x 128, one group",
            result(begin(cluster, "send", "one", connections=8, depth=128, seconds=options.seconds)))
        say("sends, one at a time, one group",
            result(begin(cluster, "send", "one", connections=1, depth=1, seconds=options.seconds)))


def written_bytes(cluster):
    """Log bytes of all groups, as one replica counts them."""
    return sum(cluster.status(1, group)["writtenBytes"] for group in cluster.group_names)


def figure_transactions(options):
    """Half messages and their commits, which the benchmark verifies at the brokers."""
    with Cluster(groups=3) as cluster:
        cluster.wait_ready()
        cluster.cli("topic", "create", "bench")
        before = written_bytes(cluster)
        measured = result(begin(cluster, "txn", "bench", connections=3, depth=128,
                                seconds=options.seconds, warm_up=0))
        say("transactions, 9 x 128, three groups", measured)

        def level():
            statuses = [cluster.status(1, group) for group in cluster.group_names]
            return all(s["lastIndex"] == s["appliedIndex"] == s["commitIndex"] for s in statuses)

        wait_for("node 1 to have all", level)
        count = measured["messages"]
        print(f"log bytes of a transaction on a replica: "
              f"{(written_bytes(cluster) - before) / count:.0f}", flush=True)


def queues_load(cluster, topics):
    """Ten processes send, each to a topic of its own, or all to the only one: messages a second, and
    microseconds of the nodes' processor time for each."""
    before = processor_seconds(cluster)
    loads = [result(load) for load in
             [begin(cluster, "send", topics[number % len(topics)], connections=1, depth=102,
                    seconds=TURN_SECONDS, warm_up=0) for number in range(QUEUE_TOPICS)]]
    used = processor_seconds(cluster) - before
    return (sum(load["messagesPerSecond"] for load in loads),
            used * 1e6 / sum(load["messages"] for load in loads))


def queues_turns(options):
    """[{name: load}] of one new cluster, where each of three has its turn in every round."""
    with Cluster(groups=1) as cluster:
        cluster.wait_ready()
        loads = {"many": [f"many-{number}" for number in range(QUEUE_TOPICS)],
                 "eight": ["eight"], "again": ["again"]}
        for name, topics in loads.items():
            for topic in topics:
                cluster.cli("topic", "create", topic, "-q", "1000" if name == "many" else "8")
        for topics in loads.values():  # Not counted: memory is touched for the first time.
            queues_load(cluster, topics)
        names, rounds = list(loads), []
        for _ in range(options.turns):
            rounds.append({name: queues_load(cluster, loads[name]) for name in names})
            names = names[1:] + names[:1]
        return rounds


def figure_queues(options):
    """Ten thousand queues beside eight, of the same group: clusters differ among each other by more
    than what is looked for. A second topic of eight queues tells how much is chance."""
    rounds = []
    for number in range(options.clusters):
        rounds += queues_turns(options)
        print(f"{number + 1} of {options.clusters}:", *(
            "/".join(f"{one[name][0]:,.0f}" for name in ("many", "eight", "again"))
            for one in rounds[-options.turns:]), flush=True)
    for name, what in (("many", "10,000 queues"), ("again", "another eight queues")):
        for at, figure in enumerate(("sends a second", "processor time of a message, µs")):
            compare(f"{figure}, 10 x 102, one group, {what} beside eight",
                    [(one[name][at], one["eight"][at]) for one in rounds])


FIGURES = {"idle": figure_idle, "sends": figure_sends, "transactions": figure_transactions,
           "queues": figure_queues}


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("figures", nargs="*", metavar="FIGURE", help=", ".join(FIGURES))
    parser.add_argument("--seconds", type=int, default=8, help="that count, of each load (8)")
    parser.add_argument("--clusters", type=int, default=4, help="to compare queues on (4)")
    parser.add_argument("--turns", type=int, default=6, help="of 4 s, on each of them (6)")
    options = parser.parse_args()
    for name in options.figures or FIGURES:
        if name not in FIGURES:
            parser.error(f"no figure {name}; there are {', '.join(FIGURES)}")
        FIGURES[name](options)


if __name__ == "__main__":
    main()
