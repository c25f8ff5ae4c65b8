"""The files in tests/golden/surface, one per release, with sorted lines of `PROBE | FACT`.

A file lists what its release added to the one before. A line after `- ` is one that it lacked.
"""

from pathlib import Path

from tests.testkit.paths import TESTS

FOLDER: Path = TESTS / "golden/surface"
SEPARATOR = " | "
LACKED = "- "


def path_of(level: int) -> Path:
    return FOLDER / f"0.{level}.txt"


def read(level: int) -> set[str]:
    """All lines of the release with this feature level."""
    if level == 0:
        return set()
    lines = set(path_of(level).read_text(encoding="utf-8").splitlines())
    lacked = {line for line in lines if line.startswith(LACKED)}
    return (read(level - 1) - {line.removeprefix(LACKED) for line in lacked}) | (lines - lacked)


def write(releases: dict[int, set[str]]) -> None:
    """Takes all lines of every release, by feature level."""
    before: set[str] = set()
    for level, lines in sorted(releases.items()):
        changes = (lines - before) | {LACKED + line for line in before - lines}
        path_of(level).write_text("".join(f"{line}\n" for line in sorted(changes)),
                                  encoding="utf-8")
        before = lines


def by_probe(lines: set[str]) -> dict[str, set[str]]:
    facts: dict[str, set[str]] = {}
    for line in lines:
        probe, fact = line.split(SEPARATOR, 1)
        facts.setdefault(probe, set()).add(fact)
    return facts
