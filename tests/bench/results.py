"""The raw results of one run on one machine, their file, and whether they may be published."""

import dataclasses
import json
from pathlib import Path
from typing import Any

from tests.bench.windows import Load, Timing, Usage, Window, per_second
from tests.bench.workloads import BASELINE, PUBLISHED, RAFTMQ

# Shares of all cores.
BUSY_BEFORE_MAX = 0.10
FOREIGN_MAX = 0.03
FOREIGN_WINDOW_MAX = 0.10
STOLEN_MAX = 0.05


@dataclasses.dataclass(frozen=True)
class Cell:
    """One workload on one fresh system."""

    timing: Timing
    busy_before: float  # Share of all cores, stolen time included, before the system started.
    warm_up: list[Window]
    settled: bool
    windows: list[Window]
    nodes: int
    node_threads: float
    node_megabytes: float
    paced: list[Window] = dataclasses.field(default_factory=list)  # A stock client at PACED_RATE.
    disturbed: bool = False  # By busy().
    repeated: bool = False  # It replaces a disturbed one.
    busiest_share: float = 1  # Of the nodes' CPU time in `windows`, the most that one took.
    private_megabytes: float = 0  # The most that one node has, without mapped files.


@dataclasses.dataclass
class Run:
    machine: dict[str, Any]
    programs: dict[str, dict[str, Any]]  # Of RAFTMQ and BASELINE: version, commit and digest.
    disk: list[dict[str, float]] = dataclasses.field(default_factory=list)  # MB/s, by probe.
    cells: dict[tuple[str, str], Cell] = dataclasses.field(default_factory=dict)

    def save(self, path: Path) -> None:
        cells = {"/".join(key): dataclasses.asdict(cell) for key, cell in self.cells.items()}
        path.parent.mkdir(parents=True, exist_ok=True)
        part = path.with_suffix(".part")
        part.write_text(json.dumps({**vars(self), "cells": cells}, indent=1), "utf-8")
        part.replace(path)

    @classmethod
    def read(cls, path: Path) -> "Run":
        def windows(raw: list[dict[str, Any]]) -> list[Window]:
            return [Window(Load(**each["load"]), Usage(**each["usage"])) for each in raw]

        run = json.loads(path.read_text("utf-8"))
        cells = {
            tuple(key.split("/")): Cell(**cell | {
                "timing": Timing(**cell["timing"]), "warm_up": windows(cell["warm_up"]),
                "windows": windows(cell["windows"]), "paced": windows(cell["paced"])})
            for key, cell in run["cells"].items()}
        return cls(**run | {"cells": cells})

    def resume(self, now: "Run") -> None:
        """Raises ValueError if cells that are measured `now` would not compare with these."""
        if now.machine != self.machine:
            raise ValueError("it is from another machine, or from before a reboot")
        for name, program in now.programs.items():
            if self.programs.setdefault(name, program)["digest"] != program["digest"]:
                raise ValueError(f"it is from another build of {name}")


def busy(cell: Cell, cores: int) -> list[str]:
    """Signs that the cell did not have the machine to itself."""
    windows = cell.windows + cell.paced
    shares = {
        "CPU in use before the start": (cell.busy_before, BUSY_BEFORE_MAX),
        "foreign CPU": (per_second(windows, lambda u: u.foreign) / cores, FOREIGN_MAX),
        "foreign CPU in one window": (
            max(w.usage.foreign / w.usage.seconds for w in windows) / cores,
            FOREIGN_WINDOW_MAX),
        "stolen CPU": (per_second(windows, lambda u: u.stolen) / cores, STOLEN_MAX),
    }
    return [f"busy machine: {share:.1%} {name} (limit {limit:.0%})"
            for name, (share, limit) in shares.items() if share > limit]


def faults(cell: Cell, cores: int) -> list[str]:
    return busy(cell, cores) + (["shortened parameters"] if cell.timing != Timing() else [])


def outstanding(run: Run, wanted: list[tuple[str, str]]) -> list[tuple[str, str]]:
    """The cells that are missing, shortened, or disturbed for the first time. A machine's speed
    drifts, so a build and its baseline are measured again together."""
    def bad(key: tuple[str, str]) -> bool:
        cell = run.cells.get(key)
        return key in wanted and (cell is None or cell.timing != Timing()
                                  or (cell.disturbed and not cell.repeated))

    pair = (RAFTMQ, BASELINE)
    return [(name, system) for name, system in wanted
            if any(bad((name, each)) for each in (pair if system in pair else (system,)))]


def objections(run: Run) -> list[str]:
    """Why the run must not be published."""
    found = [f"{workload}/{system}: shortened parameters"
             for (workload, system), cell in run.cells.items()
             if system != BASELINE and cell.timing != Timing()]
    found += [f"{'/'.join(key)}: not measured" for key in PUBLISHED if key not in run.cells]
    if not run.programs[RAFTMQ]["commit"]:
        found.append("the programs were built with uncommitted changes")
    return found
