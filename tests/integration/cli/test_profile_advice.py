"""The CLI says which cluster it changes, and `raftmq dev` says if that is another one."""

import contextlib
import os
import pty
import re
import subprocess
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from tests.integration.ports import port_run
from tests.testkit.cli.dev import RAFTMQ, Dev, run


class ProfileAdvice(unittest.TestCase):
    def setUp(self):
        self.directory = self.enterContext(tempfile.TemporaryDirectory(prefix="raftmq-test-"))
        self.enterContext(mock.patch.dict(os.environ, XDG_CONFIG_HOME=self.directory))
        for name in "RAFTMQ_PROFILE", "RAFTMQ_NAMESRV", "NAMESRV_ADDR":
            os.environ.pop(name, None)
        self.port = port_run(100)
        self.prod = f"127.0.0.1:{port_run(1)}"
        run("profile", "set", "prod", "-n", self.prod, "-t100")
        run("profile", "use", "prod")

    def notes(self, line):
        return subprocess.run([RAFTMQ, *line.split()], capture_output=True, text=True, timeout=60,
                              check=False).stderr

    def notes_on_terminal(self, line):
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        subprocess.run([RAFTMQ, *line.split()], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                       stderr=theirs, timeout=60, check=False)
        os.close(theirs)
        screen = b""
        with contextlib.suppress(OSError):  # The end of a terminal's output.
            while part := os.read(ours, 4096):
                screen += part
        return screen.decode()

    def test_a_change_names_its_profile_on_a_terminal(self):
        note = f"raftmq: using profile prod ({self.prod})"
        for line in "txn send T body", "message send T body", "topic create T", "node drain 1":
            self.assertIn(note, self.notes_on_terminal(line), line)
            self.assertNotIn(note, self.notes(line), line)
        for line in "topic list", "topic create T --dry-run", f"topic create T -n {self.prod}":
            self.assertNotIn("using profile", self.notes_on_terminal(line), line)

    def test_profile_set_names_the_options_that_it_drops(self):
        self.assertEqual(self.notes(f"profile set prod -n {self.prod} -t200 --tls"), "")
        self.assertIn("no longer has --timeout 200, --tls;",
                      self.notes(f"profile set prod -n {self.prod}"))

    @contextlib.contextmanager
    def dev(self, **environment):
        """Yields what a running `raftmq dev` has written to its standard error."""
        errors = Path(self.directory, "errors")
        with mock.patch.dict(os.environ, environment), errors.open("wb") as file:
            with Dev(self.directory, 1, port=self.port, stderr=file):
                yield errors.read_text()

    def test_dev_says_how_to_reach_it(self):
        for environment, cause in (({}, "profile prod"),
                                   ({"RAFTMQ_PROFILE": "prod"}, "profile prod"),
                                   ({"RAFTMQ_PROFILE": "gone"}, "profile gone"),
                                   ({"NAMESRV_ADDR": self.prod}, "$NAMESRV_ADDR"),
                                   ({"RAFTMQ_NAMESRV": self.prod}, "$RAFTMQ_NAMESRV")):
            with self.subTest(environment), self.dev(**environment) as errors:
                self.assertIn(cause, errors)
                remedy = re.search(r"run `(.*)`", errors)[1]
                subprocess.run(["sh", "-c", f'{remedy}; "$0" topic list', RAFTMQ], check=True,
                               timeout=60)

    def test_dev_is_silent_if_the_cli_reaches_it(self):
        run("profile", "set", "local", "-n", f"localhost:{self.port}")
        for environment in {"RAFTMQ_PROFILE": "local"}, {"NAMESRV_ADDR": f"127.0.0.1:{self.port}"}:
            with self.dev(**environment) as errors:
                self.assertNotIn("warning: raftmq commands", errors)
