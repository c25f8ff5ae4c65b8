"""The windows of a continuous load, when they have settled, and their statistics. Pure."""

import dataclasses
import statistics
from collections.abc import Callable, Sequence

STEADY_WINDOWS = 3
STEADY_TOLERANCE = 0.10
COMPILING_CORES = 0.10  # A JVM whose JIT compilers use more is still warming up.


@dataclasses.dataclass(frozen=True)
class Usage:
    """Counters of the machine, or their growth during a window. CPU times are seconds."""

    seconds: float = 0
    server_user: float = 0
    server_kernel: float = 0
    driver: float = 0
    compilers: float = 0  # JIT threads; included in the three above.
    kernel_threads: float = 0
    foreign: float = 0  # Processes that the benchmark did not start.
    stolen: float = 0
    read_bytes: float = 0
    written_bytes: float = 0
    flushes: float = 0  # Of the disk's cache.
    switches: float = 0  # Between threads.
    packets: float = 0  # TCP segments in this network namespace.
    entries: float = 0  # Of raftmq's broker groups.

    def __sub__(self, earlier: "Usage") -> "Usage":
        return Usage(**{name: value - getattr(earlier, name) for name, value in vars(self).items()})


@dataclasses.dataclass(frozen=True)
class Load:
    """A driver's report of a window."""

    rate: float = 0  # Messages per second.
    failed: int = 0
    p50_ms: float = 0
    p99_ms: float = 0
    max_ms: float = 0
    backlog_rate: float = 0  # Of a consumer that reads beside the load.
    delivered_rate: float = 0  # To a stock client's consumer,
    delivery_p50_ms: float = 0  # and from when the sends were due.
    delivery_p99_ms: float = 0
    mean_ms: float = 0  # Of the sends of a Java driver.


@dataclasses.dataclass(frozen=True)
class Window:
    load: Load
    usage: Usage


@dataclasses.dataclass(frozen=True)
class Timing:
    """Seconds. The defaults are the published method."""

    window: int = 5
    warm_up_max: int = 40
    jvm_warm_up_min: int = 40  # A cold JVM can be steadily slow for three windows.
    jvm_warm_up_max: int = 90
    measure: int = 30
    apache_warm_up_min: int = 180  # Its transactions gain half between 100 and 180 s.

    def for_apache(self) -> "Timing":
        more = max(self.apache_warm_up_min - self.jvm_warm_up_min, 0)
        return dataclasses.replace(self, jvm_warm_up_min=self.jvm_warm_up_min + more,
                                   jvm_warm_up_max=self.jvm_warm_up_max + more)

    def warm_up(self, jvm: bool) -> tuple[int, int]:
        """The least and the most."""
        return (self.jvm_warm_up_min, self.jvm_warm_up_max) if jvm else (0, self.warm_up_max)


def merge(loads: Sequence[Load]) -> Load:
    """Of drivers that run side by side. Percentiles do not add, so the highest counts."""
    return Load(**{name: (max if name.endswith("_ms") else sum)(
        getattr(load, name) for load in loads) for name in vars(Load())})


def settled(windows: Sequence[Window], figure: Callable[[Load], float]) -> bool:
    """Whether the last windows agree, and the JIT compilers have done their work."""
    if len(windows) < STEADY_WINDOWS:
        return False
    values = [figure(window.load) for window in windows[-STEADY_WINDOWS:]]
    last = windows[-1].usage
    return (min(values) > 0 and max(values) <= min(values) * (1 + STEADY_TOLERANCE)
            and last.compilers <= COMPILING_CORES * last.seconds)


def warm_up(next_window: Callable[[], Window], figure: Callable[[Load], float], timing: Timing,
            jvm: bool) -> tuple[list[Window], bool]:
    """Takes windows until the load has settled or time is up. Returns them, and which it was."""
    least, most = timing.warm_up(jvm)
    windows: list[Window] = []
    while len(windows) * timing.window < most:
        windows.append(next_window())
        if len(windows) * timing.window >= least and settled(windows, figure):
            return windows, True
    return windows, False


def spread(windows: Sequence[Window],
           figure: Callable[[Load], float]) -> tuple[float, float, float]:
    """The median, the lowest and the highest."""
    values = [figure(window.load) for window in windows]
    return statistics.median(values), min(values), max(values)


def per_second(windows: Sequence[Window], counter: Callable[[Usage], float]) -> float:
    return sum(counter(w.usage) for w in windows) / sum(w.usage.seconds for w in windows)


def per_message(windows: Sequence[Window], counter: Callable[[Usage], float]) -> float:
    return sum(counter(w.usage) for w in windows) / sum(
        w.load.rate * w.usage.seconds for w in windows)
