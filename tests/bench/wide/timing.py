"""Turns a running load into a rate and a cost."""

import dataclasses
import resource
import time
from collections.abc import Callable

from tests.bench import machine
from tests.bench.wide.sites import Site

WINDOWS = 3
QUIET_CORES = 0.1  # Of the JIT compilers.
WARM_UP_SECONDS = 170  # At most, for each broker group.


@dataclasses.dataclass(frozen=True, order=True)
class Figures:
    rate: float  # Operations a second.
    cpu_us: float  # For each operation: of the servers, and of the CLI if it is timed.


def cpu_seconds(site: Site) -> float:
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    return site.cpu_seconds() + children.ru_utime + children.ru_stime


def compiler_seconds(*pids: int) -> float:
    return sum(map(machine.compiler_seconds, pids))


def window(site: Site, work: Callable[[], int]) -> Figures:
    """`work` returns how many operations it has finished. The time of JIT compilers is left out,
    since a server that runs for long hardly needs them."""
    compiled = compiler_seconds(*site.pids)
    began, used = time.monotonic(), cpu_seconds(site)
    count = work()
    seconds, used = time.monotonic() - began, cpu_seconds(site) - used
    used -= compiler_seconds(*site.pids) - compiled
    return Figures(count / seconds, used * 1e6 / max(count, 1))


def warm_up(site: Site, work: Callable[[], int]) -> None:
    """Until the JVMs of the servers and of the client have compiled what this load uses."""
    deadline = time.monotonic() + WARM_UP_SECONDS * len(site.brokers)
    pids = *site.pids, site.driver.process.pid
    while (began := time.monotonic()) < deadline:
        compiled = compiler_seconds(*pids)
        work()
        if compiler_seconds(*pids) - compiled < QUIET_CORES * (time.monotonic() - began):
            return


def median_window(site: Site, work: Callable[[], int]) -> Figures:
    warm_up(site, work)
    return sorted(window(site, work) for _ in range(WINDOWS))[WINDOWS // 2]


def repeated(site: Site, seconds: float, step: Callable[[], object], count: int = 1) -> Figures:
    """Times one step after another. Each finishes `count` operations."""
    def work() -> int:
        deadline, steps = time.monotonic() + seconds, 0
        while time.monotonic() < deadline:
            step()
            steps += 1
        return steps * count

    return median_window(site, work)
