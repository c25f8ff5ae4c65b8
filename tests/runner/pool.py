"""Runs jobs on all cores, and shows progress and failures as they happen."""

import collections
import concurrent.futures
import os
import threading
import time

from jobs import Run
from tally import Outcome, Tally, excerpt, strictly

CORES = len(os.sched_getaffinity(0))
LANES = 3 if CORES <= 2 else 4  # tests/integration/ports.py has four ranges of ports.
SANITIZED_LANES = min(LANES, max(CORES, 2))  # A sanitized cluster needs a core to keep its leaders.
SILENCE_SECONDS = 30
FAILURE_LINES = 150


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

    def on_result(self, result):
        """Counts a result, and returns it as it was counted."""
        result = strictly(result) if self.strict else result
        with self.lock:
            self.tally.results.append(result)
        if result.outcome == Outcome.FAILED:
            self.say(f"FAIL {result.name}\n{excerpt(result.detail, FAILURE_LINES)}")
        return result

    def finish(self, job, results, remark):
        outcomes = {result.outcome for result in results}
        word = ("FAIL" if Outcome.FAILED in outcomes else
                "skip" if Outcome.SKIPPED in outcomes else
                "ok" if Outcome.PASSED in outcomes else "long")
        with self.lock:
            self.done += 1
            self.say(f"[{self.done}/{self.total}] {word:4} {job.name} ({remark})")

    def run_one(self, job, environment):
        if earlier := self.record and self.record.passed(job):
            commit, results = earlier
            self.finish(job, list(map(self.on_result, results)), f"at {commit}")
            return
        if self.record:
            self.record.forget(job)
        began = time.monotonic()
        log = self.logs / f"{job.name}.log"
        self.running.append(job.name)
        results = Run(job, log, self).execute(environment, self.stopping)
        self.running.remove(job.name)
        if self.stopping.is_set():
            return
        failed = any(result.outcome == Outcome.FAILED for result in results)
        self.finish(job, results, f"{time.monotonic() - began:.1f} s" +
                    (f"; the output is in {os.path.relpath(log)}" if failed else ""))
        if self.record:
            self.record.keep(job, results)

    def work(self, queue, environment):
        while not self.stopping.is_set():
            try:
                job = queue.popleft()
            except IndexError:
                return
            self.run_one(job, environment)

    def run(self, jobs, environment, lanes=LANES, cores=CORES):
        """Starts the jobs in their order: those with servers in `lanes`, the others on `cores`."""
        self.done, self.total = 0, len(jobs)
        serving = collections.deque(job for job in jobs if job.has_servers)
        computing = collections.deque(job for job in jobs if not job.has_servers)
        with concurrent.futures.ThreadPoolExecutor(lanes + cores) as threads:
            try:
                workers = [threads.submit(self.work, serving,
                                          environment | {"RAFTMQ_LANE": str(lane)})
                           for lane in range(lanes)]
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
