"""The tables of the stock clients. Pure."""

from collections.abc import Callable, Iterator

from tests.bench.report import markdown, number
from tests.bench.results import Cell, Run
from tests.bench.tables import ABSENT, cores, marks, median, noted, p99, setting
from tests.bench.windows import Load, Usage, per_message, spread
from tests.bench.workloads import (
    APACHE,
    APACHE_REPLICATED,
    DLEDGER,
    HEADLINE,
    PACED_RATE,
    RAFTMQ,
    SYSTEMS,
    WORKLOADS,
)

PACED = f"{PACED_RATE:,} a second"


def cells(run: Run, of_headline: bool) -> Iterator[tuple[str, str, Cell]]:
    """Titles of the workload and the system, and their cell."""
    titles = {key: title for key, (title, _) in HEADLINE.items()} if of_headline else {
        (name, system): "raftmq's default cluster" if system == RAFTMQ else SYSTEMS[system]
        for name, workload in WORKLOADS.items()
        for system in (RAFTMQ, APACHE_REPLICATED, DLEDGER, APACHE)
        if workload.kind.stock and (name, RAFTMQ) not in HEADLINE}
    for key, title in titles.items():
        if key in run.cells:
            yield WORKLOADS[key[0]].title, title, run.cells[key]


def pair(cell: Cell | None, first: Callable[[Load], float], second: Callable[[Load], float]) -> str:
    if not cell or not cell.paced:
        return ABSENT
    return ", ".join(number(spread(cell.paced, figure)[0]) for figure in (first, second))


def send_ms(cell: Cell | None) -> str:
    return pair(cell, lambda load: load.p50_ms, p99)


def server_us(usage: Usage) -> float:
    return (usage.server_user + usage.server_kernel) * 1e6


def headline(run: Run) -> str:
    def figures(cell: Cell) -> list[str]:
        return [median(cell), number(spread(cell.paced, p99)[0]) if cell.paced else ABSENT,
                number(per_message(cell.windows, server_us) * cell.busiest_share),
                number(cell.private_megabytes)]

    return noted(markdown(
        ["System", "Acknowledged", "Transactions per second", f"p99 at {PACED}, ms",
         "CPU time each, busiest host, µs", "Memory per host, MB"],
        [[*texts, *figures(run.cells[key])] for key, texts in HEADLINE.items() if key in run.cells],
        text_columns=2))


def transactions(run: Run) -> str:
    return "\n".join([setting(run), headline(run), stock(run, True), paced(run, True)])


def stock(run: Run, of_headline: bool = False) -> str:
    return noted(markdown(
        ["Flat out", "System", "Per second", "Worst", "Best", "Consumed", "Server µs", "Client µs"],
        [[workload, system, median(cell),
          *map(number, spread(cell.windows, lambda load: load.rate)[1:]),
          number(spread(cell.windows, lambda load: load.delivered_rate)[0]),
          number(per_message(cell.windows, server_us)),
          number(per_message(cell.windows, lambda usage: usage.driver * 1e6))]
         for workload, system, cell in cells(run, of_headline)], text_columns=2))


def paced(run: Run, of_headline: bool = False) -> str:
    counters: dict[str, Callable[[Usage], float]] = {
        "Entries": lambda usage: usage.entries, "Flushes": lambda usage: usage.flushes,
        "KiB": lambda usage: usage.written_bytes / 1024, "Packets": lambda usage: usage.packets,
        "Switches": lambda usage: usage.switches}
    return noted(markdown(
        [f"At {PACED}", "System", "Send, ms", "Delivery, ms", "Cores", *counters],
        [[workload, system, send_ms(cell) + marks(cell),
          pair(cell, lambda load: load.delivery_p50_ms, lambda load: load.delivery_p99_ms),
          f"{cores(cell.paced)[0]:.2f}",
          *(f"{per_message(cell.paced, counter):.1f}" for counter in counters.values())]
         for workload, system, cell in cells(run, of_headline) if cell.paced], text_columns=2))
