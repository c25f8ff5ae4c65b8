"""The tables of a run. Pure."""

import statistics
from collections.abc import Callable, Iterator

from tests.bench import jars
from tests.bench.report import markdown, number
from tests.bench.results import Cell, Run
from tests.bench.windows import Load, Timing, Window, per_message, per_second, spread
from tests.bench.workloads import (
    APACHE,
    BASELINE,
    DLEDGER,
    KAFKA,
    RAFTMQ,
    SYSTEMS,
    WORKLOADS,
    Kind,
    Workload,
)

UNSETTLED, WITH_FAILURES, DISTURBED, ABSENT = "†", "‡", "§", "–"
NOTES = {UNSETTLED: "The load did not settle within the warm-up.",
         WITH_FAILURES: "Some requests failed, and do not count.",
         DISTURBED: "Other processes or the hypervisor took CPU time."}
PUBLISHED = [name for name in SYSTEMS if name not in (BASELINE, DLEDGER)]
COMPARED = [name for name, workload in WORKLOADS.items()
            if APACHE in workload.systems and not workload.rate and not workload.kind.stock]
# A workload of raftmq, and the one that it is held against.
COSTS = {"groups15": "groups1", "secured": "open", "queues": "pipelined", "distant-sync": "sync"}


def rate(load: Load) -> float:
    return load.rate


def p99(load: Load) -> float:
    return load.p99_ms


def failed(cell: Cell) -> int:
    return sum(window.load.failed for window in cell.windows + cell.paced)


def marks(*cells: Cell) -> str:
    return (UNSETTLED * any(not cell.settled for cell in cells)
            + WITH_FAILURES * any(map(failed, cells))
            + DISTURBED * any(cell.disturbed for cell in cells))


def noted(table: str) -> str:
    """The table, and what the marks in it mean."""
    notes = " ".join(f"{mark} {note}" for mark, note in NOTES.items() if mark in table)
    return f"{table}\n{notes}\n" if notes else table


def median(cell: Cell | None, figure: Callable[[Load], float] = rate) -> str:
    return number(spread(cell.windows, figure)[0]) + marks(cell) if cell else ABSENT


def ratio(cell: Cell | None, other: Cell | None) -> str:
    below = other and spread(other.windows, rate)[0]
    if not cell or not below:
        return ABSENT
    return f"{spread(cell.windows, rate)[0] / below:.2f}{marks(cell, other)}"


def cells(run: Run, wanted: Callable[[Workload], object]) -> Iterator[tuple[str, str, Cell]]:
    """Titles of the workload and the system, and their cell."""
    for name, workload in WORKLOADS.items():
        for system in PUBLISHED:
            if wanted(workload) and not workload.kind.stock and (name, system) in run.cells:
                yield workload.title, SYSTEMS[system], run.cells[name, system]


def throughput(run: Run) -> str:
    systems = [each for each in PUBLISHED if any((name, each) in run.cells for name in COMPARED)]
    return noted(markdown(
        ["Messages per second", *(SYSTEMS[system] for system in systems),
         f"{SYSTEMS[RAFTMQ]} ÷ {SYSTEMS[APACHE]}"],
        [[WORKLOADS[name].title, *(median(run.cells.get((name, system))) for system in systems),
          ratio(run.cells.get((name, RAFTMQ)), run.cells.get((name, APACHE)))]
         for name in COMPARED]))


def costs(run: Run) -> str:
    return noted(markdown([SYSTEMS[RAFTMQ], "Compared with", "Ratio of the rates"], [
        [WORKLOADS[name].title, WORKLOADS[other].title,
         ratio(run.cells.get((name, RAFTMQ)), run.cells.get((other, RAFTMQ)))]
        for name, other in COSTS.items()], text_columns=2))


def details(run: Run) -> str:
    rows = []
    for workload, system, cell in cells(run, lambda w: not w.rate and w.kind is not Kind.IDLE):
        _, worst, best = spread(cell.windows, rate)
        rows.append([
            workload, system, median(cell), number(worst), number(best), f"{worst / best:.2f}",
            number(per_message(cell.windows, lambda usage: usage.server_user * 1e6)),
            number(per_message(cell.windows, lambda usage: usage.server_kernel * 1e6)),
            number(per_message(cell.windows, lambda usage: usage.driver * 1e6)),
            f"{per_second(cell.windows, lambda usage: usage.written_bytes / 1e6):,.0f}",
            f"{failed(cell):,}"])
    return noted(markdown(
        ["Workload", "System", "Median", "Worst", "Best", "Worst ÷ best", "User µs", "Kernel µs",
         "Driver µs", "Disk MB/s", "Failed"], rows, text_columns=2))


