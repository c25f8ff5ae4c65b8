"""Makes a test of a stage: a generator that causes a fault and carries out its printed remedy.

A decorator takes the finding's code, a text that the finding must have, and the codes of other
causes that the stage needs. Each code must appear once, and no other. After the remedy, the finding
must go. `doctor_only` marks one that `raftmq cluster status` does not show.
RAFTMQ_SHOW=1 prints each finding.
"""

import contextlib
import functools
import os

from tests.testkit.cli.findings import of_doctor, of_status, wait_findings
from tests.testkit.cli.remedies import wait_gone


def stage(code, says, *others, doctor_only=False):
    """The stage takes the fixture `site`, and yields once to get the finding. It may yield a
    further code that only `doctor` shows."""
    def decorate(generator):
        @functools.wraps(generator)
        def test(site):
            steps = generator(site)
            in_doctor = filter(None, [next(steps)])
            found = _look(site, (code, *others), says, doctor_only, *in_doctor)
            with contextlib.suppress(StopIteration):
                steps.send(found)
            if code != "disk-slow":  # This machine's own disk may be.
                wait_gone(site.cli, code)
            wait_findings(lambda: of_doctor(site.cli))

        return test

    return decorate


def stage_on_own_site(code, says, *others, doctor_only=False):
    """The stage yields its cluster to get the finding. After the remedy it yields again, with the
    codes that remain, if any."""
    def decorate(generator):
        @functools.wraps(generator)
        def test():
            steps = generator()
            with contextlib.contextmanager(lambda: steps)() as site:
                found = _look(site, (code, *others), says, doctor_only)
                try:
                    remaining = steps.send(found) or []
                except StopIteration:
                    raise AssertionError("the stage must yield again after the remedy") from None
                wait_gone(site.cli, code)
                wait_findings(lambda: of_doctor(site.cli), *remaining)

        return test

    return decorate


def _look(site, codes, says, doctor_only, *in_doctor):
    found = wait_findings(lambda: of_doctor(site.cli), *codes, *in_doctor, says=says)
    if os.environ.get("RAFTMQ_SHOW"):
        print(f"\n{found['severity']}: {found['detail']}\n  {found['remedy']}")
    if not doctor_only:
        wait_findings(lambda: of_status(site.cli), *codes, says=says)
    return found
