"""Types the commands of a page of the manual."""

import collections
import json
import os
import re
import shlex
import subprocess

from tests.testkit.paths import ROOT

PATIENCE = 300
DEGRADED = 5


class Page:
    """The `raftmq` commands in a page's code blocks. `untyped` has those not asked for yet."""

    def __init__(self, page):
        self.commands = re.findall(r"^ *raftmq (.*)$", (ROOT / "docs" / page).read_text(),
                                   re.MULTILINE)
        self.untyped = set(self.commands)

    def words(self, start, replacements):
        """Of the shortest command that starts so, with its placeholders replaced."""
        line = min((line for line in self.commands if line.startswith(start)), key=len)
        self.untyped.discard(line)
        return [str(replacements.get(word, word)) for word in shlex.split(line)]


class Manual:
    """The `raftmq migrate` commands of a page, in their order."""

    def __init__(self, page, cluster, source_namesrv, source_credentials):
        self.left = collections.deque(re.findall(
            r"^raftmq migrate (.*)$", (ROOT / "docs" / page).read_text(), re.MULTILINE))
        self.program = cluster.cli_program
        self.environment = {**os.environ, "RAFTMQ_NAMESRV": cluster.namesrv,
                            "RAFTMQ_CREDENTIALS_FILE": cluster.credentials("admin"),
                            "RAFTMQ_SOURCE_NAMESRV": source_namesrv,
                            "RAFTMQ_SOURCE_CREDENTIALS_FILE": source_credentials or ""}

    def _start(self, line, stderr=subprocess.STDOUT):
        return subprocess.Popen(
            [self.program, "migrate", *line.split(), "--timeout", "20000"], text=True,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=stderr, env=self.environment)

    def run(self, line, expect=(0,), stderr=subprocess.STDOUT):
        """Any command; returns what it printed."""
        with self._start(line, stderr) as command:
            try:
                output, _ = command.communicate(timeout=PATIENCE)
            finally:
                command.kill()
        assert command.returncode in expect, f"{line}: exit {command.returncode}\n{output}"
        return output

    def rows(self, line):
        return json.loads(self.run(f"{line} -o json", (0, DEGRADED), stderr=None))

    def _next(self, verb):
        line = self.left.popleft()
        assert line.split()[0] == verb, line
        return line

    def step(self, verb, expect=(0,)):
        """The page's next command, which must have this verb."""
        return self.run(self._next(verb), expect)

    def begin(self, verb, *more):
        """The same without waiting; returns the process."""
        return self._start(" ".join([self._next(verb), *more]))
