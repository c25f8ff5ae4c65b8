#!/usr/bin/env python3
"""Sends per second and server CPU per message over gRPC: raftmq beside Apache's proxy and broker.

    unshare -n sh -c 'ip link set lo up; RAFTMQ_BIN=build/release/bin tests/bench/grpc_sends.py'

Apache's proxy listens on all interfaces, hence the network namespace. Before that, run
tests/interop/grpc/build.
"""

import argparse
import contextlib
import json
import os
import signal
import socket
import statistics
import subprocess
import sys
from pathlib import Path

import systems

# isort: split
from cluster import wait_for
from grpc_cluster import BUILT, GrpcCluster, Sdk
from ports import port_run

TOPIC = systems.TOPICS[0]
IN_FLIGHT = 256


class ApacheWithProxy(systems.FullApache):
    """Local mode, its cheapest: the broker runs inside the proxy's JVM."""

    def __init__(self):
        super().__init__("SYNC_FLUSH")
        self.jars = BUILT / "grpc-proxy/lib"
        self.grpc_port = port_run(2)

    def endpoints(self):
        return f"127.0.0.1:{self.grpc_port}"

    def _start(self, main, settings, heap):
        if main.startswith("namesrv"):
            super()._start(main, settings, heap)
            return
        home = Path(self.directory)
        (home / "broker.conf").write_text("".join(f"{k}={v}\n" for k, v in settings.items()))
        (home / "proxy.json").write_text(json.dumps({
            "proxyMode": "local", "namesrvAddr": self.namesrv, "localServeAddr": "127.0.0.1",
            "rocketMQClusterName": "DefaultCluster", "brokerConfigPath": str(home / "broker.conf"),
            "grpcServerPort": self.grpc_port, "remotingListenPort": self.grpc_port + 1}))
        with (home / "proxy.log").open("wb") as log:
            self.processes.append(subprocess.Popen(
                ["java", f"-Xmx{heap}", "--add-opens=java.base/java.nio=ALL-UNNAMED",
                 "--add-exports=java.base/jdk.internal.ref=ALL-UNNAMED",
                 "--add-exports=java.base/sun.nio.ch=ALL-UNNAMED", f"-Duser.home={home}",
                 f"-Drocketmq.home.dir={home}", f"-Drocketmq.namesrv.addr={self.namesrv}",
                 "-cp", f"{self.jars}/*", "org.apache.rocketmq.proxy.ProxyStartup",
                 "-pc", home / "proxy.json"],
                stdout=log, stderr=log, env={**os.environ, "RMQ_PROXY_HOME": str(home)}))


def cpu_seconds(system):
    """Of all its processes, and of their JIT compiler threads."""
    def ticks(path):
        return sum(map(int, (path / "stat").read_text().rsplit(")", 1)[1].split()[11:13]))
    total = compiler = 0
    processes = system.processes
    for process in processes.values() if isinstance(processes, dict) else processes:
        total += ticks(Path(f"/proc/{process.pid}"))
        for task in Path(f"/proc/{process.pid}/task").iterdir():
            with contextlib.suppress(OSError):
                compiler += ticks(task) if "Compiler" in (task / "comm").read_text() else 0
    return total / os.sysconf("SC_CLK_TCK"), compiler / os.sysconf("SC_CLK_TCK")


def measure(name, sdk, system, seconds):
    systems.send_signal(system, signal.SIGCONT)
    sdk.run("connect", system.endpoints(), 30)
    wait_for("a producer", lambda: not sdk.attempt("producer", TOPIC), 180)
    sdk.run("flood", TOPIC, 1, IN_FLIGHT)
    before = cpu_seconds(system)
    sdk.run("flood", TOPIC, seconds, IN_FLIGHT)
    total, compiler = (now - then for now, then in zip(cpu_seconds(system), before, strict=True))
    sdk.run("close")
    systems.send_signal(system, signal.SIGSTOP)
    sent, failed, elapsed = map(float, sdk.events["flooded"][-1])
    rate, cost = sent / elapsed, (total - compiler) / sent * 1e6
    print(f"{name}: {rate:.0f}/s, {cost:.1f} µs (+{compiler / sent * 1e6:.1f} JIT), "
          f"{sent:.0f} sent, {failed:.0f} failed, load {os.getloadavg()[0]:.1f}", flush=True)
    return rate, cost


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--warm-up", type=int, default=150, help="seconds, against Apache")
    parser.add_argument("--seconds", type=int, default=10)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    if [name for _, name in socket.if_nameindex() if name != "lo"]:
        sys.exit(__doc__)
    with contextlib.ExitStack() as stack:
        apache = ApacheWithProxy()
        contenders = {"raftmq, 1 node": GrpcCluster(1, 1), "raftmq, 3 nodes": GrpcCluster(),
                      "Apache": apache}
        for system in contenders.values():
            stack.enter_context(system)
            stack.callback(systems.send_signal, system, signal.SIGCONT)
            systems.create_topics(system)
            systems.send_signal(system, signal.SIGSTOP)
        sdk = stack.enter_context(Sdk("java", apache.directory, jvm=()))
        measure("warm-up", sdk, apache, options.warm_up)
        results = {name: [] for name in contenders}
        for _ in range(options.rounds):
            for name, system in contenders.items():
                results[name].append(measure(name, sdk, system, options.seconds))
    for name, rounds in results.items():
        rate, cost = map(statistics.median, zip(*rounds, strict=True))
        print(f"| {name} | {rate:,.0f} | {cost:.0f} µs |")


if __name__ == "__main__":
    main()
