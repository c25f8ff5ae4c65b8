"""The CLI's commands, as its own help lists them."""

import functools
import os
import re
import subprocess

from cluster import BINARIES


def help_of(*words: str) -> str:
    return subprocess.run([os.path.join(BINARIES, "raftmq"), *words, "--help"],
                          capture_output=True, text=True, check=True).stdout


@functools.cache
def commands() -> dict[str, str]:
    """The help text of each command that contacts a cluster, by its name."""
    names = re.findall(r"^  (\S+(?: \S+)?)  +[A-Z]", help_of(), re.MULTILINE)
    texts = {name: help_of(*name.split()) for name in names}
    return {name: text for name, text in texts.items()
            if "--credentials" in text and "--namesrv" in text}


def with_dry_run() -> set[str]:
    return {name for name, text in commands().items() if "--dry-run" in text}
