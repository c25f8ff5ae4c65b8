"""Lets a secured cluster age under stock clients, faults and operators' commands.

    tests/soak/run --minutes 90 --seed 1
    tests/soak/run --self-test             succeeds if the audit notices a planted loss

It builds the release preset unless RAFTMQ_BIN names the programs. The exit status is 1 if a message
was lost, skipped, doubled or stuck, or if a resource keeps growing. See docs/internals/testing.md.
"""

import argparse
import signal
import sys

from tests.soak.plan import Plan
from tests.soak.scenario import Soak


def main() -> int:
    parser = argparse.ArgumentParser(prog="tests/soak/run", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=4)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--self-test", action="store_true")
    options = parser.parse_args()
    if options.minutes < 1:
        parser.error("--minutes must be at least 1")
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # So that the servers end too.

    soak = Soak(Plan(60 * options.minutes), options.seed)
    problems = soak.run(Soak.planted_loss if options.self_test else Soak.whole_life)
    print("\n".join(problems))
    if options.self_test:
        passed = soak.noticed_planted_loss()
        verdict = "the audit noticed the planted loss" if passed else "the self-test"
    else:
        passed = not problems
        verdict = f"{soak.elapsed / 60:.1f} minutes with seed {options.seed}"
    soak.clean_up(keep=not passed)
    print(f"{'ok' if passed else 'FAIL'}: {verdict}")
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
