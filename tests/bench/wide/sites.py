"""raftmq and Apache RocketMQ at one shape: so many broker groups, with three replicas each."""

import contextlib
import dataclasses
import os
import subprocess
from collections.abc import Callable, Iterator

from tests.bench import machine
from tests.bench.apache_system import FullApache
from tests.bench.systems import CLI, discard, wait_ready
from tests.bench.wide.driver import Driver, Failed
from tests.integration.remoting import Connection
from tests.testkit.cluster import GRPC_SETTINGS, Cluster, wait_for
from tests.testkit.clusters.secured import secret_of
from tests.testkit.codes import Request

# Features that are off by default.
FEATURES = {"recallMessageEnable": "true"}
APACHE_FEATURES = {"enablePropertyFilter": "true", "enableLmq": "true",
                   "enableMultiDispatch": "true"}
# This long after its last transaction, RocketMQ 5.5.0 begins to spin on one core (its issue 10966).
APACHE_WORKAROUNDS = {"transactionOpBatchInterval": "86400000"}
REQUEST_SECONDS = 120


@dataclasses.dataclass(frozen=True)
class Site:
    brokers: list[str]
    connect: Callable[[str], Connection]  # To a broker group's leader.
    options: list[str]  # With which the CLI reaches it: first -n and the nameserver.
    pids: list[int]
    driver: Driver
    cluster: Cluster | None = None  # If it is raftmq.

    def cli(self, *words: str) -> str:
        done = subprocess.run([CLI, *words, *self.options], stdin=subprocess.DEVNULL, text=True,
                              capture_output=True, check=False)
        if done.returncode not in (0, 5):  # 5 reports findings.
            raise Failed(done.stderr)
        return done.stdout

    def create_topic(self, topic: str, *options: str) -> None:
        """RocketMQ registers a topic only after it has responded."""
        def is_routed() -> bool:
            with Connection(self.options[1], REQUEST_SECONDS) as nameserver:
                route = nameserver.invoke(Request.GET_ROUTEINFO_BY_TOPIC, {"topic": topic},
                                          expect=None)
            return bool(route.body.count(b"writeQueueNums") == len(self.brokers))

        self.cli("topic", "create", topic, *options)
        wait_for(f"the route of {topic}", is_routed, REQUEST_SECONDS)

    def cpu_seconds(self) -> float:
        return machine.cpu_seconds(self.pids)


@contextlib.contextmanager
def raftmq(groups: int, class_path: str, binaries: str) -> Iterator[Site]:
    """Secured, as `cluster init` makes it."""
    cluster = Cluster(groups=groups, secured=True, grpc=True, http=True)
    cluster.settings = FEATURES | {key: value for key, value in cluster.settings.items()
                                   if key not in GRPC_SETTINGS}
    cluster.broker_program = os.path.join(binaries, "raftmq-broker")
    failed = True
    try:
        cluster.__enter__()
        wait_ready(cluster)
        cluster.add_user("shop", "Pub,Sub,Get", "Topic:*", "Group:*")
        with contextlib.closing(Driver(class_path, cluster.directory, cluster.namesrv,
                                       cluster.endpoints(), "shop", secret_of("shop"))) as driver:
            yield Site(
                cluster.group_names,
                lambda name: cluster.open(cluster.address(cluster.wait_leader(name), name),
                                          REQUEST_SECONDS),
                ["-n", cluster.namesrv, "--credentials", cluster.credentials("admin")],
                [process.pid for process in cluster.processes.values()], driver, cluster)
        failed = False
    finally:
        discard(cluster.directory, list(cluster.processes.values()), failed)


@contextlib.contextmanager
def apache(groups: int, class_path: str) -> Iterator[Site]:
    """Open and unsynced. Each broker group is a SYNC_MASTER with two slaves."""
    servers = FullApache(3, grpc=True, groups=groups)
    servers.more_settings = FEATURES | APACHE_FEATURES | APACHE_WORKAROUNDS
    failed = True
    try:
        servers.start()
        servers.create_topic("ready", 1)
        with contextlib.closing(Driver(class_path, servers.directory, servers.namesrv,
                                       f"127.0.0.1:{servers.grpc_port}", "", "")) as driver:
            yield Site(list(servers.masters),
                       lambda name: Connection(servers.masters[name], REQUEST_SECONDS),
                       ["-n", servers.namesrv, "-t", "60000"],
                       [process.pid for process in servers.processes], driver)
        failed = False
    finally:
        discard(servers.directory, servers.processes, failed)
