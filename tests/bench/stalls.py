"""What a crowd of consumers costs a steady application on the same broker group.

    python3 -m tests.bench.stalls [FOLDER]     with the raftmq-broker in that folder, if given

The crowd has 10,000 connections in 1,000 consumer groups, on the default cluster. The application
sends and pulls in turn, over one connection. It needs the release build's target raftmq_turn_times.
"""

import argparse
import contextlib
import json
import multiprocessing
import resource
import socket
import ssl
import time
from collections.abc import Callable, Iterator

from tests.bench import report, systems
from tests.bench.turn_times import TurnTimes
from tests.integration.remoting import RemotingError, encode, pull, send_fields
from tests.testkit.cluster import BINARIES, Cluster, wait_for
from tests.testkit.clusters.secured import Signed
from tests.testkit.codes import Request

GROUP, CONNECTIONS, CONSUMER_GROUPS, QUEUES = "broker-a", 10000, 1000, 100
HELD = 10  # Pulls of each connection, where there is no burst.
HANDSHAKES = 2000  # Nearly as many as may be unauthenticated by default.
AFTERMATH_SECONDS = 3


def heartbeat(number: int) -> dict[str, object]:
    subscription = {"topic": "quiet", "subString": "*", "subVersion": 1, "expressionType": "TAG"}
    return {"clientID": f"client-{number}", "consumerDataSet": [{
        "groupName": f"group-{number % CONSUMER_GROUPS}", "consumeType": "CONSUME_PASSIVELY",
        "messageModel": "CLUSTERING", "consumeFromWhere": "CONSUME_FROM_LAST_OFFSET",
        "subscriptionDataSet": [subscription]}]}


class Crowd(contextlib.ExitStack):
    def __init__(self, address: str) -> None:
        super().__init__()
        self.connections = []
        for number in range(CONNECTIONS):
            self.connections.append(self.enter_context(Signed(address, "shop", timeout=60)))
            self.connections[-1].invoke(Request.HEART_BEAT, {}, heartbeat(number))

    def pulls(self, count: int) -> Callable[[], None]:
        """Returns a function that sends so many long polls on each connection, and returns once the
        broker has taken them all."""
        sign = self.connections[0].sign
        frames = [b"".join(encode(Request.PULL_MESSAGE, sign({
            "consumerGroup": f"group-{group}", "topic": "quiet", "queueId": str(queue),
            "queueOffset": "0", "maxMsgNums": "32", "sysFlag": "2", "commitOffset": "0",
            "suspendTimeoutMillis": "100000", "subVersion": "1", "expressionType": "TAG"}))
            for queue in range(count)) for group in range(CONSUMER_GROUPS)]

        def send() -> None:
            for number, connection in enumerate(self.connections):
                connection.send_raw(frames[number % CONSUMER_GROUPS])
            for connection in self.connections[::100]:
                pull(connection, "quiet", 0, 0)
        return send


@contextlib.contextmanager
def handshakes(address: str) -> Iterator[Callable[[], None]]:
    """Yields a function that begins TLS on many connections, and returns once all are answered."""
    hello = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        ssl.create_default_context().wrap_bio(ssl.MemoryBIO(), hello).do_handshake()
    greeting = hello.read()
    host, port = address.rsplit(":", 1)
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_connection((host, int(port)), 60))
                   for _ in range(HANDSHAKES)]

        def begin() -> None:
            for each in sockets:
                each.sendall(greeting)
            for each in sockets:
                assert each.recv(1), "the broker closed a connection"
        yield begin


def apply_steadily(address: str, done: multiprocessing.Event,
                   longest: multiprocessing.Value) -> None:
    with Signed(address, "shop", timeout=60) as connection:
        while not done.is_set():
            for request in (lambda: connection.send(send_fields("steady", 0, {}), b"x" * 1024),
                            lambda: pull(connection, "steady", 0, 0, count=1)):
                began = time.monotonic()
                with contextlib.suppress(RemotingError):
                    request()
                longest.value = max(longest.value, time.monotonic() - began)
            time.sleep(0.002)


@contextlib.contextmanager
def site(folder: str) -> Iterator[tuple[Cluster, TurnTimes]]:
    cluster = Cluster(secured=True, settings={"maxConnections": 2 * CONNECTIONS,
                                              "authenticationTimeoutMs": 60000,
                                              "maxHeldPulls": 2 * CONNECTIONS * QUEUES})
    cluster.broker_program = f"{folder}/raftmq-broker"
    turns = TurnTimes(cluster)
    with cluster:
        systems.wait_ready(cluster)
        cluster.add_user("shop", "Pub,Sub", "Topic:*", "Group:*")
        with cluster.connect(GROUP) as leader:
            groups = [{"groupName": f"group-{number}"} for number in range(CONSUMER_GROUPS)]
            leader.invoke(Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST, {},
                          json.dumps({"groupConfigList": groups}).encode())
        cluster.create_topic("quiet", QUEUES)
        cluster.create_topic("steady", 1)
        yield cluster, turns


def measure(cluster: Cluster, turns: TurnTimes, node: int, event: Callable[[], object]) -> dict:
    """The application is connected to `node`."""
    # A forked process would keep the crowd's connections open.
    spawn = multiprocessing.get_context("spawn")
    done, longest = spawn.Event(), spawn.Value("d", 0.0)
    application = spawn.Process(target=apply_steadily,
                                args=(cluster.address(node, GROUP), done, longest))
    application.start()
    wait_for("the application", lambda: longest.value > 0)
    time.sleep(AFTERMATH_SECONDS)
    term, longest.value, since = cluster.status(node, GROUP)["term"], 0.0, time.monotonic()
    event()
    time.sleep(AFTERMATH_SECONDS)
    done.set()
    application.join()
    return {"Longest delay, ms": 1000 * longest.value, "Longest turn, ms": turns.longest_ms(since),
            "Elections": cluster.status(node, GROUP)["term"] - term}


def events(cluster: Cluster) -> Iterator[tuple[str, int, Callable[[], object]]]:
    """Each with the node that the application uses."""
    leader = cluster.wait_leader(GROUP)
    follower, other = (node for node in cluster.nodes if node != leader)
    with handshakes(cluster.address(leader, GROUP)) as begin:
        yield f"{HANDSHAKES:,} TLS handshakes begin", leader, begin
    with Crowd(cluster.address(leader, GROUP)) as crowd:
        yield "A million pulls arrive", leader, crowd.pulls(QUEUES)
        yield "Their connections close", leader, crowd.close
    with Crowd(cluster.address(follower, GROUP)) as crowd:
        crowd.pulls(HELD)()
        yield "A follower with the crowd is killed", leader, lambda: cluster.kill(follower)
    cluster.start(follower)
    systems.wait_ready(cluster)
    with Crowd(cluster.address(leader, GROUP)) as crowd:
        crowd.pulls(HELD)()
        yield "The leader with the crowd is drained", other, lambda: cluster.cli(
            "node", "drain", str(leader), expect=None)
        yield "It stops", other, lambda: cluster.stop(leader)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", nargs="?", default=BINARIES)
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    rows = {}
    with site(parser.parse_args().folder) as (cluster, turns):
        for name, node, event in events(cluster):
            rows[name] = measure(cluster, turns, node, event)
    print(report.table(rows))


if __name__ == "__main__":
    main()
