"""A shop's fleet on raftmq's default cluster, and on Apache's master with two slaves.

    python3 -m tests.bench.fleet                        both, in about 15 minutes
    python3 -m tests.bench.fleet raftmq FOLDER          raftmq, and the raftmq-broker in that folder
    python3 -m tests.bench.fleet raftmq --steady        without the failure and the restart

It needs an idle machine with 16 GiB of memory, and the release build's targets fleet_client and
raftmq_turn_times."""

import argparse
import contextlib
import dataclasses
import json
import subprocess
import sys
import time
from collections.abc import Callable, Iterator

from tests.bench import apache_system, machine, report, systems
from tests.bench.turn_times import TurnTimes
from tests.integration.remoting import Connection
from tests.testkit.clients.fleet_load import Fleet, Shape
from tests.testkit.cluster import BINARIES, Cluster, NotInTime, wait_for
from tests.testkit.codes import Request

QUEUES = 12  # Of a topic, over all broker groups.
PATIENCE_SECONDS = 180
CALM_SECONDS = 10


@dataclasses.dataclass
class Site:
    nameserver: str
    user: str
    pids: list[int]  # One for each host.
    log_bytes: Callable[[], int]  # On one host.
    fail: Callable[[], None]
    longest_turn_ms: Callable[[float], float] = lambda _: float("nan")  # Since a time.
    terms: Callable[[], int] = int  # Summed over the broker groups.


def prepare(broker: Connection, shape: Shape, queues: int) -> None:
    """As in a shop whose applications have run before."""
    groups = [f"service-{number:04}" for number in range(shape.groups)]
    topics = {f"%RETRY%{group}": 1 for group in groups} | {
        f"load-{number}": queues for number in range(shape.topics)}
    broker.invoke(Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST, {}, json.dumps(
        {"groupConfigList": [{"groupName": name} for name in groups]}).encode())
    broker.invoke(Request.UPDATE_AND_CREATE_TOPIC_LIST, {}, json.dumps({"topicConfigList": [
        {"topicName": name, "readQueueNums": count, "writeQueueNums": count, "perm": 6}
        for name, count in topics.items()]}).encode())


