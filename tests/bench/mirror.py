"""How fast a mirror copies from Apache RocketMQ, and how long its cut-over stops writes.

    python3 -m tests.bench.mirror                   one 5.5.0 master into three nodes

The source is filled, read by plain pulls with one pull per queue under way, and then copied. The
write pause lasts from the source's last acknowledgment to raftmq's first, for a producer that knows
both addresses. Runs the release build.
"""

import argparse
import re
import statistics
import threading
import time

from tests.bench import report
from tests.bench.apache_system import FullApache
from tests.bench.load import begin, result
from tests.integration.remoting import Connection
from tests.interop.apache import BROKER
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import Signed
from tests.testkit.codes import Request
from tests.testkit.mirrors.mirroring import Mirror, send

TOPIC, LIVE = "backlog", "live"


def create_topic(source, topic, queues):
    with Connection(master_of(source), 30) as connection:
        connection.invoke(Request.UPDATE_AND_CREATE_TOPIC, {
            "topic": topic, "defaultTopic": "TBW102", "readQueueNums": str(queues),
            "writeQueueNums": str(queues), "perm": "6", "topicFilterType": "SINGLE_TAG",
            "order": "false"})

    def routed():
        with Connection(source.namesrv) as connection:
            return connection.invoke(Request.GET_ROUTEINFO_BY_TOPIC, {"topic": topic},
                                     expect=None).code == 0

    wait_for(f"a route to {topic}", routed)


def master_of(source):
    with Connection(source.namesrv) as connection:
        return re.search(r'[{,]"?0"?:"([^"]+)"',
                         connection.invoke(Request.GET_BROKER_CLUSTER_INFO).body.decode())[1]


def stored(source, queues):
    with Connection(master_of(source), 30) as connection:
        return sum(
            int(connection.invoke(Request.GET_MAX_OFFSET, {"topic": TOPIC, "queueId": str(queue)})
                .fields["offset"]) for queue in range(queues))


def copy_rate(mirror, source, count):
    """Messages a second, from the first that has arrived to the last."""
    mirror.begin(source.namesrv, "apache")
    first = mirror.wait_copied(1)
    last = mirror.wait("the copy", lambda status: status["messages"] >= count, 3600)
    return (last["messages"] - first["messages"]) * 1000 / max(
        1, last["clockMs"] - first["clockMs"])


def write_pause(mirror, source):
    """In seconds."""
    acknowledged = {}

    def produce(old, new):
        with old, new:
            while "new" not in acknowledged:
                for name, connection in (("old", old), ("new", new)):
                    if send(connection, LIVE, 0, str(time.time_ns()), expect=None).code == 0:
                        acknowledged[name] = time.monotonic()
                time.sleep(0.005)

    producer = threading.Thread(target=produce, daemon=True, args=(
        Connection(master_of(source), 30), mirror.cluster.connect(BROKER)))
    producer.start()
    mirror.control("cutover")
    mirror.wait_end(seconds=3600)
    producer.join()
    return acknowledged["new"] - acknowledged["old"]


def measure(options):
    with FullApache() as source:
        create_topic(source, TOPIC, options.queues)
        create_topic(source, LIVE, 1)
        for number in range(options.idle_topics):
            create_topic(source, f"idle-{number}", 8)
        result(begin(source, "send", TOPIC, seconds=options.seconds, size=options.size))
        count = stored(source, options.queues)
        # The first run warms the JVM.
        pulled = [result(begin(source, "pull", TOPIC, seconds=600))["messagesPerSecond"]
                  for _ in range(2)][-1]
        with Cluster(options.nodes, [BROKER]) as cluster:
            cluster.open = lambda address, timeout=30.0: Signed(address, None, timeout=timeout)
            cluster.wait_ready(120)
            wait_for("feature level 3", lambda: cluster.status(
                cluster.wait_leader(BROKER), BROKER)["featureLevel"] >= 3)
            mirror = Mirror(cluster, BROKER)
            copied = copy_rate(mirror, source, count)
            return {"Messages": count, "Plain pulls (messages/s)": pulled,
                    "Copy (messages/s)": copied, "Copy / plain pulls": copied / pulled,
                    "Write pause (s)": write_pause(mirror, source)}


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=int, default=20, help="of filling the source (20)")
    parser.add_argument("--size", type=int, default=1024, help="of a body, in bytes (1024)")
    parser.add_argument("--queues", type=int, default=8, help="that hold the messages (8)")
    parser.add_argument("--idle-topics", type=int, default=0, help="of eight queues each (0)")
    parser.add_argument("--nodes", type=int, default=3, help="of the mirror (3)")
    parser.add_argument("--runs", type=int, default=1, help="whose median is printed (1)")
    options = parser.parse_args()
    runs = [measure(options) for _ in range(options.runs)]
    print(report.table({figure: {"median": statistics.median(run[figure] for run in runs)}
                        for figure in runs[0]}))


if __name__ == "__main__":
    main()
