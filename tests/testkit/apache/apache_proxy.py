"""Apache RocketMQ 5.5.0 as gRPC users deploy it: a nameserver, two brokers and the proxy.

The proxy listens on all interfaces, so start this only in a private network namespace.
"""

import json
import os
import subprocess
from pathlib import Path

from tests.integration.ports import port_run
from tests.integration.remoting import Connection
from tests.interop.apache import BROKER_SETTINGS, START_SECONDS, Apache
from tests.testkit.cluster import wait_for
from tests.testkit.codes import Request
from tests.testkit.paths import BUILT

CLUSTER = BROKER_SETTINGS["brokerClusterName"]
# Shorter caches and polls make the test faster. They change no response.
PROXY_SETTINGS = {
    "topicRouteServiceCacheRefreshSeconds": 1,
    "topicConfigCacheRefreshSeconds": 1,
    "subscriptionGroupConfigCacheRefreshSeconds": 1,
    "grpcClientConsumerMinLongPollingTimeoutMillis": 1000,
    "transactionHeartbeatPeriodSecond": 1,
}
RETENTION = {"deleteWhen": ";".join(f"{hour:02}" for hour in range(24)),
             "cleanResourceInterval": 1000}


class ApacheProxy(Apache):
    """Use as a context manager."""

    def __init__(self, brokers):
        super().__init__("5.5.0")
        self.jars = BUILT / "grpc-proxy/lib"
        self.ports = {name: port_run(4) + 2 for name in brokers}
        self.grpc_port = port_run(2)

    def endpoints(self):
        return f"127.0.0.1:{self.grpc_port}"

    def connect(self, broker):
        return self.open(f"127.0.0.1:{self.ports[broker]}")

    def open(self, address, timeout=60.0):
        return Connection(address, timeout)

    def shorten_retention(self, broker):
        """Every closed file of the commit log expires, and so does every half message."""
        with self.connect(broker) as connection:
            connection.invoke(Request.UPDATE_BROKER_CONFIG, {}, b"fileReservedTime=0\n")

    def __enter__(self):
        try:
            self._start("namesrv.NamesrvStartup", {"listenPort": self.nameserver_port}, "64m")
            for name, port in self.ports.items():
                store = Path(self.directory, name)
                self._start("broker.BrokerStartup", {
                    **BROKER_SETTINGS, **RETENTION, "brokerName": name, "listenPort": port,
                    "enableMixedMessageType": "true", "enableLmq": "true",
                    "enableMultiDispatch": "true",
                    "haListenPort": port + 1, "namesrvAddr": self.namesrv,
                    "storePathRootDir": store, "storePathCommitLog": store / "commitlog",
                }, "384m")
            wait_for("the brokers", lambda: all(name in self._brokers() for name in self.ports),
                     START_SECONDS)
            self._start_proxy()
            wait_for("the proxy", lambda: self._brokers() and self._listens(), START_SECONDS)
        except BaseException:
            self.__exit__(True)
            raise
        return self

    def _listens(self):
        with self.open(self.endpoints()):
            return True

    def _start_proxy(self):
        home = Path(self.directory)
        (home / "proxy.json").write_text(json.dumps({
            **PROXY_SETTINGS, "proxyMode": "cluster", "namesrvAddr": self.namesrv,
            "localServeAddr": "127.0.0.1", "rocketMQClusterName": CLUSTER,
            "grpcServerPort": self.grpc_port, "remotingListenPort": self.grpc_port + 1}))
        with (home / "proxy.log").open("wb") as log:
            self.processes.append(subprocess.Popen(
                ["java", *self.jvm_options, "-Xmx512m", f"-Duser.home={home}",
                 f"-Drocketmq.home.dir={home}", "-cp", f"{self.jars}/*",
                 "org.apache.rocketmq.proxy.ProxyStartup", "-pc", home / "proxy.json"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env={**os.environ, "RMQ_PROXY_HOME": str(home)}))
