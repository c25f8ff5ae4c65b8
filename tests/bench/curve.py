"""The README's plot: the time from a transaction's send to its listener, at fixed offered rates.

    python3 -m tests.bench.curve            measures, in about 20 minutes
    python3 -m tests.bench.curve --cloud    with slow disks and distant replicas, in 10 minutes
    python3 -m tests.bench.curve --docs     publishes the last run; add --cloud for that one

Two of Apache's clusters do not fit into the memory together, so each takes turns with raftmq's.
It needs root, and what tests.bench.compare needs."""

import argparse
import contextlib
import dataclasses
import json
import os
import queue
import signal
import statistics
import sys
import threading
import time
from collections.abc import Iterator

from tests.bench import cloud, compare, curve_report, drivers, jars, machine, systems
from tests.bench.apache_system import rocketmq
from tests.bench.curve_report import DEFAULT, FLAT_OUT, RATES, SYNCED, UNSYNCED, Turn
from tests.bench.windows import Load
from tests.bench.workloads import APACHE_REPLICATED, WORKLOADS

SENDERS = 64
WINDOW_SECONDS = 2
POINT_WINDOWS = 3
WARM_UP_SECONDS, APACHE_WARM_UP_SECONDS = 80, 300
# With slow syncs, Apache's commits fall behind its half messages, and take minutes to catch up.
CLOUD_WARM_UP_RATE = 1500
PATIENCE_SECONDS = 120


class Side:
    """A system and its client. Between its turns it rests, and Apache's brokers get only
    spare CPU time, because they take some even when they are idle."""

    def __init__(self, stack: contextlib.ExitStack, name: str, host: cloud.Cloud | None) -> None:
        workload = dataclasses.replace(WORKLOADS["stock"], depth=SENDERS)
        self.name = name
        self.is_apache = name in (UNSYNCED, SYNCED)
        self.host = host
        flush = "SYNC_FLUSH" if name == SYNCED else "ASYNC_FLUSH"
        with host.hosting() if host else contextlib.nullcontext():
            self.system = stack.enter_context(
                rocketmq(workload, APACHE_REPLICATED, flush) if self.is_apache
                else systems.raftmq(workload, 3, systems.BINARIES))
        self.driving = stack.enter_context(
            drivers.driving(self.system, workload, WINDOW_SECONDS, java=True))
        self.loads: queue.Queue[Load] = queue.Queue()
        threading.Thread(target=self._listen, daemon=True).start()
        seconds = APACHE_WARM_UP_SECONDS if self.is_apache else WARM_UP_SECONDS
        warm = self._windows(CLOUD_WARM_UP_RATE if host else FLAT_OUT, SENDERS,
                             seconds // WINDOW_SECONDS)
        print(f"{name} warmed up:", *(round(load.rate) for load in warm[4::10]), flush=True)
        self._rest()

    def _listen(self) -> None:
        with contextlib.suppress(RuntimeError, ValueError):  # The driver has ended.
            while True:
                self.loads.put(self.driving.next_load())

    def _next(self) -> Load:
        return self.loads.get(timeout=PATIENCE_SECONDS)

    def _windows(self, rate: int, senders: int, count: int) -> list[Load]:
        self.driving.set_rate(rate, senders)
        while not self.loads.empty():
            self._next()
        self._next()  # It began earlier.
        return [self._next() for _ in range(count)]

    def _schedule(self, policy: int) -> None:
        for pid in self.system.pids if self.is_apache else ():
            for thread in os.listdir(f"/proc/{pid}/task"):
                with contextlib.suppress(ProcessLookupError):
                    os.sched_setscheduler(int(thread), policy, os.sched_param(0))

    def _rest(self) -> None:
        """Lets the consumer catch up, so that its backlog costs the next turn nothing."""
        load = self._windows(1, 1, 1)[0]
        for _ in range(PATIENCE_SECONDS):
            if load.delivered_rate <= load.rate + 2:
                break
            load = self._next()
        self._schedule(os.SCHED_IDLE)
        os.sync()

    def _usage(self) -> list[tuple[float, float]]:
        """Each node's CPU seconds and disk operations so far. Only a cloud counts the latter."""
        return [(machine.cpu_seconds([node.pid]),
                 self.host.disk_operations(node.pid) if self.host else 0)
                for node in self.system.nodes]

    def sweep(self) -> Iterator[Turn]:
        self._schedule(os.SCHED_OTHER)
        for offered in *RATES, FLAT_OUT:
            self._windows(offered, SENDERS, 0)
            began, before = time.monotonic(), self._usage()
            loads = [self._next() for _ in range(POINT_WINDOWS)]
            pairs, seconds = list(zip(self._usage(), before, strict=True)), time.monotonic() - began
            cores, operations = (max(now[at] - then[at] for now, then in pairs) / seconds
                                 for at in (0, 1))
            yield Turn(self.name, offered, statistics.mean(load.delivered_rate for load in loads),
                       statistics.median(load.delivery_p50_ms for load in loads),
                       statistics.median(load.delivery_p99_ms for load in loads),
                       sum(load.failed for load in loads), cores,
                       max(machine.private_megabytes(node.pid) for node in self.system.nodes),
                       operations)
        self._rest()


def measure(rounds: int, in_cloud: bool) -> Iterator[Turn]:
    with contextlib.ExitStack() as stack:
        host = cloud.Cloud(stack) if in_cloud else None
        ours = Side(stack, DEFAULT, host)
        for name in (SYNCED,) if in_cloud else (UNSYNCED, SYNCED):
            with contextlib.ExitStack() as own_stack:
                theirs = Side(own_stack, name, host)
                for _ in range(rounds):
                    for side in ours, theirs:
                        yield from side.sweep()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=2, help="turns of each system (2)")
    parser.add_argument("--docs", action="store_true")
    parser.add_argument("--cloud", action="store_true")
    options = parser.parse_args()
    results = jars.PLACE / ("curve-cloud.json" if options.cloud else "curve.json")
    if options.docs:
        run = json.loads(results.read_text())
        if not run["commit"]:
            sys.exit("the run was of uncommitted changes, so it cannot be published")
        compare.output("deploy/install-packages", "plot")
        curve_report.publish(run["commit"], run["machine"], [Turn(*each) for each in run["turns"]],
                             options.cloud)
        return
    if compare.INSIDE not in os.environ:
        compare.prepare([("stock", APACHE_REPLICATED)])
    compare.output("cmake", "--build", "--preset", "release", "--target", *cloud.TARGETS)
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # So that servers and data go.
    turns: list[Turn] = []
    run = {"commit": compare.identify(systems.BINARIES)["commit"], "machine": machine.describe(),
           "turns": turns}
    for turn in measure(options.rounds, options.cloud):
        print(turn, flush=True)
        turns.append(turn)
        results.write_text(json.dumps(run))
    print(curve_report.table(turns, options.cloud))


if __name__ == "__main__":
    main()
