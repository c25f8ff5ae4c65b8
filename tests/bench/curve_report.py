"""The plot and the table of curve.py."""

import statistics
from collections.abc import Sequence
from pathlib import Path
from typing import Any, NamedTuple

from tests.bench import jars, report

PLOT = "docs/speed.svg"
SENDERS = (1, 4, 16, 32, 64, 128, 256)
DEFAULT, ONE_GROUP = "raftmq's default cluster", "raftmq, one broker group"
UNSYNCED, SYNCED = "RocketMQ, unsynced", "RocketMQ, SYNC_FLUSH"
STYLES = {DEFAULT: ("#0b5cad", "o"), ONE_GROUP: ("#56a0d8", "s"),
          UNSYNCED: ("#c2410c", "^"), SYNCED: ("#e9a23b", "D")}


class Turn(NamedTuple):
    system: str
    senders: int
    rate: float  # Transactions a second,
    p99_ms: float
    delivered: float  # and deliveries.
    failed: int


def turns_at(turns: Sequence[Turn], system: str, senders: int) -> list[Turn]:
    return [turn for turn in turns if (turn.system, turn.senders) == (system, senders)]


def point(turns: Sequence[Turn]) -> tuple[float, float]:
    """The rate and the p99 of one system's turns: raftmq's medians, and Apache's best of each."""
    rates, p99s = [turn.rate for turn in turns], [turn.p99_ms for turn in turns if turn.rate]
    if turns[0].system in (UNSYNCED, SYNCED):
        return max(rates), min(p99s)
    return statistics.median(rates), statistics.median(p99s)


def table(turns: Sequence[Turn]) -> str:
    def cell(own: list[Turn]) -> str:
        rate, p99 = map(report.number, point(own))
        rates = [turn.rate for turn in own]
        failed = sum(turn.failed for turn in own)
        return (f"{rate} ({report.number(min(rates))} to {report.number(max(rates))}); {p99} ms"
                + (f"; {failed:,} failed" if failed else ""))

    return report.markdown(["Senders", *STYLES], [
        [str(senders), *(cell(turns_at(turns, system, senders)) for system in STYLES)]
        for senders in SENDERS])


def plot(turns: Sequence[Turn], path: Path) -> None:
    from matplotlib import pyplot, ticker  # Only publishing needs it.

    pyplot.rcParams.update({"svg.fonttype": "none", "svg.hashsalt": "raftmq",
                            "font.family": "sans-serif", "font.sans-serif": ["DejaVu Sans"]})
    figure, axes = pyplot.subplots(figsize=(8, 4.6), layout="constrained")
    for system, (colour, marker) in STYLES.items():
        points = [point(turns_at(turns, system, senders)) for senders in SENDERS]
        own = [turn for turn in turns if turn.system == system and turn.rate]
        axes.scatter([turn.rate for turn in own], [turn.p99_ms for turn in own], s=9, c=colour,
                     marker=marker, alpha=0.35, linewidths=0)
        axes.plot(*zip(*points, strict=True), color=colour, marker=marker, markersize=5,
                  label=system)
        for senders, at in zip(SENDERS, points, strict=True):
            if senders in (32, SENDERS[-1]):
                axes.annotate(str(senders), at, xytext=(5, -9), textcoords="offset points",
                              color=colour, fontsize=8)
    axes.set(yscale="log", xlim=(0, None), xlabel="Transactions a second",
             ylabel="p99 of a transaction, ms")
    axes.set_title("From 1 to 256 senders; faint marks are single rounds", loc="left", fontsize=10)
    axes.xaxis.set_major_formatter(ticker.StrMethodFormatter("{x:,.0f}"))
    axes.yaxis.set_major_formatter(ticker.StrMethodFormatter("{x:,g}"))
    axes.yaxis.set_major_locator(ticker.LogLocator(subs=(1, 2, 5)))
    axes.grid(alpha=0.25)
    axes.legend(loc="lower right", fontsize=9)
    figure.savefig(path, metadata={"Date": None, "Creator": None})


def publish(commit: str, machine: dict[str, Any], turns: Sequence[Turn]) -> None:
    plot(turns, report.ROOT / PLOT)
    report.write({report.PERFORMANCE: {"curve": (
        f"Measured at commit {commit}, beside RocketMQ {jars.APACHE_VERSION}, on "
        f"{machine['cores']} cores\n({machine['processor']}) with {machine['memoryGiB']} GiB and "
        f"Linux {machine['kernel']}.\n\n{table(turns)}")}})
