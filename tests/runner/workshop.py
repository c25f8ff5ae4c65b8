"""Installs and builds what jobs need, each thing once in a run."""

import json
import subprocess
import tempfile

from tests.runner.jobs import UNAVAILABLE, Job
from tests.testkit.paths import BUILD, ROOT

BY_NAME_ONLY = {("dev", "sim_cluster_checked")}  # "all" leaves it out.
CTEST_PROPERTIES = {"LABELS", "SKIP_RETURN_CODE", "TIMEOUT", "WORKING_DIRECTORY"}


class CannotRun(Exception):
    """The run cannot go on. The text tells the user why."""


class Workshop:
    """`title` announces a step."""

    def __init__(self, title):
        self.title = title
        self.installed = set()
        self.built = set()
        self.fetches = {}

    def install(self, *groups):
        """Groups of deploy/install-packages. Only "build" is essential: a test that lacks
        another package is skipped, and says so."""
        for group in groups:
            if group in self.installed:
                continue
            self.installed.add(group)
            done = subprocess.run([ROOT / "deploy/install-packages", group], check=False)
            if done.returncode != 0 and group == "build":
                raise CannotRun("raftmq cannot be built without the packages named above")

    def build(self, preset, *targets):
        """Returns the build's folder."""
        wanted = {(preset, target) for target in targets or ["all"]}
        in_all = (preset, "all") in self.built and not BY_NAME_ONLY & wanted
        if not in_all and not wanted <= self.built:
            self.install("build", "test")
            self.title(f"build/{preset}")
            command = [ROOT / "deploy/build", preset, *sorted(target for _, target in wanted)]
            if subprocess.run(command, check=False).returncode != 0:
                raise CannotRun("the build failed")
            self.built |= wanted
        return BUILD / preset

    def begin_fetch(self, *options):
        """Downloads clients with tests/interop/install, beside whatever is built meanwhile."""
        if options not in self.fetches:
            self.install("build", "test", "ci" if options else "interop")
            log = tempfile.TemporaryFile("w+", errors="replace")
            self.fetches[options] = log, subprocess.Popen(
                [ROOT / "tests/interop/install", *options], stdin=subprocess.DEVNULL, stdout=log,
                stderr=log)

    def fetch(self, *options):
        self.begin_fetch(*options)
        log, process = self.fetches[options]
        if not log.closed:
            self.title("installing RocketMQ's clients")
            process.wait()
            with log:
                log.seek(0)
                print(log.read(), end="", flush=True)

    def close(self):
        for _, process in self.fetches.values():
            process.wait()  # Ended halfway, it could leave a client that looks complete.

    @staticmethod
    def ctest_jobs(preset, *filters):
        """The tests that CMake has registered, and whose programs are built."""
        listing = subprocess.check_output(
            ["ctest", "--test-dir", BUILD / preset, "--show-only=json-v1", *filters], text=True)
        jobs = []
        for test in json.loads(listing[listing.index("{"):])["tests"]:
            properties = {each["name"]: each["value"] for each in test["properties"]}
            assert properties.keys() <= CTEST_PROPERTIES, f"{test['name']} has {properties}"
            assert properties.get("SKIP_RETURN_CODE", UNAVAILABLE) == UNAVAILABLE, test["name"]
            if "command" not in test:
                raise CannotRun(f"the program of {test['name']} was not built")
            jobs.append(Job(test["name"], test["command"], properties["WORKING_DIRECTORY"],
                            timeout=properties.get("TIMEOUT")))
        return jobs
