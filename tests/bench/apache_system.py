"""Apache RocketMQ as a system under test."""

import contextlib
import json
import os
import re
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from tests.bench import jars
from tests.bench.systems import CLI, START_SECONDS, System, discard, topics
from tests.bench.workloads import APACHE, CONSUMER_GROUP, DLEDGER, Kind, Workload
from tests.integration.ports import port_run
from tests.integration.remoting import Connection, send_fields
from tests.interop import apache
from tests.testkit.cluster import wait_for
from tests.testkit.codes import Request


class FullApache(apache.Apache):
    """One broker, synchronous masters and their slaves, or a DLedger group. None syncs before it
    acknowledges, unless `flush` is changed."""

    flush = "ASYNC_FLUSH"

    # Those of its bin/runbroker.sh.
    jvm_options = ("-XX:+UseG1GC", "-XX:G1HeapRegionSize=16m", "-XX:G1ReservePercent=25",
                   "-XX:InitiatingHeapOccupancyPercent=30", "-XX:SoftRefLRUPolicyMSPerMB=0",
                   "-XX:+AlwaysPreTouch", "-XX:MaxDirectMemorySize=15g")

    def __init__(self, replicas: int = 1, grpc: bool = False, dledger: bool = False,
                 groups: int = 1) -> None:
        installed = jars.install(jars.PROXY if grpc else jars.APACHE)
        super().__init__(jars.APACHE_VERSION)
        self.jars = installed
        self.ports = [self.port] + [port_run(4) + 2 for _ in range(replicas * groups - 1)]
        self.replicas = replicas
        self.masters = {f"apache-{letter}": f"127.0.0.1:{port}"
                        for letter, port in zip("abc", self.ports[::replicas], strict=False)}
        self.heap = "3g" if groups == 1 else "1500m"  # They must leave room for the page cache.
        self.more_settings: dict[str, Any] = {}
        self.grpc_port = port_run(2) if grpc else 0
        self.dledger_peers = ";".join(
            f"n{number}-127.0.0.1:{port_run(1)}" for number in range(replicas * dledger))

    def __enter__(self) -> "FullApache":
        try:
            self.start()
        except BaseException:
            self.__exit__(True)
            raise
        return self

    def start(self) -> None:
        self._start("namesrv.NamesrvStartup",
                    {"listenPort": self.nameserver_port, "bindAddress": "127.0.0.1"}, "256m")
        self.jvm_options += (f"-Xms{self.heap}",)
        wait_for("the nameserver", self._brokers, START_SECONDS)
        if self.dledger_peers:
            self._start_dledger()
            return
        within_master = self.grpc_port and len(self.masters) == 1
        if within_master:
            self._start_proxy(self._settings(0))
        else:
            self._start("broker.BrokerStartup", self._settings(0), self.heap)
        # A slave learns its master's address when it registers.
        wait_for("the master", lambda: apache.BROKER in self._brokers(), START_SECONDS)
        for number in range(1, len(self.ports)):
            self._start("broker.BrokerStartup", self._settings(number), self.heap)
        wait_for("the brokers", lambda: all(f":{port}" in self._brokers() for port in self.ports),
                 START_SECONDS * len(self.masters))
        if self.grpc_port and not within_master:
            self._start_proxy(None)

    def _start_dledger(self) -> None:
        for number in range(len(self.ports)):
            self._start("broker.BrokerStartup", self._settings(number), self.heap)
        self.port = int(wait_for("a master", lambda: re.search(
            r'[{,]"?0"?:"127.0.0.1:(\d+)', self._brokers()), START_SECONDS)[1])
        if self.grpc_port:
            self._start_proxy(None)

    def _settings(self, number: int) -> dict[str, Any]:
        store = os.path.join(self.directory, f"store-{number}")
        group, member = divmod(number, self.replicas)
        # A SYNC_MASTER waits for no slave unless inSyncReplicas, which includes it, is above 1.
        replicated = {
            "brokerRole": "SLAVE" if member else "SYNC_MASTER", "totalReplicas": self.replicas,
            "inSyncReplicas": 2, "minInSyncReplicas": 2,
            "haTransferBatchSize": 1 << 20,  # Fewer transfers than with the default of 32 KiB.
        }
        if self.dledger_peers:
            replicated = {"enableDLegerCommitLog": "true", "dLegerGroup": apache.BROKER,
                          "dLegerPeers": self.dledger_peers, "dLegerSelfId": f"n{number}"}
        return {
            "brokerName": list(self.masters)[group], "brokerId": member, "brokerIP1": "127.0.0.1",
            "brokerIP2": "127.0.0.1", "bindAddress": "127.0.0.1", "namesrvAddr": self.namesrv,
            "listenPort": self.ports[number], "haListenPort": self.ports[number] + 1,
            "storePathRootDir": store, "storePathCommitLog": os.path.join(store, "commitlog"),
            "flushDiskType": self.flush, "registerNameServerPeriod": 10000,
            # It would otherwise reject pipelined sends as busy, and spend time on unused timers.
            "waitTimeMillsInSendQueue": 5000, "osPageCacheBusyTimeOutMills": 5000,
            "timerFlushIntervalMs": 60000,
            **(replicated if self.replicas > 1 else {}), **self.more_settings,
        }

    def _start_proxy(self, settings: dict[str, Any] | None) -> None:
        """With a broker's settings in local mode, its cheapest: the broker runs inside the proxy's
        JVM. That mode cannot follow a DLedger group's master."""
        home = Path(self.directory)
        (home / "broker.conf").write_text(
            "".join(f"{key}={value}\n" for key, value in (settings or {}).items()))
        (home / "proxy.json").write_text(json.dumps({
            "proxyMode": "local" if settings else "cluster", "namesrvAddr": self.namesrv,
            "localServeAddr": "127.0.0.1",
            "rocketMQClusterName": "DefaultCluster", "brokerConfigPath": str(home / "broker.conf"),
            "grpcServerPort": self.grpc_port, "remotingListenPort": self.grpc_port + 1}))
        with (home / "proxy.log").open("wb") as log:
            self.processes.append(subprocess.Popen(
                ["java", *self.jvm_options, f"-Xmx{self.heap}",
                 "--add-opens=java.base/java.nio=ALL-UNNAMED",
                 "--add-exports=java.base/jdk.internal.ref=ALL-UNNAMED",
                 "--add-exports=java.base/sun.nio.ch=ALL-UNNAMED", f"-Duser.home={home}",
                 f"-Drocketmq.home.dir={home}", f"-Drocketmq.namesrv.addr={self.namesrv}",
                 "-cp", f"{self.jars}/*", "org.apache.rocketmq.proxy.ProxyStartup",
                 "-pc", home / "proxy.json"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env={**os.environ, "RMQ_PROXY_HOME": str(home)}))
        wait_for("the proxy", self._proxy_listens, START_SECONDS)

    def _proxy_listens(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.grpc_port)) == 0

    def cli(self, *arguments: str) -> None:
        subprocess.run([CLI, *arguments, "-t", "60000", "-n", self.namesrv],
                       stdout=subprocess.DEVNULL, check=True)

    def create_topic(self, topic: str, queues: int, attributes: str = "") -> None:
        self.cli("topic", "create", topic, "-q", str(queues),
                 *(["-A", attributes] if attributes else []))
        wait_for(f"a send to {topic}", lambda: self.accepts(topic), START_SECONDS)

    def accepts(self, topic: str) -> bool:
        """Whether the topic is routed, and a send gets all its acknowledgments."""
        def succeeds(address: str, *request: Any) -> bool:
            with Connection(address) as server:
                return bool(server.invoke(*request, expect=None).code == 0)

        masters = [f"127.0.0.1:{self.port}", *list(self.masters.values())[1:]]
        return succeeds(self.namesrv, Request.GET_ROUTEINFO_BY_TOPIC, {"topic": topic}) and all(
            succeeds(master, Request.SEND_MESSAGE_V2, send_fields(topic, 0, {}), b"x")
            for master in masters)


@contextlib.contextmanager
def rocketmq(workload: Workload, name: str, flush: str = FullApache.flush) -> Iterator[System]:
    servers = FullApache(1 if name == APACHE else 3, workload.kind.grpc, dledger=name == DLEDGER)
    servers.flush = flush
    failed = True
    try:
        servers.start()
        for topic in topics(workload):
            servers.create_topic(topic, workload.queues, "+message.type=TRANSACTION" * (
                workload.kind is Kind.STOCK_GRPC))
        if workload.kind.stock:
            servers.cli("group", "create", CONSUMER_GROUP)
        yield System(servers.directory, servers.processes[1:], servers.processes[:1],
                     servers.namesrv, f"127.0.0.1:{servers.grpc_port}")
        failed = False
    finally:
        discard(servers.directory, servers.processes, failed)
