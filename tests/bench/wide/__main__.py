"""Times every feature through each interface, and prints a table with the worst row first.

    python3 -m tests.bench.wide                       one broker group, raftmq and Apache RocketMQ
    python3 -m tests.bench.wide --groups 3            the default cluster's shape
    python3 -m tests.bench.wide -s raftmq -k key      measure some rows again
    python3 -m tests.bench.wide --print               or --docs, for the performance page

Each row runs beside a usual amount of data, and then beside ten times as much. A cell with two
ratios has one for each. Results stay in build/bench, for each seed and shape.
"""

import argparse
import dataclasses
import json
import re
import sys
import time
from pathlib import Path

from tests.bench import jars, machine, report
from tests.bench.results import STOLEN_MAX
from tests.bench.wide import driver, loads, operations, page, sites, stock, table
from tests.bench.wide.rows import Row, Turn
from tests.testkit.cluster import BINARIES

SYSTEMS = ("raftmq", "apache")
TRIES, PAUSE_SECONDS = 5, 10


def file_of(system: str, groups: int, seed: int) -> Path:
    return jars.PLACE / f"wide-{system}-{groups}-{seed}.json"


def read(path: Path) -> table.Results:
    return json.loads(path.read_text()) if path.exists() else {}


def kept(groups: int, seed: int) -> page.Pair:
    return read(file_of("raftmq", groups, seed)), read(file_of("apache", groups, seed))


def attempt(row: Row, turn: Turn) -> dict[str, float] | str:
    """Repeats the row while a hypervisor withholds the cores, which can halve its rate."""
    for tries in range(TRIES):
        time.sleep(tries * PAUSE_SECONDS)
        total, _, stolen = machine.processor_times()
        try:
            figures = row.measure(turn)
        except driver.Failed as error:
            return str(error).strip()[:300]
        total_now, _, stolen_now = machine.processor_times()
        if stolen_now - stolen <= STOLEN_MAX * (total_now - total):
            return dataclasses.asdict(figures) if figures.rate > 0 else "no progress"
    return f"over {STOLEN_MAX:.0%} of the CPU time was stolen in each of {TRIES} tries"


def measure(options: argparse.Namespace, site: sites.Site, rows: list[Row], path: Path) -> None:
    results, usual = read(path), stock.Sizes.drawn(options.seed)
    for scale, sizes in (table.USUAL, usual), (table.LARGE, usual.times(10)):
        if scale not in options.scales:
            continue
        stock.fill(site, sizes)
        for row in rows:
            result = attempt(row, Turn(site, sizes, options.seconds, options.warm_up))
            print(f"{path.stem}, {scale}: {row.name}: {result}", file=sys.stderr, flush=True)
            results.setdefault(row.name, {})[scale] = result
            path.write_text(json.dumps(results, indent=1))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--groups", type=int, choices=(1, 3), default=1, help="broker groups (1)")
    parser.add_argument("--seed", type=int, default=1, help="draws the sizes (1)")
    parser.add_argument("-s", "--systems", nargs="+", choices=SYSTEMS, default=SYSTEMS)
    parser.add_argument("-k", "--rows", default="", metavar="PATTERN", help="only these rows")
    parser.add_argument("--scales", nargs="+", choices=(table.USUAL, table.LARGE),
                        default=(table.USUAL, table.LARGE))
    parser.add_argument("--seconds", type=float, default=2, help="of each of three windows (2)")
    parser.add_argument("--warm-up", type=float, default=0, metavar="SECONDS",
                        help="of each stock client's row, at least")
    parser.add_argument("--broker", default=BINARIES, metavar="FOLDER", help="of raftmq-broker")
    parser.add_argument("--print", action="store_true", help="only print the kept results")
    parser.add_argument("--docs", action="store_true", help="only publish them")
    options = parser.parse_args()
    rows = [*loads.rows(), *operations.rows()]
    paced = {row.name for row in rows if row.paced}
    if options.docs:
        pairs = {groups: kept(groups, options.seed) for groups in page.SHAPES}
        report.write({report.PERFORMANCE: {"shapes": page.shapes(pairs)}})
        return
    chosen = [row for row in rows if re.search(options.rows, row.name, re.IGNORECASE)]
    if not chosen:
        parser.error(f"no row matches {options.rows}")
    for system in () if options.print else options.systems:
        ours, class_path = system == "raftmq", driver.install()
        if "apache" in options.systems:
            jars.install(jars.PROXY)
            machine.isolate()
        with (sites.raftmq(options.groups, class_path, options.broker) if ours
              else sites.apache(options.groups, class_path)) as site:
            measure(options, site, [row for row in chosen if ours or row.on_apache],
                    file_of(system, options.groups, options.seed))
    print(table.text(*kept(options.groups, options.seed), paced))


main()
