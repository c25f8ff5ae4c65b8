"""Measures one workload on one fresh system."""

import contextlib
import dataclasses
import math
import os
import shutil
import statistics
from collections.abc import Callable

from tests.bench import drivers, jars, machine
from tests.bench.apache_system import rocketmq
from tests.bench.kafka_system import kafka
from tests.bench.results import BUSY_BEFORE_MAX, Cell
from tests.bench.systems import System, raftmq
from tests.bench.windows import STEADY_TOLERANCE, Load, Timing, Usage, Window, spread, warm_up
from tests.bench.workloads import (
    APACHE,
    APACHE_REPLICATED,
    DLEDGER,
    KAFKA,
    PACED_RATE,
    SINGLE,
    Kind,
    Workload,
)

FREE_BYTES_MIN = 10 << 30
QUIET_ATTEMPTS = 20
ROCKETMQ = (APACHE, APACHE_REPLICATED, DLEDGER)
DRAIN_WINDOWS_MAX = 24


def libraries(workload: Workload, name: str) -> list[str]:
    """The class paths that a cell needs. It has a JVM to warm up if there are any."""
    server = jars.PROXY if workload.kind.grpc else jars.APACHE
    needed = [jars.KAFKA] if name == KAFKA else [server] if name in ROCKETMQ else []
    driver = drivers.JAVA_DRIVERS.get(workload.kind)
    return needed + ([driver[0]] if driver else [])


def start(workload: Workload, name: str,
          binaries: str) -> contextlib.AbstractContextManager[System]:
    if name == KAFKA:
        return kafka(workload)
    if name in ROCKETMQ:
        return rocketmq(workload, name)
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


def slow_down(driving: drivers.Driving, next_window: Callable[[], Window]) -> None:
    """To PACED_RATE, until the consumer has caught up with what was sent flat out."""
    driving.set_rate(PACED_RATE)
    next_window()
    for _ in range(DRAIN_WINDOWS_MAX):
        if next_window().load.delivered_rate < PACED_RATE * (1 + STEADY_TOLERANCE):
            return


def measure(workload: Workload, name: str, binaries: str, timing: Timing) -> Cell:
    busy_before = wait_quiet(QUIET_ATTEMPTS if timing == Timing() else 1)
    java_driver = name == KAFKA or workload.kind in drivers.JAVA_DRIVERS
    with (start(workload, name, binaries) as system,
          drivers.driving(system, workload, timing.window, java_driver) as driving):
        def usage() -> Usage:
            return dataclasses.replace(machine.usage(system.pids),
                                       entries=system.entries() if workload.kind.stock else 0)

        last = usage()

        def next_window() -> Window:
            nonlocal last
            load, before, last = driving.next_load(), last, usage()
            if shutil.disk_usage(system.directory).free < FREE_BYTES_MIN:
                raise RuntimeError(f"less than {FREE_BYTES_MIN >> 30} GiB of the disk are free")
            return Window(load, last - before)

        if workload.kind is Kind.IDLE:
            warm, settled = [next_window()], True
        else:
            warm, settled = warm_up(next_window, lambda load: steady_figure(workload, load),
                                    timing.for_apache() if name in ROCKETMQ else timing,
                                    jvm=bool(libraries(workload, name)))
        count = math.ceil(timing.measure * workload.length / timing.window)
        began = {node.pid: machine.cpu_seconds([node.pid]) for node in system.nodes}
        windows = [next_window() for _ in range(count)]
        used = [machine.cpu_seconds([pid]) - seconds for pid, seconds in began.items()]
        megabytes = max(map(machine.private_megabytes, began))
        if workload.kind is not Kind.IDLE and not any(window.load.rate for window in windows):
            raise RuntimeError("no request succeeded")
        paced = []
        # Slower than that, it would only measure a growing queue.
        if workload.kind.stock and spread(windows, lambda load: load.rate)[0] > PACED_RATE * 1.2:
            slow_down(driving, next_window)
            paced = [next_window() for _ in range(count)]
        found = dict(machine.tasks("/proc"))
        nodes = [found[node.pid] for node in system.nodes]
        return Cell(timing, busy_before, warm, settled, windows, len(nodes),
                    statistics.mean(node.threads for node in nodes),
                    statistics.mean(node.resident_bytes for node in nodes) / 1e6, paced,
                    busiest_share=max(used) / sum(used), private_megabytes=megabytes)
