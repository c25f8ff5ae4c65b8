"""Runs the CLI without a Cluster: by itself, or against `raftmq dev`."""

import json
import os
import re
import signal
import subprocess
from pathlib import Path

from tests.integration.ports import port_run
from tests.testkit import servers
from tests.testkit.cluster import BINARIES, wait_for

RAFTMQ = os.path.join(BINARIES, "raftmq")


def run(*arguments, data=b"", expect=0):
    done = subprocess.run([RAFTMQ, *map(str, arguments)], input=data, capture_output=True,
                          timeout=120, check=False)
    assert done.returncode == expect, f"{arguments}: {done}"
    return (done.stdout if expect == 0 else done.stderr).decode()


class Dev:
    """A running `raftmq dev`; leaving the context is Ctrl-C."""

    def __init__(self, directory, nodes, *more, port=None, stderr=None):
        port = port or port_run(100 * nodes)
        self.namesrv, self.first = f"127.0.0.1:{port}", f"127.0.0.1:{port + 5}"
        self.options = ["dev", f"-N{nodes}", f"-d{directory}", f"-p{port}", f"-b{port + 5}"]
        self.output = Path(directory, "output")
        with self.output.open("wb") as output:
            self.process = subprocess.Popen([RAFTMQ, *self.options, *more], stdout=output,
                                            stderr=stderr)

    def __enter__(self):
        try:
            wait_for("raftmq dev", lambda: "Ready." in self.output.read_text(), 90)
        except AssertionError:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.process.send_signal(signal.SIGINT)
        assert self.process.wait(60) == 0
        logs = self.output.parent.rglob("*.log")
        found = [*re.findall(r".* (?:crashed|failed) .*", self.output.read_text()),
                 *filter(None, map(servers.report_in, logs))]
        if found:
            raise servers.Crash("\n".join(found))

    def pids(self):
        return [int(pid) for pid in re.findall(r"pid (\d+)", self.output.read_text())]

    def cli(self, *arguments, **options):
        return run(*arguments, "-n", self.namesrv, **options)

    def tail(self, *arguments):
        lines = self.cli("message", "tail", *arguments, "-ojson").splitlines()
        return [json.loads(line) for line in lines]

    def bodies(self, *arguments):
        return [message["body"] for message in self.tail(*arguments)]
