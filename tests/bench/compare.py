"""Measures raftmq beside Apache RocketMQ and Kafka, each workload on a fresh system.

    python3 -m tests.bench.compare                     the cells that the results file lacks
    python3 -m tests.bench.compare --baseline FOLDER   also another raftmq-broker, in turn
    python3 -m tests.bench.compare -w txn -s apache1   these cells, also if they were measured
    python3 -m tests.bench.compare --headline          only the cells of the manual's tables
    python3 -m tests.bench.compare --docs              write those tables

It needs an idle machine, Java, Maven, 16 GiB of memory and 50 GB of disk under TMPDIR. Evicting
RocketMQ's backlog for the workload "cold" needs root."""

import argparse
import dataclasses
import hashlib
import os
import signal
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from tests.bench import RELEASE, cells, jars, machine, report, stock_tables, tables
from tests.bench.pages import pages
from tests.bench.results import Cell, Run, busy, faults, objections, outstanding
from tests.bench.systems import BINARIES
from tests.bench.windows import Timing, per_message
from tests.bench.workloads import BASELINE, PUBLISHED, RAFTMQ, SYSTEMS, WORKLOADS, Kind, Workload

INSIDE = "RAFTMQ_BENCH_PREPARED"


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("-w", "--workload", action="append", choices=WORKLOADS, metavar="NAME",
                        help=", ".join(WORKLOADS))
    parser.add_argument("-s", "--system", action="append", choices=SYSTEMS, metavar="NAME",
                        help=", ".join(SYSTEMS))
    parser.add_argument("--headline", action="store_true", help="only the manual's cells")
    parser.add_argument("--all", action="store_true", help="also the optional cells")
    parser.add_argument("--baseline", metavar="FOLDER", help="of another raftmq-broker")
    parser.add_argument("--results", type=Path, default=jars.PLACE / "results.json", metavar="FILE",
                        help="raw results, saved after each cell (build/bench/results.json)")
    parser.add_argument("--quick", type=int, choices=range(1, 31), metavar="SECONDS",
                        help="warm up and measure for only so long; such cells are not published")
    only = parser.add_mutually_exclusive_group()
    only.add_argument("--print", action="store_true", help="only print the tables of the results")
    only.add_argument("--docs", action="store_true", help="only write them into the docs")
    options = parser.parse_args()
    if options.baseline and not Path(options.baseline, "raftmq-broker").is_file():
        parser.error(f"{options.baseline} has no raftmq-broker")
    if BASELINE in (options.system or ()) and not options.baseline:
        parser.error(f"the system {BASELINE} needs --baseline")
    return options


def output(*command: str | Path) -> str:
    return subprocess.run(command, cwd=report.ROOT, stdout=subprocess.PIPE, text=True,
                          check=True).stdout


def selected(options: argparse.Namespace) -> list[tuple[str, str]]:
    return [(name, system) for name, workload in WORKLOADS.items() for system in workload.systems
            if name in (options.workload or WORKLOADS) and system in (options.system or SYSTEMS)
            and (system not in workload.optional or options.all or options.system)
            and ((name, system) in PUBLISHED or not options.headline)
            and (system != BASELINE or options.baseline)]


def prepare(wanted: list[tuple[str, str]]) -> None:
    """Builds and downloads, and then runs this script again in a network namespace."""
    output("cmake", "--preset", "release")
    if Path(BINARIES).resolve() != RELEASE.resolve():
        sys.exit("the results are those of this tree's release build; unset RAFTMQ_BIN")
    output("cmake", "--build", "--preset", "release", "--target", "programs", "raftmq_fault")
    for library in {library for name, system in wanted
                    for library in cells.libraries(WORKLOADS[name], system)}:
        jars.install(library)
    machine.isolate(**{INSIDE: "1"})


def identify(folder: str) -> dict[str, Any]:
    """The commit is known only for this tree's release build, without changes outside the docs."""
    known = Path(folder).resolve() == RELEASE and not output(
        "git", "status", "--porcelain", "--", ".", ":!*.md")
    return {"commit": output("git", "rev-parse", "--short=8", "HEAD").strip() if known else None,
            "digest": hashlib.sha256(Path(folder, "raftmq-broker").read_bytes()).hexdigest()}


