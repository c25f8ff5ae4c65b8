"""How evenly nodes share one load: bytes stored and CPU time per node, at several cluster sizes.

    python3 -m tests.bench.spread             3, 6 and 12 nodes, with as many broker groups

Runs the release build, on secured clusters as `raftmq cluster init` writes them.
"""

import argparse
import collections
import os
import statistics

from tests.bench import report
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.written import WrittenCluster
from tests.testkit.codes import Request


def cpu_seconds(cluster, node):
    with open(f"/proc/{cluster.processes[f'node-{node}'].pid}/stat", encoding="ascii") as stat:
        fields = stat.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def replicas(cluster):
    return [replica["status"] for group in cluster.json("cluster", "status")
            for replica in group["replicas"]]


def stored(cluster):
    found = collections.Counter()
    for status in replicas(cluster):
        found[status["memberId"]] += status["logEndPosition"]
    return found


def measure(nodes, rate, seconds):
    with WrittenCluster(groups=nodes, founders=nodes) as cluster:
        cluster.wait_well()
        wait_for("a leader on each node", lambda: nodes == len(
            {status["leaderId"] for status in replicas(cluster)}), 120)
        cluster.cli("topic", "create", "Load")
        wait_for("its route", lambda: len(
            cluster.ask_nameserver(Request.GET_ROUTEINFO_BY_TOPIC,
                                   topic="Load")["queueDatas"]) == nodes)
        sizes = stored(cluster)
        times = {node: cpu_seconds(cluster, node) for node in cluster.founders}
        cluster.cli("bench", "send", "-T", "Load", "-r", rate, "-s", seconds, "-w", 0, "-c", 1)
        cores = [(cpu_seconds(cluster, node) - began) / seconds for node, began in times.items()]
        megabytes = [size / 1e6 for size in (stored(cluster) - sizes).values()]
    assert len(megabytes) == nodes
    for figure, values in (("log, MB", megabytes), ("CPU, % of a core", [c * 100 for c in cores])):
        yield f"{figure}: mean per node", statistics.mean(values)
        yield f"{figure}: highest node ÷ mean", max(values) / statistics.mean(values)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--nodes", type=int, nargs="+", default=[3, 6, 12])
    parser.add_argument("--rate", type=int, default=3000, help="sends of 1 KiB a second, in all")
    parser.add_argument("--seconds", type=int, default=30)
    options = parser.parse_args()
    rows = collections.defaultdict(dict)
    for nodes in options.nodes:
        for figure, value in measure(nodes, options.rate, options.seconds):
            rows[figure][f"{nodes} nodes"] = value
    print(report.table(rows))


if __name__ == "__main__":
    main()
