"""What a build owes: every line of every release, but for those in exceptions.toml."""

import dataclasses
import re
import tomllib

from tests.surface import records
from tests.testkit.clusters import released


@dataclasses.dataclass(frozen=True)
class Waiver:
    """An entry of exceptions.toml, which explains the fields."""

    reason: str
    lines: list[str]
    versioned: bool = False

    def select(self, recorded: set[str]) -> set[str]:
        """Raises ValueError for a pattern that matches no line."""
        selected = set()
        for pattern in self.lines:
            expression = re.compile(".*".join(map(re.escape, pattern.split("..."))))
            if not (matches := set(filter(expression.fullmatch, recorded))):
                raise ValueError(f"stale exception, which no release needs: {pattern}")
            selected |= matches
        return selected


class Promise:
    """`owed[version][probe]` has the facts for a value of RAFTMQ_OUTPUT_VERSION, or for "".
    `waived[probe]` has those that must be gone without the variable."""

    def __init__(self, releases: dict[str, set[str]], waivers: list[Waiver]) -> None:
        recorded = set().union(*releases.values())
        corrected: set[str] = set()
        versioned: set[str] = set()
        for waiver in waivers:
            (versioned if waiver.versioned else corrected).update(waiver.select(recorded))
        gone = corrected | versioned
        self.waived = records.by_probe(gone)
        self.owed = {"": records.by_probe(recorded - gone)}
        for version, lines in releases.items():
            if probes := records.by_probe(lines & versioned):
                whole = records.by_probe(lines - corrected)
                self.owed[version] = {probe: whole[probe] for probe in probes}


def of_all_releases() -> Promise:
    listed = tomllib.loads((records.FOLDER / "exceptions.toml").read_text(encoding="utf-8"))
    return Promise({f"0.{level}": records.read(level) for level in released.COMMITS},
                   [Waiver(**entry) for entry in listed["exception"]])
