"""The CLI's commands, as its own help lists them."""

import functools
import os
import re
import subprocess

from tests.testkit.cluster import BINARIES


def help_of(*words: str) -> str:
    return subprocess.run([os.path.join(BINARIES, "raftmq"), "help", *words],
                          capture_output=True, text=True, check=True).stdout


@functools.cache
def all_commands() -> dict[str, str]:
    """The help text of each command, by its name."""
    names = re.findall(r"^  (\S+(?: \S+)?)  +[A-Z]", help_of("all"), re.MULTILINE)
    return {name: help_of(*name.split()) for name in names}


def commands() -> dict[str, str]:
    """The same of those that contact a cluster."""
    return {name: text for name, text in all_commands().items()
            if re.search(r"^ +--credentials", text, re.MULTILINE) and "--namesrv" in text}


def with_dry_run() -> set[str]:
    return {name for name, text in commands().items()
            if re.search(r"^ +(-., )?--dry-run", text, re.MULTILINE)}
