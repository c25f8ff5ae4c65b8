"""Asks pytest which Python tests there are, and makes the job that runs some of them."""

import dataclasses
import functools
import json
import os
import subprocess
import sys

from tests.runner.jobs import Job
from tests.runner.workshop import CannotRun
from tests.testkit.paths import BUILD, ROOT, TESTS
from tests.testkit.results import MARK, name_of

NONE_COLLECTED = 5  # An exit status of pytest.
# Other plugins on this machine stay out, and bytecode stays out of the source tree.
ENVIRONMENT = {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTHONDONTWRITEBYTECODE": "",
               "PYTHONPYCACHEPREFIX": str(BUILD / "pycache")}
PLUGINS = ("-p", "xdist", "-p", "timeout")


@dataclasses.dataclass(frozen=True)
class Case:
    node_id: str  # pytest's name, below the folder of the tests.
    markers: frozenset

    @property
    def name(self):
        return name_of(self.node_id)

    @property
    def module(self):
        return self.name.partition(".")[0]


@functools.cache
def python():
    """Debian's Python comes first: one from pyenv or a venv does not see Debian's packages."""
    for program in filter(os.path.exists, ["/usr/bin/python3", sys.executable]):
        if subprocess.run([program, "-c", "import pytest_timeout, xdist"], capture_output=True,
                          check=False).returncode == 0:
            return program
    raise CannotRun("the Python tests need pytest, pytest-timeout and pytest-xdist; "
                    "run deploy/install-packages test")


def pytest(*arguments):
    return [python(), "-m", "pytest", *PLUGINS, "--marked-lines", "--quiet", *arguments]


def collect(modules, folder=TESTS):
    """The tests of these modules, which are named as FOLDER/MODULE."""
    done = subprocess.run(
        pytest("--collect-only", "-qq", *(folder / f"{module}.py" for module in modules)),
        cwd=ROOT, env=os.environ | ENVIRONMENT, capture_output=True, text=True, check=False)
    lines = done.stdout.split("\n")
    if done.returncode not in (0, NONE_COLLECTED):
        said = "\n".join(line for line in lines if line and not line.startswith(MARK))
        raise CannotRun(f"pytest could not load the tests:\n{said}\n{done.stderr}")
    listed = (json.loads(line[1:]) for line in lines if line.startswith(MARK))
    cases = [Case(node_id, frozenset(markers)) for node_id, markers in listed]
    if empty := set(modules) - {case.module for case in cases}:
        raise CannotRun(f"{min(empty)} has no test; the name of a test begins with test_")
    return cases


def job(name, cases, workers, *options, folder=TESTS, **environment):
    """Each worker takes whole modules, so that their tests can share a cluster."""
    workers = min(workers, len({case.module for case in cases}))
    command = pytest(f"--numprocesses={workers}", "--max-worker-restart=0", "-rP", *options,
                     *(f"{folder}/{case.node_id}" for case in cases))
    return Job(name, command, environment=ENVIRONMENT | environment, has_servers=True,
               tests=[case.name for case in cases])
