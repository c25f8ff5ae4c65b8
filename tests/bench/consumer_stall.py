"""How long a stock Java push consumer stalls when its broker group's leader goes and stays away.

    python3 -m tests.bench.consumer_stall

The fault comes just after the consumer has fetched its route, which is the worst moment.
"""

import signal
import time

from tests.integration.remoting import send_fields
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.stock.probes import probe, repeat_if_cold


def deliver(cluster, client, body):
    with cluster.connect("broker-a", 2) as connection:
        connection.send(send_fields("T", 0, {}), body.encode())
    stored = time.monotonic()
    wait_for(body, lambda: body in client("received"), 180)
    return stored, time.monotonic()


def measure(fault, poll_ms):
    with Cluster() as cluster:
        cluster.wait_ready()
        cluster.create_topic("T")
        with probe(cluster, "T") as client:
            repeat_if_cold(client, "consume", "CLUSTERING", poll_ms)
            deliver(cluster, client, "before")
            began = time.monotonic()
            cluster.processes["node-1"].send_signal(fault)
            try:
                wait_for("a leader", lambda: cluster.status(2, "broker-a")["leaderId"] > 1)
                stored, received = deliver(cluster, client, "after")
            finally:
                cluster.kill(1)
    print(
        f"{fault.name}, route polled every {poll_ms} ms: writable after {stored - began:.1f} s, "
        f"consuming after {received - began:.1f} s",
        flush=True,
    )


if __name__ == "__main__":
    for each in (signal.SIGKILL, signal.SIGTERM, signal.SIGSTOP):
        for interval in (30000, 2000):
            measure(each, interval)
