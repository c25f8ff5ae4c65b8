"""Measures one workload on one fresh system."""

import contextlib
import math
import os
import shutil
import statistics

import drivers
import jars
import machine
from apache_system import rocketmq
from kafka_system import kafka
from results import BUSY_BEFORE_MAX, Cell
from systems import System, raftmq
from windows import Load, Timing, Window, warm_up
from workloads import APACHE, APACHE_REPLICATED, KAFKA, SINGLE, Kind, Workload

FREE_BYTES_MIN = 10 << 30
QUIET_ATTEMPTS = 20


def libraries(workload: Workload, name: str) -> list[str]:
    """The class paths that a cell needs. It has a JVM to warm up if there are any."""
    grpc = workload.kind is Kind.GRPC
    needed = {KAFKA: [jars.KAFKA], APACHE: [jars.PROXY if grpc else jars.APACHE],
              APACHE_REPLICATED: [jars.APACHE]}.get(name, [])
    return needed + ([jars.GRPC] if grpc else [])


def start(workload: Workload, name: str,
          binaries: str) -> contextlib.AbstractContextManager[System]:
    if name == KAFKA:
        return kafka(workload)
    if name in (APACHE, APACHE_REPLICATED):
        return rocketmq(workload, 1 if name == APACHE else 3)
    return raftmq(workload, 1 if name == SINGLE else 3, binaries)


def wait_quiet(attempts: int) -> float:
    """Lets the kernel finish with the last cell's data. Returns the share of CPU still in use."""
    os.sync()
    for _ in range(attempts):
        share = machine.busy_share(0.5)
        if share <= BUSY_BEFORE_MAX:
            break
    return share


def steady_figure(workload: Workload, load: Load) -> float:
    """The rate of an open loop is given, so its median latency has to settle."""
    return load.p50_ms if workload.rate else load.rate


def measure(workload: Workload, name: str, binaries: str, timing: Timing) -> Cell:
    busy_before = wait_quiet(QUIET_ATTEMPTS if timing == Timing() else 1)
    java_driver = name == KAFKA or workload.kind is Kind.GRPC
    with (start(workload, name, binaries) as system,
          drivers.driving(system, workload, timing.window, java_driver) as next_load):
        last = machine.usage(system.pids)

        def next_window() -> Window:
            nonlocal last
            load, before, last = next_load(), last, machine.usage(system.pids)
            if shutil.disk_usage(system.directory).free < FREE_BYTES_MIN:
                raise RuntimeError(f"less than {FREE_BYTES_MIN >> 30} GiB of the disk are free")
            return Window(load, last - before)

        if workload.kind is Kind.IDLE:
            warm, settled = [next_window()], True
        else:
            warm, settled = warm_up(next_window, lambda load: steady_figure(workload, load), timing,
                                    jvm=bool(libraries(workload, name)))
        count = math.ceil(timing.measure * workload.length / timing.window)
        windows = [next_window() for _ in range(count)]
        if workload.kind is not Kind.IDLE and not any(window.load.rate for window in windows):
            raise RuntimeError("no request succeeded")
        found = dict(machine.tasks("/proc"))
        nodes = [found[node.pid] for node in system.nodes]
        return Cell(timing, busy_before, warm, settled, windows, len(nodes),
                    statistics.mean(node.threads for node in nodes),
                    statistics.mean(node.resident_bytes for node in nodes) / 1e6)
