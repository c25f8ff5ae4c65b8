"""The commands of the README and the quickstart print what those pages show."""

import os
import re
import shlex
import signal

import pytest

from tests.testkit.cli.dev import Dev
from tests.testkit.cli.terminal import on_terminal
from tests.testkit.cluster import wait_for
from tests.testkit.paths import ROOT

TRANSACTION = re.compile(r"broker-a:\d+")


def steps_of(page):
    blocks = re.findall(r"(?s)```console\n(.*?)```", (ROOT / page).read_text())
    return [(shlex.split(command, comments=True), shown) for block in blocks
            for command, shown in re.findall(r"(?m)^\$ (.*)\n((?:(?!\$ ).*\n)*)", block)]


def pattern_of(shown):
    """Three dots stand for any text."""
    parts = TRANSACTION.sub("NAME", shown).replace("...\n", "...").split("...")
    return "(?s)" + ".*".join(map(re.escape, parts))


@pytest.mark.parametrize("page", ["README.md", "docs/guide/quickstart.md"])
def test_a_transaction_survives_its_leader(tmp_path, page):
    steps = steps_of(page)
    assert steps == steps_of(page.replace(".md", ".zh-CN.md"))
    assert len(steps) >= 5
    with Dev(tmp_path, 3) as dev:
        name = ""
        for (program, *words), shown in steps:
            if program == "kill":
                os.kill(dev.pids()[1], signal.SIGKILL)
                # A person takes longer to type than the election does.
                wait_for("a new leader", lambda: "pending" in on_terminal(
                    "txn", "list", "-n", dev.namesrv))
                continue
            printed = on_terminal(*(TRANSACTION.sub(name, word) for word in words),
                                  "-n", dev.namesrv, NO_COLOR="1")
            name = name or "".join(TRANSACTION.findall(printed)[:1])
            assert re.match(pattern_of(shown), TRANSACTION.sub("NAME", printed)), printed
            assert ("is paid" in printed) == ("is paid" in shown)
        wait_for("the report of the killed node",
                 lambda: "node-1" in dev.output.read_text().partition("Ready.")[2])
