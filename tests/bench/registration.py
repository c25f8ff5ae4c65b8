"""What registrations cost a nameserver: new consumer groups connect to a broker with many topics.

    python3 -m tests.bench.registration             20,000 topics and 20 consumer groups

Runs the release build.
"""

import argparse
import os
import time

from tests.bench import report
from tests.testkit.clients.operations import call, heartbeat
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request

BATCH = 500


def cpu_ms(process):
    with open(f"/proc/{process.pid}/stat", encoding="ascii") as stat:
        fields = stat.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) * 1000 / os.sysconf("SC_CLK_TCK")


def await_route(nameserver, topic):
    """Returns the duration of the slowest look-up, in ms."""
    slowest = 0.0
    deadline = time.monotonic() + 120
    while time.monotonic() < deadline:
        began = time.monotonic()
        found = call(nameserver, Request.GET_ROUTEINFO_BY_TOPIC, expect=None, topic=topic).code == 0
        slowest = max(slowest, time.monotonic() - began)
        if found:
            return slowest * 1000
        time.sleep(0.005)
    raise TimeoutError(f"no route for {topic}")


def measure(cluster, topics, groups):
    process = cluster.processes["nameserver-0"]
    with cluster.connect("broker-a") as broker, cluster.open(cluster.namesrv, 60) as nameserver:
        for first in range(0, topics, BATCH):
            call(broker, Request.UPDATE_AND_CREATE_TOPIC_LIST, {"topicConfigList": [
                {"topicName": f"topic-{n}", "readQueueNums": 1, "writeQueueNums": 1, "perm": 6}
                for n in range(first, min(first + BATCH, topics))]})
        await_route(nameserver, f"topic-{topics - 1}")
        wait_for("an idle nameserver",
                 lambda: cpu_ms(process) == (time.sleep(1) or cpu_ms(process)), 120)
        before, began, slowest = cpu_ms(process), time.monotonic(), 0.0
        for number in range(groups):
            heartbeat(broker, f"group-{number}", "topic-0")
            slowest = max(slowest, await_route(nameserver, f"%RETRY%group-{number}"))
        yield "until all retry topics are routed (ms)", (time.monotonic() - began) * 1000
        yield "nameserver CPU time (ms)", cpu_ms(process) - before
        yield "slowest look-up (ms)", slowest


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--topics", type=int, default=20000, help="topics (20000)")
    parser.add_argument("--groups", type=int, default=20, help="new consumer groups (20)")
    options = parser.parse_args()
    with Cluster(1, groups=1) as cluster:
        cluster.wait_ready()
        found = dict(measure(cluster, options.topics, options.groups))
    print(report.table({figure: {"raftmq": value} for figure, value in found.items()}))


if __name__ == "__main__":
    main()