def open_run(options: argparse.Namespace) -> Run:
    now = Run(machine.describe(), {RAFTMQ: identify(BINARIES)})
    if options.baseline:
        now.programs[BASELINE] = identify(options.baseline)
    if not now.programs[RAFTMQ]["commit"]:
        print("the tree has uncommitted changes, so this run cannot be published")
    if not options.results.exists():
        return now
    run = Run.read(options.results)
    try:
        run.resume(now)
    except ValueError as error:
        sys.exit(f"{options.results} cannot be continued: {error}. Delete it, or give --results.")
    return run


def summary(workload: Workload, cell: Cell) -> str:
    if workload.kind is Kind.IDLE:
        return f"{tables.node_percent(cell):.1f} % of a core per node"
    cost = per_message(cell.windows, lambda usage: (usage.server_user + usage.server_kernel) * 1e6)
    return (f"{tables.median(cell)}/s, p99 {tables.median(cell, tables.p99)} ms, {cost:.1f} µs of "
            f"server CPU each, {len(cell.warm_up) * cell.timing.window} s of warm-up")


def measure(run: Run, wanted: list[tuple[str, str]], options: argparse.Namespace) -> list[str]:
    """Returns the cells that failed."""
    quick = options.quick
    timing = Timing(1, quick, quick, quick, quick, quick) if quick else Timing()
    failed, probed = [], None
    for position, (name, system) in enumerate(wanted, 1):
        began, workload = time.monotonic(), WORKLOADS[name]
        print(f"[{position}/{len(wanted)}] {name}/{system}: ", end="", flush=True)
        try:
            cell = cells.measure(workload, system,
                                 options.baseline if system == BASELINE else BINARIES, timing)
        except (RuntimeError, AssertionError, OSError, subprocess.SubprocessError) as error:
            print(f"FAILED: {error}", flush=True)
            failed.append(f"{name}/{system}")
            continue
        earlier = run.cells.get((name, system))
        run.cells[name, system] = cell = dataclasses.replace(
            cell, disturbed=bool(busy(cell, run.machine["cores"])),
            repeated=earlier is not None and earlier.disturbed)
        doubts = faults(cell, run.machine["cores"])
        if probed != name and not quick:
            os.sync()
            run.disk.append(machine.synced_rates())
            probed = name
        run.save(options.results)
        print(f"{summary(workload, cell)} ({time.monotonic() - began:.0f} s)", *doubts,
              sep="\n    ", flush=True)
    return failed


def show(run: Run) -> None:
    texts = [part(run) for part in (
        stock_tables.transactions, stock_tables.stock, stock_tables.paced, tables.throughput,
        tables.costs, tables.latency, tables.backlog, tables.idle, tables.disk, tables.details,
        tables.gate)]
    print("", *(text for text in texts if not text.endswith("---: |\n")), sep="\n")


def write_docs(run: Run) -> None:
    if found := objections(run):
        sys.exit("\n  ".join(["the docs were not written:", *found]))
    report.write(pages(run))


def main() -> None:
    options = parse()
    if options.docs or options.print:
        if not options.results.exists():
            sys.exit(f"{options.results} does not exist: measure first")
        run = Run.read(options.results)
        if options.docs:
            write_docs(run)
        else:
            show(run)
        return
    if not machine.disk_statistics().exists():
        sys.exit("TMPDIR must be on a block device")
    wanted = selected(options)
    if not wanted:
        sys.exit("the matrix has no such cell; see tests/bench/workloads.py")
    if INSIDE not in os.environ:
        prepare(wanted)
    run = open_run(options)
    if not options.workload and not options.system:
        wanted = outstanding(run, wanted)
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # So that servers and data go.
    failed = measure(run, wanted, options)
    show(run)
    if failed:
        sys.exit(f"no result: {', '.join(failed)}")


if __name__ == "__main__":
    main()