def latency(run: Run) -> str:
    return noted(markdown(["Milliseconds", "System", "p50", "p99", "Worst p99", "Maximum"], [
        [workload, system, median(cell, lambda load: load.p50_ms), median(cell, p99),
         number(spread(cell.windows, p99)[2]),
         number(spread(cell.windows, lambda load: load.max_ms)[2])]
        for workload, system, cell in cells(run, lambda w: w.rate)], text_columns=2))


def backlog(run: Run) -> str:
    return markdown(["Workload", "System", "Messages read per second", "Disk reads, MB/s"], [
        [workload, system,
         number(statistics.mean(window.load.backlog_rate for window in cell.windows)),
         number(per_second(cell.windows, lambda usage: usage.read_bytes / 1e6))]
        for workload, system, cell in cells(run, lambda w: w.cold_reader)], text_columns=2)


def node_percent(cell: Cell) -> float:
    return per_second(cell.windows, lambda u: u.server_user + u.server_kernel) * 100 / cell.nodes


def idle(run: Run) -> str:
    return markdown(["An idle node with", "CPU, % of a core", "Threads", "Memory, MB"], [
        [workload, f"{node_percent(cell):.1f}", f"{cell.node_threads:.0f}",
         number(cell.node_megabytes)]
        for workload, _, cell in cells(run, lambda w: w.kind is Kind.IDLE)])


def disk(run: Run) -> str:
    probes = {name: [probe[name] for probe in run.disk] for name in next(iter(run.disk), {})}
    return markdown(["Synced writes of 1 MiB, MB/s", "Median", "Lowest", "Highest"], [
        [name, *(number(pick(rates)) for pick in (statistics.median, min, max))]
        for name, rates in probes.items()])


def setting(run: Run) -> str:
    machine = run.machine
    kafka = f" and Kafka {jars.KAFKA_VERSION}" * any(system == KAFKA for _, system in run.cells)
    return (f"Measured at commit {run.programs[RAFTMQ]['commit'] or 'unknown'}, beside RocketMQ "
            f"{jars.APACHE_VERSION}{kafka}, on {machine['cores']} cores\n"
            f"({machine['processor']}) with {machine['memoryGiB']} GiB and Linux "
            f"{machine['kernel']}.\n")


def verdict(ours: tuple[float, ...], theirs: tuple[float, ...], higher_is_better: bool) -> str:
    """Of two spreads. They differ beyond noise if each median is outside the other's windows."""
    if theirs[1] <= ours[0] <= theirs[2] or ours[1] <= theirs[0] <= ours[2]:
        return "within noise"
    return "better" if (ours[0] > theirs[0]) == higher_is_better else "WORSE"


def cores(windows: list[Window]) -> tuple[float, float, float]:
    """Of the servers, as spread()."""
    used = [(w.usage.server_user + w.usage.server_kernel) / w.usage.seconds for w in windows]
    return statistics.median(used), min(used), max(used)


def gate_spreads(workload: Workload, cell: Cell) -> dict[str, tuple[float, ...]]:
    """By unit."""
    if workload.kind is Kind.IDLE:
        return {"% CPU": tuple(each * 100 / cell.nodes for each in cores(cell.windows))}
    if workload.rate:
        return {"p99 ms": spread(cell.windows, p99)}
    paced = {"cores, paced": cores(cell.paced),
             "p99 ms, paced": spread(cell.paced, p99)} if cell.paced else {}
    return {"per s": spread(cell.windows, rate), **paced}


def gate(run: Run) -> str:
    """This build against the baseline. It is printed, and not published."""
    rows = []
    for name, workload in WORKLOADS.items():
        pair = [run.cells.get((name, system)) for system in (RAFTMQ, BASELINE)]
        if not all(pair):
            continue
        shortened = any(cell.timing != Timing() for cell in pair)
        for unit, ours in gate_spreads(workload, pair[0]).items():
            theirs = gate_spreads(workload, pair[1])[unit]
            rows.append([
                name, unit,
                *("{}{} ({} to {})".format(number(each[0]), marks(cell), *map(number, each[1:]))
                  for each, cell in zip((ours, theirs), pair, strict=True)),
                f"{ours[0] / theirs[0]:.2f}" if theirs[0] else ABSENT,
                verdict(ours, theirs, unit == "per s") + " (shortened)" * shortened])
    return noted(markdown(["Workload", "Unit", "This build", "Baseline", "Ratio", "Verdict"], rows,
                          text_columns=2))
