"""Counts results, and writes the summary at the end of a run."""

import dataclasses
import shlex
import textwrap

from tests.testkit.results import Outcome

DETAIL_LINES = 12


@dataclasses.dataclass(frozen=True)
class Result:
    name: str  # As tests/run takes it, to run this test alone.
    outcome: Outcome
    detail: str = ""  # The output of a failure, or the reason for a skip.
    seconds: float = 0


def strictly(result):
    """CI must not turn green because a test could not run."""
    if result.outcome != Outcome.SKIPPED:
        return result
    return Result(result.name, Outcome.FAILED,
                  f"skipped, which CI=true does not allow: {result.detail}")


def excerpt(detail, count=DETAIL_LINES):
    lines = detail.strip().splitlines()[-count:]
    return textwrap.indent("\n".join(line[:300] for line in lines), "    ")


class Tally:
    def __init__(self):
        self.results = []

    def having(self, outcome):
        return [result for result in self.results if result.outcome == outcome]

    def summary(self, command):
        """`command` is what the reader types before a test's name to repeat it."""
        passed, failed, skipped, left = map(self.having, Outcome)
        lines = [f"SKIP {result.name}: {result.detail}" for result in skipped]
        for result in failed:
            name = result.name.removeprefix("pytest/").removeprefix("exclusive/")
            lines += [f"FAIL {result.name}", excerpt(result.detail),
                      f"  To repeat it: {command} {shlex.quote(name)}"]
        if left:
            lines.append(f"{len(left)} more tests of these modules run with --long.")
        lines.append(f"{len(passed)} passed, {len(failed)} failed" +
                     (f", {len(skipped)} skipped" if skipped else ""))
        return "\n".join(lines)
