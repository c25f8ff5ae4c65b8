"""How long Java consumers at their defaults stall when `raftmq agent` restarts.

    python3 -m tests.bench.agent_restart

After each restart one message goes to every queue. The figure is the time from the signal until
all of them are consumed.
"""

import argparse
import time
from functools import partial
from types import SimpleNamespace

from tests.integration.remoting import send_fields
from tests.interop.agent import Agent, java
from tests.testkit.clients.local_agent import LocalAgent
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.secured import Signed, secret_of
from tests.testkit.clusters.written import WrittenCluster

QUEUES = 4
GROUPS = ("broker-a", "broker-b", "broker-c")


def deliver(cluster: WrittenCluster, client: Agent, name: str) -> None:
    keys = []
    for group in GROUPS:
        with Signed(cluster.routed(group), "shop") as connection:
            for queue in range(QUEUES):
                keys.append(f"{name}-{group}-{queue}")
                connection.send(send_fields("Orders", queue, {"KEYS": keys[-1]}), b"paid")
    for key in keys:
        wait_for(key, partial(client.seen, key), 90)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--client", default="4.9.8")
    parser.add_argument("--consumers", type=int, default=1, help="of one group")
    parser.add_argument("--broadcast", action="store_true")
    parser.add_argument("--restarts", type=int, default=2, help="of each kind")
    options = parser.parse_args()
    with WrittenCluster() as cluster, LocalAgent(cluster.namesrv, hold="2500") as agent:
        cluster.wait_well()
        cluster.cli("topic", "create", "Orders", "-q", QUEUES)
        cluster.add_user("shop", "Pub,Sub", "Topic:Orders", "Group:G")
        site = SimpleNamespace(directory=cluster.directory, namesrv=agent.namesrv)
        login = ("-DaccessKey=shop", f"-DsecretKey={secret_of('shop')}")
        client = java(options.client, site, False, options=login)
        for _ in range(options.consumers):
            client(*(("broadcast", "G", "Orders") if options.broadcast else
                     ("consumer", "G", "Orders", "*")))
        for number in range(2 * options.restarts):
            time.sleep(4)
            deliver(cluster, client, f"before-{number}")
            stop = agent.process.kill if number % 2 else agent.process.terminate
            began = time.monotonic()
            stop()
            agent.process.wait()
            agent.start()
            deliver(cluster, client, f"after-{number}")
            print(f"{stop.__name__}: {time.monotonic() - began:.1f} s", flush=True)
        with client:
            print("Deliveries and distinct messages:", client("total"))


if __name__ == "__main__":
    main()
