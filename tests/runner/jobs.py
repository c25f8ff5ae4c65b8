"""A job is one command of the runner: a test program, a run of pytest or a range of seeds."""

import contextlib
import dataclasses
import json
import os
import re
import signal
import subprocess
import time
from pathlib import Path

from tests.runner.tally import Result
from tests.testkit.paths import ROOT
from tests.testkit.results import MARK, Outcome

UNAVAILABLE = 77  # The exit status of a command that lacks a tool. Its last line says which.
POLL_SECONDS = 0.2
STOP_SECONDS = 20


@dataclasses.dataclass
class Job:
    name: str
    command: list
    directory: Path = ROOT
    environment: dict = dataclasses.field(default_factory=dict)
    timeout: float | None = None  # Seconds.
    has_servers: bool = False  # It waits more than it computes.
    tests: list = dataclasses.field(default_factory=list)  # Those that pytest must report.
    is_recorded: bool = True  # A resumed run skips it once it has passed.
    case: str | None = None  # The one cmocka case that it must run.
    echo: str | None = None  # Lines of its output that match are shown as they come.


def signal_group(process, number):
    with contextlib.suppress(ProcessLookupError, PermissionError):
        os.killpg(process.pid, number)


def end_group(process):
    """Lets the job clean up as after Ctrl-C, and then kills whatever it has left running."""
    if process.poll() is None:
        signal_group(process, signal.SIGINT)
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(STOP_SECONDS)
    signal_group(process, signal.SIGKILL)
    process.wait()


class Run:
    """One run of a job. `listener` gets on_result(Job, Result) and on_line(Job, text)."""

    def __init__(self, job, log, listener):
        self.job = job
        self.log = log
        self.listener = listener
        self.results = []
        self.output = []  # The lines since the last result.
        self.unfinished = ""
        self.began = time.monotonic()

    def report(self, result):
        self.results.append(self.listener.on_result(self.job, result))
        self.output = []

    def read(self, file):
        *lines, self.unfinished = (self.unfinished + file.read()).split("\n")
        for line in filter(None, lines):
            if self.job.tests and line.startswith(MARK):
                name, outcome, detail, seconds = json.loads(line[1:])
                self.report(Result(name, Outcome(outcome), detail, seconds))
                continue
            self.output.append(line)
            if self.job.echo and re.search(self.job.echo, line):
                self.listener.on_line(self.job, line)

    def follow(self, process, file, stopping):
        """Returns why the job had to be ended, or None if it ended by itself."""
        while process.poll() is None:
            if stopping.is_set():
                return "it was interrupted"
            if self.job.timeout and time.monotonic() - self.began > self.job.timeout:
                return f"it did not end within {self.job.timeout:.0f} s"
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(POLL_SECONDS)
            self.read(file)
        return None

    def conclude(self, status, cut_short):
        output = "\n".join([*self.output, self.unfinished]).strip()
        why = cut_short or (f"exit status {status}" if status >= 0 else f"signal {-status}")
        outcome, detail = Outcome.FAILED, f"{output}\n({why})"
        if missing := set(self.job.tests) - {result.name for result in self.results}:
            detail += f"\n{len(missing)} tests did not run, such as {min(missing)}"
        elif self.job.tests:
            if status == 0 or any(result.outcome == Outcome.FAILED for result in self.results):
                return
        elif status == 0 and self.job.case and f"[ RUN      ] {self.job.case}" not in self.output:
            detail = f"the program's main() lists no case named {self.job.case}"
        elif status == 0 and not cut_short:
            outcome, detail = Outcome.PASSED, ""
        elif status == UNAVAILABLE and not cut_short:
            outcome, detail = Outcome.SKIPPED, output.rpartition("\n")[2]
        self.report(Result(self.job.name, outcome, detail, time.monotonic() - self.began))

    def execute(self, environment, stopping):
        """`stopping` is a threading.Event that ends the job early."""
        job = self.job
        # Jobs that only compute take what the others leave. Unit tests are not among them, because
        # some have sockets and real timeouts, which a starved process would miss.
        timed = job.has_servers or job.name.startswith("unit/")
        command = job.command if timed else ["nice", "-n", "19", *job.command]
        self.log.parent.mkdir(parents=True, exist_ok=True)
        self.log.unlink(missing_ok=True)
        with self.log.open("ab") as sink, self.log.open(errors="replace") as file:
            process = subprocess.Popen(
                command, cwd=job.directory, env=environment | job.environment,
                stdin=subprocess.DEVNULL, stdout=sink, stderr=sink, process_group=0)
            try:
                cut_short = self.follow(process, file, stopping)
            finally:
                end_group(process)
            self.read(file)
        if not stopping.is_set():
            self.conclude(process.returncode, cut_short)
