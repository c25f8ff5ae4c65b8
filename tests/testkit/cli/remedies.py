"""Carries out the remedy that a finding has printed, and sees the finding go."""

import os
import re
import shlex
import tempfile
from collections.abc import Callable
from typing import Any
from unittest import mock

from tests.testkit.cli.findings import document
from tests.testkit.cluster import wait_for
from tests.testkit.hosts.store_faults import LIBRARY, StoreFaults
from tests.testkit.servers import preload

Cli = Callable[..., str]


def commands_in(remedy: str) -> list[str]:
    return re.findall(r"`raftmq ([^`]*)`", remedy)


def type_remedy(cli: Cli, found: dict[str, Any], start: str = "", expect: int | None = 0,
                **capitals: object) -> str:
    """Runs the remedy's commands that begin with `start`, word for word, and returns their output.
    `capitals` fills the words that a remedy leaves to the operator, such as TIME."""
    commands = [each for each in commands_in(found["remedy"]) if each.startswith(start)]
    assert commands, f"no `raftmq {start}` in: {found['remedy']}"
    return "".join(cli(*shlex.split(re.sub(
        r"\b[A-Z]+\b", lambda word: str(capitals.get(word[0], word[0])), command)), expect=expect)
        for command in commands)


def type_for_each_broker(cli: Cli, found: dict[str, Any]) -> None:
    """Runs a remedy that names one broker group, and the same for the finding's others."""
    first = f"-b {found['evidence']['broker']}`"
    assert first in found["remedy"], found
    for broker in found["evidence"]["brokers"]:
        type_remedy(cli, {"remedy": found["remedy"].replace(first, f"-b {broker}`")})


def wait_gone(cli: Cli, code: str, seconds: float = 60) -> None:
    """Until `doctor` has examined a node, and has neither this finding nor such a symptom."""
    def gone() -> bool:
        rows = document(cli("doctor", "-ojson", expect=None))
        for row in rows:
            if code in (row.get("code"), *row.get("symptoms", ())):
                raise OSError(row["detail"])
        return any(row["check"] == "clock" for row in rows)

    wait_for(f"the end of {code}", gone, seconds)


def later(cli: Cli, seconds: int) -> Cli:
    """The CLI with a clock that is ahead, for a finding that ends with time."""
    def run(*words: str, **options: object) -> str:
        with tempfile.NamedTemporaryFile() as file, mock.patch.dict(
                os.environ, preload(LIBRARY), RAFTMQ_STORE_FAULTS=file.name,
                ASAN_OPTIONS=os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"):
            StoreFaults.at(file.name).clock_offset_s = seconds
            return cli(*words, **options)

    return run
