"""Processes under test, whose crash fails the test even if no assertion notices it.

A harness starts each long-running program as a Server, and calls check() when it has ended them.
"""

import os
import re
import signal
import subprocess
from pathlib import Path

CRASH_SIGNALS = (signal.SIGABRT, signal.SIGBUS, signal.SIGFPE, signal.SIGILL, signal.SIGSEGV,
                 signal.SIGSYS)
# A process that is killed while it writes such a report leaves no other trace.
REPORT = re.compile(
    r"ERROR: \w+Sanitizer|WARNING: ThreadSanitizer|: runtime error: |raftmq: assertion failed")
REPORT_LINES = 40

# By default a sanitizer exits with 1, which many tests expect of a rejected command.
SANITIZER_OPTIONS = {
    name: os.environ.get(name, "") + ":abort_on_error=1"
    for name in ("ASAN_OPTIONS", "UBSAN_OPTIONS")}
os.environ.update(SANITIZER_OPTIONS)

# pytest adds to it, so that a cluster that outlives a failed test keeps its logs.
failed_tests = []


class Crash(AssertionError):
    """A process ended in a way that its test did not ask for, or logged a sanitizer's report."""


def crash_signal(status):
    """The name of the signal behind an exit status, if it means a crash. Shells and container
    runtimes report a child's signal as 128 plus its number."""
    return next((each.name for each in CRASH_SIGNALS if status in (-each, 128 + each)), None)


def check_command(done):
    """Returns a CompletedProcess, unless it crashed."""
    if name := crash_signal(done.returncode):
        raise Crash(f"{' '.join(map(str, done.args))} died of {name}\n{done.stderr}")
    return done


class Server(subprocess.Popen):
    """It may exit with 0, or die of a signal that the test sent. Its output is appended to `log`,
    unless `options` of Popen send it elsewhere."""

    def __init__(self, name, arguments, log, **options):
        self.name = name
        self.log = Path(log)
        self.signals_sent = set()
        self.may_fail = False
        with self.log.open("ab") as file:
            super().__init__(arguments, **{
                "stdin": subprocess.DEVNULL, "stdout": file, "stderr": file, **options})

    def send_signal(self, number):
        self.signals_sent.add(number)
        super().send_signal(number)

    def expect_failure(self):
        """Allows an exit with an error status. Nothing allows a crash."""
        self.may_fail = True

    def fault(self):
        """What is wrong with the way in which it ended, or None."""
        status = self.poll()
        if status in (None, 0):
            return None
        if name := crash_signal(status):
            return f"{self.name} died of {name}"
        if -status in self.signals_sent or (status > 0 and self.may_fail):
            return None
        return f"{self.name} ended with status {status}, which the test did not expect"


def stop_all(servers, seconds=60):
    """Stops them side by side. Unlike a kill, this lets a fault in the shutdown show."""
    for server in servers:
        # In this order, because SIGCONT during the exit makes LeakSanitizer wait forever.
        server.send_signal(signal.SIGCONT)
        server.terminate()
    for server in servers:
        server.wait(seconds)


def preload(*libraries):
    """The variables that preload these. LD_PRELOAD itself cannot hold a path with a space."""
    folders = [*(str(Path(library).parent) for library in libraries),
               *filter(None, [os.environ.get("LD_LIBRARY_PATH")])]
    return {"LD_PRELOAD": " ".join(Path(library).name for library in libraries),
            "LD_LIBRARY_PATH": ":".join(folders)}


def lines_of(log):
    return log.read_text(errors="replace").splitlines() if log.exists() else []


def report_in(log):
    """The beginning of the first report of a sanitizer or a failed assertion, or None."""
    lines = lines_of(log)
    first = next((at for at, line in enumerate(lines) if REPORT.search(line)), None)
    if first is None:
        return None
    return "\n  ".join([f"{log.name} reports:", *lines[first:first + REPORT_LINES]])


def faults(servers):
    found = ["\n  ".join([fault, *lines_of(server.log)[-5:]])
             for server in servers if (fault := server.fault())]
    return found + list(filter(None, map(report_in, sorted({each.log for each in servers}))))


def check(servers):
    if found := faults(servers):
        raise Crash("\n".join(found))
