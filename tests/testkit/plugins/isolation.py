"""Keeps test modules apart: those that run side by side, and those that share a process."""

import contextlib
import os
import signal
from pathlib import Path
from unittest import mock

import pytest

from tests.testkit.lane import lane


def descendants(pid):
    found = []
    for listing in Path(f"/proc/{pid}/task").glob("*/children"):
        with contextlib.suppress(OSError):  # Its thread has just ended.
            for child in map(int, listing.read_text().split()):
                found += [child, *descendants(child)]
    return found


def pytest_configure():
    """A shell's background job ignores SIGINT, and so would the programs that tests interrupt."""
    signal.signal(signal.SIGINT, signal.default_int_handler)


@pytest.fixture(scope="module", autouse=True)
def _isolated_module():
    """A server that a failed set-up has left behind would hold the next module's ports."""
    lane()
    with mock.patch.dict(os.environ):
        yield
    for pid in descendants(os.getpid()):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
