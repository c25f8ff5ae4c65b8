"""Stock clients under a steady load, and what they were told and given. See failover_run.py."""

import collections
import itertools
import math
import os
import subprocess
import threading
import time
import unittest
from pathlib import Path

from tests.testkit.clusters.secured import secret_of
from tests.testkit.paths import BUILT, INTEROP, ROOT
from tests.testkit.stock.grpc_sdks import PYTHON, QUICK_JVM, sdk_environment

REMOTING = ("java-4.9.8", "java-5.5.0", "go")
GRPC = ("grpc-java", "grpc-go", "grpc-python")
# 50 consumer groups in one client instance. A message counts as delivered when all have it.
CROWDED = ("java-4.9.8x50", "java-5.5.0x50")
USER = "shopper"
KEYS = 6
SOURCES = INTEROP / "load"
PROGRAMS = ROOT / "build/load"
# The measure of each stream's deliveries.
CONSUMERS = {"plain": "push", "keyed": "orderly", "transaction": "commit"}


def _make(product, sources, command, **options):
    sources = [SOURCES / name for name in sources]
    if not product.exists() or any(s.stat().st_mtime > product.stat().st_mtime for s in sources):
        subprocess.run([*command, *sources], check=True, **options)
        product.touch()


def program(name):
    """Builds a client's program if need be, and returns its command."""
    name, _, groups = name.partition("x")
    installed = f"{name}/ready" if name in GRPC else "library-go" if name == "go" else name
    if not (BUILT / installed).exists():
        raise unittest.SkipTest(f"the client {name} is not available")
    place, protocol = PROGRAMS / name, "grpc" if name in GRPC else "remoting"
    if "java" in name:
        main, path = f"{protocol.title()}Load", f"{place}:{BUILT / name}/lib/*"
        _make(place / "Load.class", ["Load.java", f"{main}.java"],
              ["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", path, "-d", place])
        return ["java", *QUICK_JVM, "-Xmx256m", f"-Dload.groups={groups or 1}", "-cp", path, main]
    if "go" in name:
        newer = {"PATH": f"/usr/lib/go-1.23/bin:{os.environ['PATH']}", "GOTOOLCHAIN": "auto"}
        _make(place, ["load.go", f"{protocol}_load.go"],
              ["go", "build", "-buildvcs=false", "-o", place], cwd=INTEROP / name.replace("-", "/"),
              env=os.environ | {"CGO_ENABLED": "0"} | (newer if name in GRPC else {}))
        return [place]
    return [PYTHON, SOURCES / "grpc_load.py"]


class History:
    """A client's events, in monotonic seconds. A body is STREAM:NUMBER."""

    def __init__(self, streams):
        self.began = {stream: [] for stream in streams}  # By number.
        self.sent = {}
        self.failed = {}  # The errors.
        self.got = {}  # The first deliveries, in their order.
        self.redelivered = 0

    def note(self, now, event, body, *error):
        if event == "sending":
            self.began[body.split(":")[0]].append(now)
        elif event == "sent":
            self.sent[body] = now
        elif event == "failed":
            self.failed[body] = " ".join(error)
        elif event == "got":
            self.redelivered += body in self.got
            self.got.setdefault(body, now)

    def stalled(self, since):
        """The streams whose last sends, one for each key, did not all succeed after `since`."""
        def flows(stream, times):
            first = len(times) - 1 - KEYS
            return first >= 0 and times[first] > since and all(
                f"{stream}:{first + n}" in self.sent for n in range(KEYS))

        return [stream for stream, times in self.began.items() if not flows(stream, times)]

    def undelivered(self):
        return [body for body in list(self.sent) if body not in self.got]

    def pauses(self, start, end):
        """The longest of each measure, over the sends that began in that time or just before.

        A producer pauses from the start of a send until it succeeds, or a later one with its key.
        A consumer pauses from a send's success until the delivery."""
        found = collections.defaultdict(float)
        for stream, times in self.began.items():
            for number, (began, following) in enumerate(itertools.pairwise([*times, math.inf])):
                if following < start or began >= end:
                    continue
                later = (self.sent.get(f"{stream}:{n}")
                         for n in range(number, len(times), KEYS if stream == "keyed" else 1))
                found[stream] = max(found[stream], next(filter(None, later), math.inf) - began)
                if (body := f"{stream}:{number}") in self.sent:
                    found[CONSUMERS[stream]] = max(found[CONSUMERS[stream]],
                                                   self.got.get(body, math.inf) - self.sent[body])
        return found

    def gap(self, start, end):
        """The longest that the push consumer got nothing, from `start` to a delivery after `end`.
        Unlike its pause, this leaves out single messages that come late."""
        times = [at for body, at in list(self.got.items())
                 if at > start and body.startswith(("plain:", "transaction:"))]
        return max(after - before for before, after in itertools.pairwise([start, *times, end])
                   if before < end)

    def _overtaken(self, bodies):
        highest = [0] * KEYS
        for body in bodies:
            if body.startswith("keyed:") and body in self.sent:
                number = int(body.split(":")[1])
                if number < highest[number % KEYS]:
                    yield body
                highest[number % KEYS] = max(number, highest[number % KEYS])

    def audit(self, stored):
        """The bodies of each finding. `stored` is what a reader finds in the queues at the end."""
        copies = collections.Counter(body for body in stored if body.split(":")[0] in self.began)
        return {
            "failed": [f"{body} {error}" for body, error in self.failed.items()],
            "lost": [body for body in self.sent if body not in copies or body not in self.got],
            "stored twice": [body for body, count in copies.items() if count > 1],
            "out of order": sorted({*self._overtaken(list(self.got)), *self._overtaken(copies)}),
        }


class Application(History):
    """A program of load/, with the arguments ADDRESS PLAIN_TOPIC KEYED_TOPIC USER SECRET.

    It has a push consumer of the first topic and an orderly one of the second, in groups named like
    them. Each stream sends synchronously, pauses for 100 ms, and repeats no failed send. The first
    line of input starts the streams and the second stops them. It prints `state ready|stopped`,
    `sending BODY`, `sent BODY`, `failed BODY ERROR`, `checked BODY` and `got BODY [WAY]`."""

    def __init__(self, name):
        super().__init__(["plain", "keyed", *(["transaction"] if "java" in name else [])])
        self.name = name
        self.command = program(name)
        self.topics = {stream: f"{name.replace('.', '')}-{stream}" for stream in ("plain", "keyed")}
        self.environment = {}
        self.state = self.process = None

    def launch(self, host, address):
        home = Path(host.network.directory, self.name)
        home.mkdir(exist_ok=True)
        environment = sdk_environment(home) | self.environment | {
            "JDK_JAVA_OPTIONS": f"-Duser.home={home}"}
        with Path(f"{home}.log").open("ab") as log:
            self.process = host.network.stack.enter_context(subprocess.Popen(
                [*host.prefix, *self.command, address, self.topics["plain"], self.topics["keyed"],
                 USER, secret_of(USER)], env=environment, stdin=subprocess.PIPE,
                stdout=subprocess.PIPE, stderr=log, text=True))
        reader = threading.Thread(target=self._read, args=(self.process,))
        reader.start()
        host.network.stack.callback(reader.join)
        host.network.stack.callback(self.process.kill)

    def _read(self, process):
        for words in map(str.split, process.stdout):
            if words[:1] == ["state"]:
                self.state = words[1]
            elif len(words) > 1:
                self.note(time.monotonic(), *words)

    def advance(self):
        print(file=self.process.stdin, flush=True)
