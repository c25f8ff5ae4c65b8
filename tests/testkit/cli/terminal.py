"""Runs the CLI on a terminal, and returns what a person sees."""

import contextlib
import os
import pty
import subprocess
import termios

from tests.testkit.cluster import BINARIES

CLI = os.path.join(BINARIES, "raftmq")


def on_terminal(*words, columns=80, **variables):
    ours, theirs = pty.openpty()
    termios.tcsetwinsize(theirs, (24, columns))
    shown = b""
    with subprocess.Popen([CLI, *words], stdin=subprocess.DEVNULL, stdout=theirs, stderr=theirs,
                          env={"TERM": "xterm", **variables}), contextlib.suppress(OSError):
        os.close(theirs)
        while part := os.read(ours, 65536):
            shown += part
    os.close(ours)
    return shown.decode().replace("\r\n", "\n")
