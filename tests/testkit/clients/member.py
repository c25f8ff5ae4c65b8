"""A consumer of libraftmq in a process of its own (tests/integration/member.c)."""

import collections
import os
import subprocess
import threading

from tests.testkit import servers
from tests.testkit.cluster import BINARIES

MEMBER = os.path.join(BINARIES, "..", "tests", "client_member")
Event = collections.namedtuple("Event", "what ns broker queue offset times body")


class Member:
    """One process; what it prints is gathered as it comes."""

    def __init__(self, cluster, how, group, topic, *more):
        self.lines = []
        self.process = servers.Server(
            "client_member", [MEMBER, cluster.namesrv, how, group, topic, *more],
            os.path.join(cluster.directory, "members.log"), text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        cluster.servers.append(self.process)
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            self.lines.append(line.rstrip("\n"))

    def events(self):
        found = []
        for line in list(self.lines):
            what, ns, broker, queue, offset, times, body = line.split(" ", 6)
            found.append(Event(what, int(ns), broker, int(queue), int(offset), int(times), body))
        return found

    def bodies(self, what="done"):
        return [event.body for event in self.events() if event.what == what]

    def say(self, text):
        self.process.stdin.write(text + "\n")
        self.process.stdin.flush()

    def stop(self):
        """An orderly end: it gives back what it holds."""
        if self.process.stdin:
            self.process.stdin.close()
            self.process.stdin = None
        status = self.process.wait(timeout=30)
        self.reader.join()
        self.process.stdout.close()
        return status
