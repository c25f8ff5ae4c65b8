"""Installs what the tests need, builds, and runs them.

  tests/run                       the quick tier: unit tests, fixed seeds, faults and failovers
  tests/run --ci                  what CI adds: sanitizers, integration tests, lint, real clients
  tests/run --long                all parts but slice, with fresh seeds and repetitions; takes hours
  tests/run --long --resume       the same, without what has passed (see build/long)

  tests/run unit                  one part: lint, unit, simulator, fuzz, integration, faults,
                                  interop, races, platforms, slice, tsan or mutants
  tests/run --find "dead letter"  list the test files about a feature; each is a NAME
  tests/run backup                one subject: a folder in tests/integration and tests/interop
  tests/run unit/base/buf         one test program; add .TEST for one case
  tests/run integration/test_tls  one module; add .CLASS or .TEST for less
  tests/run --ci unit/base/buf    the same with sanitizers
  tests/run -n 10 faults          ten times, to look for flakes

The last line is "N passed, N failed". A test that lacks a tool, a download or root is skipped with
the reason; with CI=true it fails. docs/internals/testing.md has more.
"""

import argparse
import os
import signal
import subprocess
import sys

from tests.runner import parts, tiers
from tests.runner.names import canonical, find
from tests.runner.pool import LANES, PLAIN_LANES, SANITIZED_LANES, Pool
from tests.runner.record import Record
from tests.runner.stage import run_stage
from tests.runner.tiers import Tier
from tests.runner.workshop import CannotRun, Workshop
from tests.slice.tree_hash import tree_hash
from tests.testkit.lane import LANES as LANES_MAX
from tests.testkit.paths import BUILD
from tests.testkit.results import Outcome

INTERRUPTED = 130


def positive(text):
    if not text.isdecimal() or int(text) == 0:
        raise argparse.ArgumentTypeError(f"{text!r} is not a positive number")
    return int(text)


def parse():
    parser = argparse.ArgumentParser(prog="tests/run", description=__doc__, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME", type=canonical,
                        help="parts or tests")
    tier = parser.add_mutually_exclusive_group()
    tier.add_argument("--ci", dest="tier", action="store_const", const=Tier.CI, help="the CI tier")
    tier.add_argument("--long", dest="tier", action="store_const", const=Tier.LONG,
                      help="the long tier")
    parser.add_argument("--resume", action="store_true", help="with --long: skip what has passed")
    parser.add_argument("--show-slice", action="store_true",
                        help="print the tree's hash, and what it picks for the slice part")
    parser.add_argument("--find", metavar="WORDS", help="list the tests that have all these words")
    parser.add_argument("--alone", action="store_true",
                        help="run each Python test in a process of its own")
    parser.add_argument("-j", dest="lanes", type=int, choices=range(1, LANES_MAX + 1), metavar="N",
                        help="how many tests with servers run at a time")
    parser.add_argument("-n", dest="times", type=positive, default=1, help="repetitions")
    parser.set_defaults(tier=Tier.LONG if os.environ.get("RAFTMQ_LONG") == "1" else Tier.QUICK)
    options = parser.parse_intermixed_args()
    if options.resume and options.tier != Tier.LONG:
        parser.error("--resume needs --long")
    options.names = list(dict.fromkeys(name for name in options.names if name != "all"))
    return options


def show_slice():
    print(f"RAFTMQ_TREE_HASH={tree_hash()}")
    for case in parts.Parts(Workshop(print), Tier.LONG, True, False).slice_cases():
        print(case.name)
    for name in subprocess.check_output([*parts.SLICE_MUTANTS, "--list"], text=True).split():
        print(f"mutants/{name}")


def lanes_of(catalog, stage):
    # With three lanes, Apache's servers and their clients starve on two cores.
    if catalog.whole and "interop" in stage:
        return 2
    return LANES if catalog.tier == Tier.QUICK else SANITIZED_LANES


def environment_of(tier, whole):
    long = tier == Tier.LONG
    repetitions = {name: str(numbers[not long]) for name, numbers in tiers.REPETITIONS.items()}
    return repetitions | dict(os.environ) | {
        "RAFTMQ_LONG": "1" if long else "", "RAFTMQ_TIER": "" if whole else tier,
        "RAFTMQ_INTEROP": str(BUILD / "interop"), "PYTHONDONTWRITEBYTECODE": "1",
        "PYTHONUNBUFFERED": "1"}


def run(options, pool, workshop):
    tier = options.tier
    names = options.names or list(tiers.PARTS[tier])
    # `--ci integration` is what CI runs of that part. Anything else that is named runs whole.
    whole = bool(options.names) and not (tier == Tier.CI and set(names) <= set(tiers.PARTS[tier]))
    catalog = parts.Parts(workshop, tier, whole, options.resume)
    if not options.names:
        workshop.install("build", "test", *(["deploy"] if tier == Tier.LONG else []))
        if tier == Tier.CI:
            workshop.install("ci", "lint")
            workshop.begin_fetch("--ci")
        workshop.build(catalog.preset)
    for _ in range(options.times):
        for stage in tiers.stages(tier, names):
            run_stage(pool, catalog, stage, environment_of(tier, catalog.whole),
                      options.lanes or lanes_of(catalog, stage), options.alone,
                      options.lanes or PLAIN_LANES)


def main():
    options = parse()
    if options.find is not None:
        lines = find(options.find)
        print("\n".join(lines) or f"No test mentions {options.find!r}.")
        if len(options.find.split()) > 1:
            print("\nEvery word had to match. A single word may find more.")
        return 0 if lines else 1
    if options.show_slice:
        show_slice()
        return 0
    for number in signal.SIGTERM, signal.SIGHUP:
        if signal.getsignal(number) != signal.SIG_IGN:  # As under nohup.
            signal.signal(number, signal.default_int_handler)
    record = Record(parts.RECORD, options.resume) if options.tier == Tier.LONG else None
    pool = Pool(BUILD / "logs", record, strict=os.environ.get("CI") == "true")
    workshop = Workshop(pool.title)
    try:
        run(options, pool, workshop)
    except CannotRun as error:
        print(f"tests/run: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print("\ntests/run: interrupted", file=sys.stderr)
        return INTERRUPTED
    finally:
        workshop.close()
    pool.title("done")
    command = "./tests/run" if options.tier == Tier.QUICK else f"./tests/run --{options.tier}"
    print(pool.tally.summary(command))
    if all(result.outcome == Outcome.LEFT for result in pool.tally.results):
        print("tests/run: no test ran; add --long", file=sys.stderr)
        return 1
    return 1 if pool.tally.having(Outcome.FAILED) else 0


if __name__ == "__main__":
    sys.exit(main())
