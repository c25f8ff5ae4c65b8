"""Markdown tables from the outcomes of failover_run.py. A case is one client in one fault."""

import statistics

from tests.testkit.scenarios.failover_clients import CROWDED, GRPC, REMOTING

FAMILIES = {"java": REMOTING[:2], "crowded": CROWDED, "go": REMOTING[2:], "grpc": GRPC}
CHOICES = {"floating": "Floating address", "floating-each": "An address for each group",
           "stable": "Stable address", "agent": "Agent", "direct": "Nothing",
           "dledger": "Apache 5.5.0, DLedger"}
CONSUMING = ("push", "orderly")
# The title, the family, the measures whose longest counts, and the target in seconds.
ROWS = (
    ("Java: consumers", "java", CONSUMING, 3),
    ("Java: 50 consumer groups in one client", "crowded", ("push",), 3),
    ("Java: ordinary and transactional sends", "java", ("plain", "transaction"), None),
    ("Java: sends with a key", "java", ("keyed",), None),
    ("Go: consumers", "go", CONSUMING, None),
    ("Go: ordinary sends", "go", ("plain",), None),
    ("Go: sends with a key", "go", ("keyed",), None),
    ("gRPC: consumers, until new messages", "grpc", ("gap",), 5),
    ("gRPC: consumers, the slowest message", "grpc", CONSUMING, None),
    ("gRPC: sends", "grpc", ("plain", "keyed", "transaction"), None),
)
VIOLATIONS = ("lost", "out of order", "doubled without a retry")
COUNTS = ("sent", "failed", "stored twice", "redelivered", *VIOLATIONS)


def records_of(mode, outcome):
    """One for each client, fit for JSON."""
    doubled = [client for client, _ in outcome.doubled()]
    for client, history in outcome.histories.items():
        counts = {kind: len(found) for kind, found in outcome.findings[client].items()} | {
            "sent": len(history.sent), "redelivered": history.redelivered,
            "doubled without a retry": doubled.count(client)}
        yield {"mode": mode, "client": client, "counts": counts, "faults": [
            {"kind": fault.kind,
             "pauses": {**fault.pauses[client], "gap": history.gap(fault.start, fault.end)},
             "stuck": [measure for name, measure in fault.stuck if name == client]}
            for fault in outcome.faults]}


def is_clean(records):
    return not any(record["counts"][kind] for record in records for kind in VIOLATIONS)


def _cases(records, mode, family, measures):
    """Of (seconds, whether only the host's return ended the pause, kind of fault)."""
    return [(max(fault["pauses"].get(measure, 0) for measure in measures),
             any(measure in fault["stuck"] for measure in measures), fault["kind"])
            for record in records if record["mode"] == mode and record["client"] in FAMILIES[family]
            for fault in record["faults"]]


def _seconds(case):
    seconds, stuck, _ = case
    return f"{'over ' if stuck else ''}{seconds:.{1 if seconds < 9.95 else 0}f}"


def _usual_and_worst(cases):
    if not cases:
        return "Not measured"
    return f"{_seconds(statistics.median_high(cases))} ({_seconds(max(cases))})"


def _share(cases, target):
    met = sum(seconds <= target for seconds, _, _ in cases)
    return f"{met} of {len(cases)} ({100 * met // len(cases)} %)" if cases else "Not measured"


def _table(heads, rows):
    return "\n".join(f"| {' | '.join(map(str, cells))} |"
                     for cells in (heads, ["---"] * len(heads), *rows))


def report(records):
    modes = [mode for mode in CHOICES if any(record["mode"] == mode for record in records)]
    kinds = sorted({fault["kind"] for record in records for fault in record["faults"]})
    pauses, shares = [], []
    for title, family, measures, target in ROWS:
        by_mode = {mode: _cases(records, mode, family, measures) for mode in modes}
        if any(by_mode.values()):
            pauses.append([title, *map(_usual_and_worst, by_mode.values())])
        shares += [[title, CHOICES[mode], f"{target} s", _share(cases, target),
                    *(_share([c for c in cases if c[2] == kind], target) for kind in kinds)]
                   for mode, cases in by_mode.items() if cases and target]
    audit = [[CHOICES[record["mode"]], record["client"], len(record["faults"]),
              *(record["counts"][kind] for kind in COUNTS)] for record in records]
    return "\n\n".join([
        "The usual pause in seconds, and the worst in brackets:",
        _table(["Client", *map(CHOICES.get, modes)], pauses),
        "Pauses within the target:",
        _table(["Client", "Choice", "Target", "All faults", *map(str.capitalize, kinds)], shares),
        f"The audit is {'clean' if is_clean(records) else 'NOT clean'}:",
        _table(["Choice", "Client", "Faults", *map(str.capitalize, COUNTS)], audit)])
