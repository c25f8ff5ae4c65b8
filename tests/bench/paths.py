"""The time from a commit to its consumer on each path, which shows any wait for a timer.

    python3 -m tests.bench.paths

One light client sends and receives in turn, so each time is that of an idle default cluster. Then
stock clients take each way in, which needs root. Their times count from the half message's send."""

import concurrent.futures
import itertools
import random
import statistics
import time
from collections.abc import Callable

from tests.bench import drivers, jars, systems
from tests.bench.workloads import CONSUMER_GROUP, WORKLOADS, Workload
from tests.integration.remoting import Connection, pull, send_fields
from tests.testkit.clients.operations import pop, send_half
from tests.testkit.cluster import Cluster
from tests.testkit.codes import Request
from tests.testkit.hosts.network import Network
from tests.testkit.scenarios.failover_clients import GRPC, REMOTING
from tests.testkit.scenarios.failover_sites import SITES, Site

ROUNDS, RETRIES = 100, 15
DELAY_MS = 100
QUIET_SECONDS = 60
STOCK_RATE, WINDOW_SECONDS, WARM_UP_WINDOWS = 50, 5, 4
KEYS = map("K{}".format, itertools.count())

Send = Callable[[Connection, str], float]


def commit(producer: Connection, topic: str) -> float:
    """Returns when the message was due."""
    half = send_half(producer, topic, next(KEYS)) | {"commitOrRollback": 8}
    began = time.time()
    producer.oneway(Request.END_TRANSACTION, {key: str(value) for key, value in half.items()})
    return began


def delay(producer: Connection, topic: str) -> float:
    due_ms = int(time.time() * 1000) + DELAY_MS
    producer.send(send_fields(topic, 0, {"TIMER_DELIVER_MS": str(due_ms)}), b"x")
    return due_ms / 1000


def measure(cluster: Cluster, title: str, node: int, pops: bool, send: Send = commit,
            pause: float = 0.02) -> None:
    topic = next(KEYS)
    cluster.create_topic(topic, 1)

    def receive(offset: int) -> float:
        while not (pop(consumer, "G", topic, pollTime=15000, invisibleTime=3600000,
                       bornTime=int(time.time() * 1000)) if pops
                   else pull(consumer, topic, 0, offset, suspend_ms=15000).code == 0):
            pass
        return time.time()

    times = []
    with (Connection(cluster.address(node, "broker-a"), timeout=30) as consumer,
          cluster.connect("broker-a") as producer,
          concurrent.futures.ThreadPoolExecutor(1) as pool):
        for offset in range(ROUNDS if pause < 1 else 1):
            received = pool.submit(receive, offset)
            time.sleep(pause * random.uniform(1, 2 if pause < 1 else 1))
            due = send(producer, topic)
            times.append((received.result() - due) * 1000)
    print(f"{title}: median {statistics.median(times):.1f} ms, longest {max(times):.1f} ms")


def measure_retries(cluster: Cluster) -> None:
    topic = next(KEYS)
    cluster.create_topic(topic, 1)
    with cluster.connect("broker-a") as client:
        client.send(send_fields(topic, 0, {}), b"x")
        times = [int(pop(client, "G", topic, pollTime=15000, invisibleTime=DELAY_MS + 7)[0]
                     .frame.fields["popTime"]) for _ in range(RETRIES)]
    late = [second - first - DELAY_MS - 7 for first, second in itertools.pairwise(times)]
    print(f"pop of a retry: median {statistics.median(late)} ms, longest {max(late)} ms")


def measure_stock(site: Site, way: str, workload: Workload) -> None:
    directory = site.network.directory
    system = systems.System(directory, [], [], site.address_for(REMOTING[0]),
                            site.address_for(GRPC[0]), f"{directory}/user.credentials")
    (command,) = drivers.java_commands(system, workload, WINDOW_SECONDS)
    site.client.cli("topic", "create", workload.topic_names[0])
    with drivers.running(system, [*site.client.prefix, *command]) as driver:
        driving = drivers.Driving(WINDOW_SECONDS, [driver])
        driving.set_rate(1000)
        for _ in range(WARM_UP_WINDOWS):
            driving.next_load()
        driving.set_rate(STOCK_RATE)
        load = [driving.next_load() for _ in range(2)][-1]
    print(f"{workload.title}, {way}: median {load.delivery_p50_ms:.1f} ms, "
          f"p99 {load.delivery_p99_ms:.1f} ms, {load.delivered_rate:.0f} a second", flush=True)


def measure_idle() -> None:
    with Cluster() as cluster:
        cluster.wait_ready()
        leader = cluster.leader("broker-a")
        for pops, way in (False, "pull"), (True, "pop"):
            for node in cluster.nodes:
                measure(cluster, f"{way} at {'the leader' if node == leader else 'a follower'}",
                        node, pops)
            measure(cluster, f"{way} of a delayed message", leader, pops, delay)
        measure(cluster, "pull after a quiet minute", leader, False, pause=QUIET_SECONDS)
        measure_retries(cluster)


def main() -> None:
    measure_idle()
    for library in jars.CLIENT, jars.GRPC:
        jars.install(library)
    for way, name in itertools.product(("direct", "agent", "floating"), ("stock", "stock-grpc")):
        with Network() as network:
            site = SITES[way](network)
            site.start()
            site.client.cli("group", "create", CONSUMER_GROUP)
            measure_stock(site, way, WORKLOADS[name])


if __name__ == "__main__":
    main()
