"""Compares two builds under a stock client, on a machine whose speed drifts.

    python3 -m tests.bench.stock_turns FOLDER [WORKLOAD]     FOLDER has the other raftmq-broker

Both clusters and their clients run throughout, and take turns at being loaded. So each round gives
a ratio of two neighbouring measurements. A difference is beyond noise if the median ratio's 95 %
confidence interval leaves out 1. With `perf`, it also counts system calls."""

import argparse
import contextlib
import math
import queue
import shutil
import signal
import statistics
import subprocess
import threading
import time
from collections.abc import Callable
from typing import TypeVar

from tests.bench import compare, drivers, jars, machine, report, systems
from tests.bench.windows import Load, Window, per_message
from tests.bench.workloads import PACED_RATE, WORKLOADS, Kind, Workload

ROUNDS, PACED_ROUNDS = 100, 6
TURN_SECONDS = 3
BURST_SECONDS = 0.3  # A turn flat out. The machine drifts little in so short a time.
SETTLE_SECONDS = 0.08  # Until the followers have applied the last commits.
WARM_UP_SECONDS = 45
RESTING_RATE = 1
T = TypeVar("T")


class Side:
    """A cluster and its client, which rests between its turns."""

    def __init__(self, stack: contextlib.ExitStack, workload: Workload, binaries: str) -> None:
        self.system = stack.enter_context(systems.raftmq(workload, 3, binaries))
        self.driving = stack.enter_context(drivers.driving(self.system, workload, 1, java=True))
        self.counted = "messages" if workload.kind is Kind.STOCK_SEND else "commits"
        self.loads: queue.Queue[Load] = queue.Queue()
        threading.Thread(target=self._listen, daemon=True).start()
        self.turn(0, WARM_UP_SECONDS)

    def _listen(self) -> None:
        with contextlib.suppress(RuntimeError, ValueError):  # The driver has ended.
            while True:
                self.loads.put(self.driving.next_load())

    def _next(self) -> Load:
        return self.loads.get(timeout=systems.START_SECONDS)

    def turn(self, rate: int, seconds: int) -> list[Window]:
        self.driving.set_rate(rate)
        while not self.loads.empty():
            self._next()
        self._next()  # It began before the turn.
        windows = []
        for _ in range(seconds):
            before = machine.usage(self.system.pids)
            windows.append(Window(self._next(), machine.usage(self.system.pids) - before))
        self.driving.set_rate(RESTING_RATE)
        return windows

    def signal_client(self, number: int) -> None:
        for driver in self.driving.drivers:
            driver.send_signal(number)

    def burst(self) -> tuple[float, float]:
        """Lets the stopped client run. Returns its rate, and the servers' µs for each message."""
        count, used = self.system.counter(self.counted), machine.cpu_seconds(self.system.pids)
        began = time.monotonic()
        self.signal_client(signal.SIGCONT)
        time.sleep(BURST_SECONDS)
        self.signal_client(signal.SIGSTOP)
        seconds = time.monotonic() - began
        time.sleep(SETTLE_SECONDS)
        used = machine.cpu_seconds(self.system.pids) - used
        count = max(self.system.counter(self.counted) - count, 1)
        return count / seconds, used / count * 1e6

    def per_transaction(self) -> dict[str, float]:
        """At PACED_RATE."""
        self.driving.set_rate(PACED_RATE)
        entries, began = self.system.entries(), time.monotonic()
        calls = system_calls(self.system.pids) if shutil.which("perf") else time.sleep(TURN_SECONDS)
        entries = (self.system.entries() - entries) / (time.monotonic() - began)
        self.driving.set_rate(RESTING_RATE)
        return {"Entries": entries / PACED_RATE} | (
            {"System calls": calls / TURN_SECONDS / PACED_RATE} if calls else {})


def system_calls(pids: list[int]) -> int:
    counted = subprocess.run(
        ["perf", "stat", "-x,", "-e", "raw_syscalls:sys_enter", "-p", ",".join(map(str, pids)),
         "sleep", str(TURN_SECONDS)], capture_output=True, text=True, check=True)
    return int(counted.stderr.partition(",")[0])


def median_of(figure: Callable[[Load], float]) -> Callable[[list[Window]], float]:
    return lambda windows: statistics.median(figure(window.load) for window in windows)


def server_us(windows: list[Window]) -> float:
    return per_message(windows, lambda usage: (usage.server_user + usage.server_kernel) * 1e6)


PACED = {"Paced: server µs": server_us, "Paced: p50, ms": median_of(lambda load: load.p50_ms),
         "Paced: p99, ms": median_of(lambda load: load.p99_ms),
         "Paced: flushes": lambda windows: per_message(windows, lambda usage: usage.flushes),
         "Paced: packets": lambda windows: per_message(windows, lambda usage: usage.packets),
         "Paced: switches": lambda windows: per_message(windows, lambda usage: usage.switches)}


def interval(ratios: list[float]) -> tuple[float, float]:
    """Holds the true median with at least 95 %, from six ratios on, whatever their distribution."""
    count, ordered = len(ratios), sorted(ratios)
    outside = 0
    while sum(math.comb(count, below) for below in range(outside + 2)) <= 0.025 * 2 ** count:
        outside += 1
    return ordered[outside], ordered[-1 - outside]


def take_turns(sides: list[Side], rounds: int, turn: Callable[[Side], T]) -> list[list[T]]:
    """They also take turns at going first."""
    steps = [-1 if number % 2 else 1 for number in range(rounds)]
    return [[turn(side) for side in sides[::step]][::step] for step in steps]


def row(name: str, pairs: list[list[float]]) -> list[str]:
    ratios = [ours / theirs for ours, theirs in pairs]
    medians = map(statistics.median, zip(*pairs, strict=True))
    return [name, *map(report.number, medians),
            "{:.2f} ({:.2f} to {:.2f})".format(statistics.median(ratios), *interval(ratios)),
            f"{sum(ratio > 1 for ratio in ratios)} of {len(pairs)}"]


def flat_out_rows(sides: list[Side]) -> list[list[str]]:
    for side in sides:
        side.driving.set_rate(0)
        side.signal_client(signal.SIGSTOP)
    turns = take_turns(sides, ROUNDS + 1, Side.burst)[1:]  # In the first, the senders wake up.
    for side in sides:
        side.driving.set_rate(RESTING_RATE)
        side.signal_client(signal.SIGCONT)
    return [row(name, [[burst[place] for burst in each] for each in turns])
            for place, name in enumerate(["Per second", "Server µs"])]


def paced_rows(sides: list[Side]) -> list[list[str]]:
    turns = take_turns(sides, PACED_ROUNDS, lambda side: side.turn(PACED_RATE, TURN_SECONDS))
    return [row(name, [list(map(figure, each)) for each in turns])
            for name, figure in PACED.items()]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder")
    parser.add_argument("workload", nargs="?", default="stock",
                        choices=[name for name, each in WORKLOADS.items() if each.kind.stock])
    options = parser.parse_args()
    workload = WORKLOADS[options.workload]
    jars.install(drivers.JAVA_DRIVERS[workload.kind][0])
    with contextlib.ExitStack() as stack:
        sides = [Side(stack, workload, each) for each in (str(compare.RELEASE), options.folder)]
        found = flat_out_rows(sides) + paced_rows(sides)
        counts = [side.per_transaction() for side in sides]
    found += [[f"Paced: {name.lower()}", *(report.number(each[name]) for each in counts), "", ""]
              for name in counts[0]]
    print(report.markdown(["", "This build", "The other", "Ratio (95 %)", "Higher in rounds"],
                          found))


if __name__ == "__main__":
    main()
