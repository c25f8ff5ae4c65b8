"""Runs jobs on all cores, and shows progress and failures as they happen."""

import collections
import concurrent.futures
import os
import threading
import time

from tests.runner.jobs import Run
from tests.runner.tally import Result, Tally, excerpt, strictly
from tests.testkit.results import Outcome

CORES = len(os.sched_getaffinity(0))
LANES = 3 if CORES <= 2 else 4  # Tests with servers that run at a time.
SANITIZED_LANES = min(LANES, max(CORES, 2))  # A sanitized cluster needs a core to keep its leaders.
PLAIN_LANES = 6  # For the unsanitized share of CI.
SILENCE_SECONDS = 30
FAILURE_LINES = 150
WORDS = {Outcome.PASSED: "ok", Outcome.FAILED: "FAIL", Outcome.SKIPPED: "skip"}


def in_doubt(job, results):
    """The tests of each module that did not pass whole, since any of them may have crashed a shared
    server. If only pytest itself failed, that is all of them."""
    passed = {result.name for result in results if result.outcome == Outcome.PASSED}
    modules = {name.partition(".")[0] for name in job.tests if name not in passed}
    if not modules and len(passed) < len(results):
        return job.tests
    return [name for name in job.tests if name.partition(".")[0] in modules]


class Pool:
    """`record` is the long tier's Record, or None. With `strict`, a skip is a failure."""

    def __init__(self, logs, record=None, strict=False):
        self.logs = logs
        self.record = record
        self.strict = strict
        self.tally = Tally()
        self.lock = threading.RLock()
        self.stopping = threading.Event()
        self.began = self.last_said = time.monotonic()
        self.running = []
        self.done = self.total = 0

    def say(self, text):
        with self.lock:
            self.last_said = time.monotonic()
            print(text, flush=True)

    def title(self, text):
        self.say(f"\n== {text} (after {time.monotonic() - self.began:.0f} s)")

    def on_line(self, job, line):
        self.say(f"{job.name}: {line}")

    def count(self, result):
        """Returns the result as it was counted."""
        result = strictly(result) if self.strict else result
        with self.lock:
            self.tally.results.append(result)
        return result

    def on_result(self, job, result):
        result = self.count(result)
        if self.record and job.is_recorded and result.outcome == Outcome.PASSED:
            self.record.keep(result.name)
        with self.lock:
            self.done += 1
            if result.outcome in WORDS:
                self.say(f"[{self.done}/{self.total}] {WORDS[result.outcome]:4} {result.name} "
                         f"({result.seconds:.1f} s)")
            if result.outcome == Outcome.FAILED:
                self.say(f"{excerpt(result.detail, FAILURE_LINES)}\n"
                         f"  The output is in {os.path.relpath(self.log(job))}.")
        return result

    def log(self, job):
        return self.logs / f"{job.name}.log"

    def passed_before(self, title, names):
        """Whether a resumed run may leave out all of these. If so, they count as passed."""
        if not self.record or not all(map(self.record.passed, names)):
            return False
        for name in names:
            self.count(Result(name, Outcome.PASSED))
        self.say(f"ok   {title} (at {self.record.passed(names[0])})")
        return True

    def run_one(self, job, environment):
        if self.record:
            for name in job.tests or [job.name]:
                self.record.forget(name)
        self.running.append(job.name)
        run = Run(job, self.log(job), self)
        run.execute(environment, self.stopping)
        self.running.remove(job.name)
        if self.record:
            for name in in_doubt(job, run.results):
                self.record.forget(name)

    def work(self, queue, environment):
        while not self.stopping.is_set():
            try:
                job = queue.popleft()
            except IndexError:
                return
            self.run_one(job, environment)

    def run(self, jobs, environment, lanes=LANES, cores=CORES):
        """Starts the jobs in their order: those with servers in `lanes`, the others on `cores`."""
        jobs = [job for job in jobs if job.tests or not self.passed_before(job.name, [job.name])]
        self.done, self.total = 0, sum(len(job.tests) or 1 for job in jobs)
        serving = collections.deque(job for job in jobs if job.has_servers)
        computing = collections.deque(job for job in jobs if not job.has_servers)
        with concurrent.futures.ThreadPoolExecutor(lanes + cores) as threads:
            try:
                workers = [threads.submit(self.work, serving, environment) for _ in range(lanes)]
                workers += [threads.submit(self.work, computing, environment)
                            for _ in range(cores)]
                while concurrent.futures.wait(workers, timeout=1).not_done:
                    if time.monotonic() - self.last_said > SILENCE_SECONDS:
                        self.say(f"still running: {', '.join(self.running)}")
            except BaseException:
                self.stopping.set()
                raise
        for worker in workers:
            worker.result()