@contextlib.contextmanager
def raftmq(shape: Shape, binaries: str) -> Iterator[Site]:
    cluster = Cluster(secured=True)
    cluster.broker_program = f"{binaries}/raftmq-broker"
    turns = TurnTimes(cluster)
    with cluster:
        systems.wait_ready(cluster)
        cluster.add_user("shop", "Pub,Sub", "Topic:*", "Group:*")
        for group in cluster.group_names:
            with cluster.connect(group) as leader:
                prepare(leader, shape, QUEUES // cluster.group_count)
        cluster.create_topic("routed-after-those")
        yield Site(
            cluster.namesrv, "shop", [cluster.processes[f"node-{n}"].pid for n in cluster.nodes],
            lambda: sum(cluster.status(1, group)["logEndPosition"]
                        for group in cluster.group_names),
            lambda: cluster.kill(cluster.wait_leader("broker-a")),
            turns.longest_ms,
            lambda: sum(cluster.status(1, group)["term"] for group in cluster.group_names))


@contextlib.contextmanager
def apache(shape: Shape) -> Iterator[Site]:
    with apache_system.FullApache(3) as servers:
        def master() -> Connection:
            return Connection(f"127.0.0.1:{servers.port}", PATIENCE_SECONDS)

        def log_bytes() -> int:
            with master() as connection:
                table = json.loads(connection.invoke(Request.GET_BROKER_RUNTIME_INFO).body)["table"]
            return int(table["commitLogMaxOffset"])

        def restart_master() -> None:
            """No slave takes over, so the master starts again at once."""
            servers.processes[1].kill()
            servers.processes[1].wait()
            servers.processes[1] = subprocess.Popen(servers.processes[1].args,
                                                    stdout=subprocess.DEVNULL)

        with master() as connection:
            prepare(connection, shape, QUEUES)
        servers.create_topic("routed-after-those", 1)
        yield Site(servers.namesrv, "", [each.pid for each in servers.processes[1:]], log_bytes,
                   restart_master)


def steady(site: Site, fleet: Fleet, rate: int, seconds: int) -> dict[str, float]:
    since, logged = time.monotonic(), site.log_bytes()
    cpu = [machine.cpu_seconds([pid]) for pid in site.pids]
    fleet.go_on(rate)
    time.sleep(seconds)
    counts = fleet.go_on(rate)
    cores = [(machine.cpu_seconds([pid]) - before) / seconds
             for pid, before in zip(site.pids, cpu, strict=True)]
    return {
        "Messages a second": counts.sent / seconds,
        "Deliveries a second": counts.delivered / seconds,
        "Failed sends": counts.failed,
        "Cores, busiest host": max(cores),
        "Cores, all three hosts": sum(cores),
        "Memory per host, MB": max(map(machine.private_megabytes, site.pids)),
        "Log per host and day, GB": (site.log_bytes() - logged) / seconds * 86400 / 1e9,
        "p99 of a send, ms": 1000 * counts.send_p99,
        "p99 of a delivery, ms": 1000 * counts.delivery_p99,
        "Longest turn of a loop, ms": site.longest_turn_ms(since)}


def until_served(fleet: Fleet, rate: int, since: float) -> float:
    """Seconds until every queue is read, no request fails, and no message is a second late."""
    last = since

    def is_calm() -> bool:
        nonlocal last
        counts = fleet.go_on(rate)
        served = counts.served == fleet.shape.applications
        last = max(last, counts.troubled) if served else time.monotonic()
        return time.monotonic() > last + CALM_SECONDS

    try:
        wait_for("the fleet", is_calm, PATIENCE_SECONDS)
    except NotInTime:
        return float("inf")
    return last - since


def measure(site: Site, shape: Shape, options: argparse.Namespace) -> dict[str, float]:
    terms = site.terms()
    with Fleet(site.nameserver, shape, site.user) as fleet:
        fleet.wait_served(PATIENCE_SECONDS)
        fleet.go_on(options.rate)
        time.sleep(options.warm_up)
        found = steady(site, fleet, options.rate, options.seconds)
        found["Elections since the applications started"] = site.terms() - terms
    if not options.steady:
        since = time.monotonic()
        with Fleet(site.nameserver, shape, site.user) as fleet:
            found["All served after all applications restart, s"] = until_served(
                fleet, options.rate, since)
            found["Longest turn meanwhile, ms"] = site.longest_turn_ms(since)
            since = time.monotonic()
            site.fail()
            found["All served after a leader is killed, s"] = until_served(
                fleet, options.rate, since)
            found["Longest turn after that kill, ms"] = site.longest_turn_ms(since)
    return found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("systems", nargs="*", default=["raftmq", "apache"])
    parser.add_argument("--groups", type=int, default=1000, help="of two applications each (1000)")
    parser.add_argument("--orderly", type=int, default=4, help="one group in so many is (4)")
    parser.add_argument("--rate", type=int, default=1000, help="messages a second (1000)")
    parser.add_argument("--warm-up", type=int, default=90, help="seconds (90)")
    parser.add_argument("--seconds", type=int, default=60, help="of the steady load (60)")
    parser.add_argument("--steady", action="store_true")
    options = parser.parse_args()
    shape = Shape(options.groups, instances=2, topics=300, orderly=options.orderly)
    rows: dict[str, dict[str, float]] = {}
    for name in options.systems:
        with apache(shape) if name == "apache" else raftmq(
                shape, BINARIES if name == "raftmq" else name) as site:
            for figure, value in measure(site, shape, options).items():
                rows.setdefault(figure, {})[name] = value
                print(name, figure, value, file=sys.stderr)
    print(report.table(rows))


if __name__ == "__main__":
    main()
