"""A fleet of light applications (tests/bench/fleet). Each reads one topic, and sends to it."""

import contextlib
import dataclasses
import math
import resource
import subprocess
from pathlib import Path
from typing import NamedTuple

from tests.testkit.cluster import BINARIES, wait_for
from tests.testkit.clusters.secured import secret_of

PROGRAM = Path(BINARIES).parent / "tests" / "fleet_client"
PER_PROCESS = 1000  # Applications. Each has up to ten connections.


@dataclasses.dataclass(frozen=True)
class Shape:
    groups: int
    instances: int = 1  # Of each consumer group.
    topics: int = 1
    busiest: int = 100  # The consumer groups of load-0. The other topics share the rest.
    orderly: int = 4  # Every so-manyth consumer group is.

    @property
    def applications(self):
        return self.groups * self.instances

    def topic_of(self, group):
        return 0 if group < self.busiest else 1 + (group - self.busiest) % (self.topics - 1)

    def argument(self, number):
        group = number // self.instances
        return f"{number}:{self.topic_of(group)}:{group % self.orderly == 0:d}"


class Counts(NamedTuple):
    served: int  # Applications that pull from all their queues.
    sent: int
    failed: int
    delivered: int
    send_p99: float  # Seconds, of the slowest process.
    delivery_p99: float
    troubled: float  # When a request last failed or a message came late, by time.monotonic().


class Fleet(contextlib.ExitStack):
    """All applications start at once, and are killed in the end."""

    def __init__(self, nameserver, shape, user=""):
        super().__init__()
        self.shape = shape
        _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        count = math.ceil(shape.applications / PER_PROCESS)
        self.processes = [self.enter_context(subprocess.Popen(
            [PROGRAM, nameserver, user, user and secret_of(user), str(shape.instances),
             *map(shape.argument, range(first, shape.applications, count))],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)) for first in range(count)]

    def go_on(self, rate):
        """Sets the sends per second, and returns the counts since the last call."""
        for process in self.processes:
            print(rate / len(self.processes), file=process.stdin, flush=True)
        columns = list(zip(*(map(int, each.stdout.readline().split()) for each in self.processes),
                           strict=True))
        return Counts(*map(sum, columns[:4]), *(max(column) / 1e9 for column in columns[4:]))

    def wait_served(self, seconds=60):
        wait_for("the fleet", lambda: self.go_on(0).served == self.shape.applications, seconds)
