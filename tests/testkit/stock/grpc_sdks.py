"""The gRPC SDKs that tests/interop/grpc/build installs."""

import collections
import os
import queue
import subprocess
import threading
import unittest
from pathlib import Path

from tests.testkit.cluster import wait_for
from tests.testkit.paths import BUILT, INTEROP, ROOT

PYTHON = BUILT / "grpc-python/bin/python"
SDKS = {"java": "rocketmq-client-java 5.2.2", "python": "rocketmq-python-client 5.1.2",
        "node": "rocketmq-client-nodejs 1.0.8", "go": "rocketmq-clients/golang 5.1.4"}
QUICK_JVM = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")


def require(sdk):
    if not (BUILT / f"grpc-{sdk}/ready").exists():
        raise unittest.SkipTest(f"{SDKS[sdk]} is not available")


def sdk_environment(home):
    """SDKs log under the home directory, and gRPC would use a configured HTTP proxy."""
    return {**{key: value for key, value in os.environ.items() if "proxy" not in key.lower()},
            "HOME": str(home), "PYTHONPATH": f"{INTEROP / 'grpc'}:{ROOT}",
            "NODE_PATH": str(BUILT / "grpc-node/node_modules")}


class Sdk:
    """An agent process. Commands and events are lines; "done [ERROR]" ends a command.

        connect ENDPOINTS TIMEOUT [USER SECRET]
        producer TOPIC
        send TOPIC BODY           event: sent BODY ID
        simple|push GROUP TOPIC   events: got GROUP BODY ID TAG KEYS PROPERTY TIME
        lite_simple|lite_push GROUP TOPIC
        subscribe GROUP LITE_TOPIC [TAIL]

    The body selects the type: fifo:KEY, rank:PRIORITY, lite:NAME, delay:TIME, recall:TIME, commit,
    rollback, or orphan-commit and orphan-rollback, which only the checker resolves. Consumers fail
    on "poison", and a lite push consumer suspends once on "pause" if its SDK can. In Python,
    once:KEY sets an idempotency key.
    """

    def __init__(self, name, home, jvm=QUICK_JVM):
        jars = BUILT / "grpc-java"
        command = {
            "java": ["java", *jvm, f"-Duser.home={home}", "-cp", f"{jars}:{jars}/lib/*",
                     "SdkAgent"],
            "python": [PYTHON, INTEROP / "grpc/sdk_agent.py"],
            "go": [BUILT / "grpc-go/agent"],
            "node": ["node", INTEROP / "grpc/sdk_agent.js"]}[name]
        with Path(home, f"sdk-{name}.log").open("ab") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                            stderr=log, text=True, env=sdk_environment(home))
        self.events = collections.defaultdict(list)
        self.results = queue.Queue()
        self.reader = threading.Thread(target=self._read)
        self.reader.start()

    def _read(self):
        for line in self.process.stdout:
            event, *words = line.rstrip("\n").split(" ")
            if event == "done":
                self.results.put(" ".join(words))
            else:
                self.events[event].append(words)
        self.results.put("the agent has exited")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.reader.join()
        self.process.communicate()

    def attempt(self, *words):
        """Returns the error, if any."""
        print(*words, file=self.process.stdin, flush=True)
        return self.results.get(timeout=600)

    def run(self, *words):
        error = self.attempt(*words)
        assert not error, f"{words}: {error}"

    def received(self, group):
        return [words[1] for words in self.events["got"] if words[0] == group]

    def wait_received(self, group, bodies, seconds=90):
        wait_for(f"the messages of {group}",
                 lambda: set(bodies) <= set(self.received(group)), seconds)
