"""`raftmq bench` against clusters of the release build, for the figures that scripts here take."""

import json
import os
import re
import subprocess

from tests.integration.cluster import BINARIES


def resident_mb(cluster, node):
    """Resident memory of a node's process, in units of 10^6 bytes."""
    with open(f"/proc/{cluster.processes[f'node-{node}'].pid}/status", encoding="ascii") as text:
        return int(re.search(r"VmRSS:\s+(\d+) kB", text.read()).group(1)) * 1024 / 1e6


def processor_seconds(cluster):
    """What the nodes' processes have used of the processors so far."""
    ticks = 0
    for node in cluster.nodes:
        with open(f"/proc/{cluster.processes[f'node-{node}'].pid}/stat", encoding="ascii") as text:
            user, system = text.read().rpartition(")")[2].split()[11:13]
        ticks += int(user) + int(system)
    return ticks / os.sysconf("SC_CLK_TCK")


def begin(cluster, verb, topic, *, connections=4, depth=64, seconds=10, warm_up=2, size=1024, rate=0,
          batch=0):
    """Start a benchmark; its result comes from result()."""
    shape = ["-d", depth, "-w", warm_up, "-S", size, "-r", rate] + (["-B", batch] if batch else [])
    return subprocess.Popen(
        [os.path.join(BINARIES, "raftmq"), "bench", verb, "-n", cluster.namesrv, "-o", "json",
         "-T", topic, "-c", str(connections), "-s", str(seconds),
         *map(str, [] if verb == "pull" else shape)], stdout=subprocess.PIPE, text=True)


def result(process):
    """What a benchmark measured."""
    text = process.communicate()[0]
    if process.returncode != 0:
        raise RuntimeError(f"raftmq bench ended with {process.returncode}")
    return json.loads(text)


def say(what, measured):
    latency = measured["latencyMs"]
    print(f"{what}: {measured['messagesPerSecond']:,.0f}/s; p50 {latency['p50']:.2f} ms, "
          f"p99 {latency['p99']:.2f} ms, max {latency['max']:.1f} ms", flush=True)
