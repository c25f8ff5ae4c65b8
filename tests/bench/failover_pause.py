"""The pauses that stock clients at their defaults see when a leader's host fails. As root:

    python3 -m tests.bench.failover_pause --modes floating --faults 10

Modes: with one floating address or one for each broker group, through `raftmq agent`, direct,
behind a `stableAddress`, and Apache's DLedger mode.

A fault lasts until the slowest client has recovered, so each family of clients gets its own
cluster in turn. Runs that name the same --results add up to one table, and may run side by side.
The exit status is 1 if the audit finds a message lost, out of order, or doubled without a retry.
"""

import argparse
import json
import sys
from pathlib import Path

from tests.testkit.scenarios.failover_report import FAMILIES, is_clean, records_of, report
from tests.testkit.scenarios.failover_run import run
from tests.testkit.scenarios.failover_sites import FAULTS, SITES


def parse_options():
    clients = [client for family in FAMILIES.values() for client in family]
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--modes", nargs="*", choices=SITES, help="none: only print --results",
                        default=["floating", "agent", "direct", "dledger"])
    parser.add_argument("--kinds", nargs="+", choices=(*FAULTS, "partition", "restart"),
                        default=FAULTS)
    parser.add_argument("--clients", nargs="+", choices=sorted({*FAMILIES, *clients}),
                        default=clients, help="clients or their families (all)")
    parser.add_argument("--faults", type=int, default=1, help="of each kind (1)")
    parser.add_argument("--timeout", type=int, default=75, help="longest fault, seconds (75)")
    parser.add_argument("--each", action="store_true", help="also print each fault's pauses")
    parser.add_argument("--rest", type=int, default=0, help="seconds after a host's return (0)")
    parser.add_argument("--results", type=Path, help="a file to add to, and to report from")
    return parser.parse_args()


def measure(options):
    for mode in options.modes:
        for name, family in FAMILIES.items():
            clients = [client for client in family if client in SITES[mode].clients
                       and {name, client} & {*options.clients}]
            if not clients:
                continue
            outcome = run(mode, options.kinds, options.faults, clients, options.timeout,
                          options.rest)
            for (client, kind), (_, examples) in outcome.found().items():
                print(f"{client}, {kind}: {'; '.join(examples)[:300]}", file=sys.stderr)
            yield from records_of(mode, outcome)


def main():
    options = parse_options()
    records = []
    for record in measure(options):
        records.append(record)
        if options.results:
            with options.results.open("ab", buffering=0) as file:
                file.write(f"{json.dumps(record)}\n".encode())
    if options.results:
        records = [*map(json.loads, options.results.read_text().splitlines())]
    for record in records if options.each else []:
        for fault in record["faults"]:
            cells = (f"{name}={seconds:.1f}" for name, seconds in fault["pauses"].items())
            print(record["mode"], fault["kind"], record["client"], *cells, file=sys.stderr)
    print(report(records))
    return 0 if is_clean(records) else 1


if __name__ == "__main__":
    sys.exit(main())
