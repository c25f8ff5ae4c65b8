"""The plot and the table of curve.py."""

import statistics
from collections.abc import Sequence
from pathlib import Path
from typing import Any, NamedTuple

from tests.bench import jars, report

PLOT = "docs/speed.svg"
RATES = (10, 100, 500, 1000, 2000, 4000)  # Transactions a second.
FLAT_OUT = 0
COST_RATE = 1000
DEFAULT = "raftmq's default cluster"
UNSYNCED, SYNCED = "RocketMQ, unsynced", "RocketMQ, SYNC_FLUSH"
STYLES = {DEFAULT: ("#0b5cad", "o"), UNSYNCED: ("#c2410c", "^"), SYNCED: ("#e9a23b", "D")}


class Turn(NamedTuple):
    system: str
    offered: int
    rate: float  # Deliveries a second.
    p50_ms: float  # From when a send was due until the listener has its message.
    p99_ms: float
    failed: int
    cores: float  # Of the busiest host,
    megabytes: float  # and the largest.
    disk_operations: float  # A second, of the busiest host.


def figure_of(turns: Sequence[Turn], system: str, offered: int, name: str) -> float:
    """raftmq's median of the rounds, and Apache's best."""
    values: list[float] = [getattr(turn, name) for turn in turns
                           if (turn.system, turn.offered) == (system, offered)]
    if system == DEFAULT:
        return statistics.median(values)
    return max(values) if name == "rate" else min(values)


def table(turns: Sequence[Turn], in_cloud: bool) -> str:
    systems = (DEFAULT, SYNCED) if in_cloud else tuple(STYLES)

    def row(title: str, offered: int, *names: str) -> list[str]:
        return [title, *("; ".join(report.number(figure_of(turns, system, offered, name))
                                   for name in names) for system in systems)]

    costs = [row(f"Disk operations of a host at {rate:,} a second" if rate else "The same flat out",
                 rate, "disk_operations") for rate in (*RATES[1:], FLAT_OUT)] if in_cloud else [
        row(f"Cores of the busiest host at {COST_RATE:,} a second", COST_RATE, "cores"),
        row("Memory of a host, MB", COST_RATE, "megabytes")]
    return report.markdown(["", *systems], [
        *(row(f"Delivery at {rate:,} a second: median; p99, ms", rate, "p50_ms", "p99_ms")
          for rate in RATES),
        row("Best rate, deliveries a second", FLAT_OUT, "rate"), *costs,
        ["Failed sends", *(f"{sum(turn.failed for turn in turns if turn.system == system):,}"
                           for system in systems)]])


def plot(turns: Sequence[Turn], path: Path) -> None:
    from matplotlib import pyplot, ticker  # Only publishing needs it.

    pyplot.rcParams.update({"svg.fonttype": "none", "svg.hashsalt": "raftmq",
                            "font.family": "sans-serif", "font.sans-serif": ["DejaVu Sans"]})
    figure, both = pyplot.subplots(1, 2, figsize=(8, 3.8), layout="constrained", sharey=True)
    for axes, name, title in zip(both, ("p50_ms", "p99_ms"), ("Median", "p99"), strict=True):
        for system, (colour, marker) in STYLES.items():
            axes.plot(RATES, [figure_of(turns, system, rate, name) for rate in RATES],
                      color=colour, marker=marker, markersize=5, label=system)
        axes.set(yscale="log", xlabel="Transactions offered a second")
        axes.set_title(title, loc="left", fontsize=10)
        axes.xaxis.set_major_formatter(ticker.StrMethodFormatter("{x:,.0f}"))
        axes.yaxis.set_major_formatter(ticker.StrMethodFormatter("{x:,g}"))
        axes.yaxis.set_major_locator(ticker.LogLocator(subs=(1, 2, 5)))
        axes.yaxis.set_minor_formatter(ticker.NullFormatter())
        axes.grid(alpha=0.25)
    both[0].set(ylabel="From send to listener, ms")
    both[0].legend(loc="upper left", fontsize=9)
    figure.savefig(path, metadata={"Date": None, "Creator": None})


def publish(commit: str, machine: dict[str, Any], turns: Sequence[Turn], in_cloud: bool) -> None:
    if not in_cloud:
        plot(turns, report.ROOT / PLOT)
    report.write({report.PERFORMANCE: {"cloud" if in_cloud else "curve": (
        f"Measured at commit {commit}, beside RocketMQ {jars.APACHE_VERSION}, on "
        f"{machine['cores']} cores\n({machine['processor']}) with {machine['memoryGiB']} GiB and "
        f"Linux {machine['kernel']}.\n\n{table(turns, in_cloud)}")}})
