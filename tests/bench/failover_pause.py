"""The longest pause that stock clients at their defaults see when a leader's host fails. As root:

    python3 -m tests.bench.failover_pause

Modes: with one floating address or one for each broker group, through `raftmq agent`, direct,
behind a `stableAddress`, and Apache's DLedger mode.
Plain, keyed and transaction are producers; push and orderly are consumers; commit is the delay
from a commit to its delivery. ">" marks a client that had not recovered when the host returned.
"""

import argparse
import sys

from tests.testkit.scenarios.failover_clients import CROWDED, GRPC, REMOTING
from tests.testkit.scenarios.failover_run import run
from tests.testkit.scenarios.failover_sites import FAULTS, SITES

MEASURES = ("plain", "keyed", "transaction", "push", "orderly", "commit")


def row(*cells):
    print("|", " | ".join(map(str, cells)), "|", flush=True)


def longest(faults, client, measure, timeout):
    if any((client, measure) in fault.stuck for fault in faults):
        return f">{timeout}"
    seconds = [f.pauses[client][measure] for f in faults if measure in f.pauses[client]]
    return f"{max(seconds):.1f}" if seconds else "-"


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--modes", nargs="+", choices=SITES,
                        default=["floating", "agent", "direct", "dledger"])
    parser.add_argument("--kinds", nargs="+", choices=(*FAULTS, "partition", "restart"),
                        default=FAULTS)
    parser.add_argument("--clients", nargs="+", choices=REMOTING + GRPC + CROWDED)
    parser.add_argument("--faults", type=int, default=1, help="of each kind (1)")
    parser.add_argument("--timeout", type=int, default=75, help="longest fault, seconds (75)")
    parser.add_argument("--each", action="store_true", help="also print each fault's pauses")
    parser.add_argument("--rest", type=int, default=0, help="seconds after a host's return, "
                        "whose nameserver may at first give outdated routes (0)")
    options = parser.parse_args()
    print(f"Seconds, for {' / '.join(options.kinds)}\n")
    heads = ("mode", "client", *MEASURES, "sent", "failed", "lost", "stored twice", "out of order",
             "redelivered")
    row(*(head.capitalize() for head in heads))
    row(*["---"] * len(heads))
    for mode in options.modes:
        outcome = run(mode, options.kinds, options.faults, options.clients, options.timeout,
                      options.rest)
        by_kind = [[f for f in outcome.faults if f.kind == kind] for kind in options.kinds]
        for client, history in outcome.histories.items():
            cells = (" / ".join(longest(faults, client, measure, options.timeout)
                                for faults in by_kind) for measure in MEASURES)
            row(mode, client, *cells, len(history.sent),
                *map(len, outcome.findings[client].values()), history.redelivered)
        for fault in outcome.faults if options.each else []:
            for client, pauses in fault.pauses.items():
                cells = (f"{each}={pauses[each]:.1f}" for each in MEASURES if each in pauses)
                print(fault.kind, client, *cells, file=sys.stderr)
        print(f"Stored twice, and not by a retry in a fault: {outcome.doubled()}", file=sys.stderr)
        for (client, kind), (_, examples) in outcome.found().items():
            print(f"{client}, {kind}: {'; '.join(examples)[:300]}", file=sys.stderr)


if __name__ == "__main__":
    main()
