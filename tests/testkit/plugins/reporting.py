"""Applies the tier, and tells tests/run which tests there are and how each has ended."""

import json
import os
from pathlib import Path

import pytest

from tests.testkit import servers, tier
from tests.testkit.results import MARK, Outcome, name_of


def pytest_addoption(parser):
    parser.addoption("--marked-lines", action="store_true", help="print what tests/run reads")
    parser.addoption("--noted", metavar="FOLDER", type=str,
                     help="where each interop test notes what it has shown, for compatibility.md")


def pytest_configure(config):
    if config.option.marked_lines and not hasattr(config, "workerinput"):
        config.pluginmanager.register(Lister() if config.option.collectonly else Reporter())


def pytest_collection_modifyitems(items):
    for item in items:
        if item.get_closest_marker("long") and not tier.LONG:
            item.add_marker(pytest.mark.skipif(True, reason=tier.LEFT))


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_setup(item):
    if item.config.option.noted and item.nodeid.startswith("interop/"):
        noted = Path(item.config.option.noted, f"{name_of(item.nodeid)}.noted")
        noted.parent.mkdir(parents=True, exist_ok=True)
        noted.write_text("")
        os.environ["COMPATIBILITY"] = str(noted)
    yield


def pytest_runtest_logreport(report):
    if report.failed:
        servers.failed_tests.append(report.nodeid)


def emit(*values):
    print(f"\n{MARK}{json.dumps(values)}", flush=True)


class Lister:
    def pytest_collection_finish(self, session):
        for item in session.items:
            emit(item.nodeid, [marker.name for marker in item.iter_markers()])


class Reporter:
    """A test counts once, whichever of its set-up, its body and its teardown fail."""

    def __init__(self):
        self.reports = {}

    def pytest_runtest_logreport(self, report):
        reports = self.reports.setdefault(report.nodeid, [])
        reports.append(report)
        if report.when in ("setup", "call"):  # The teardown follows, or the worker's death.
            return
        outcome, detail = Outcome.PASSED, ""
        if failures := [str(each.longrepr) for each in reports if each.failed]:
            outcome = Outcome.FAILED
            detail = "\n".join(failures)
            if printed := report.capstdout + report.capstderr:
                detail = (f"=== The output, including that of the teardown\n{printed}\n"
                          f"=== The failure\n{detail}")
        elif skipped := next((each for each in reports if each.skipped), None):
            detail = ("it is expected to fail" if hasattr(skipped, "wasxfail") else
                      skipped.longrepr[2].removeprefix("Skipped: "))
            outcome = Outcome.LEFT if detail == tier.LEFT else Outcome.SKIPPED
        emit(name_of(report.nodeid), outcome, detail, sum(each.duration for each in reports))
