"""Records the public surface of releases in tests/golden/surface, from their own programs.

    python3 -m tests.surface.record [--scene NAME]... [LEVEL...]

A release is named by its feature level, and is built from the repository's history.
"""

import argparse
import re
import tempfile
import time
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

from tests.surface import records
from tests.surface.scenes import SCENES
from tests.surface.tour import HOST_AT_FAULT, WAIT_SECONDS, Look, Tour
from tests.testkit.cluster import wait_for
from tests.testkit.clusters import released

# A scene runs once with each pause at the beginning of its states. Only what all runs show is
# recorded, so that no fact depends on chance or on the speed of the host that checks it.
PAUSES_SECONDS = 2, 12
WORKERS = 4


class Recording(Tour):
    def __init__(self, scene: str, level: int, programs: Path, home: Path, pause: int) -> None:
        super().__init__(scene, level, programs.parents[1], programs, home)
        self.pause = pause
        self.lines: set[str] = set()

    def enter(self, state: str) -> None:
        super().enter(state)
        time.sleep(self.pause)

    def watch(self, what: str, look: Look) -> None:
        looks = [look("")]

        def steady() -> bool:
            looks.append(look(""))
            return looks[-1] == looks[-2] and HOST_AT_FAULT not in looks[-1]

        wait_for(f"a steady result of {what}, on a healthy host", steady, WAIT_SECONDS)
        self.note(what, looks[-1])

    def note(self, what: str, facts: set[str]) -> None:
        self.lines |= {f"{self.state}: {what}{records.SEPARATOR}{fact}" for fact in facts}


def run(scene: str, level: int, programs: Path, pause: int) -> set[str]:
    with tempfile.TemporaryDirectory(prefix="raftmq-test-") as home:
        recording = Recording(scene, level, programs, Path(home), pause)
        SCENES[scene](recording)
        return recording.lines


def build(level: int) -> Path:
    for target in "libraftmq", "raftmq-broker", "raftmq-nameserver":
        released.program(target, level)
    return Path(released.program("raftmq", level)).parent


def store(scene: str, level: int, lines: set[str]) -> None:
    for each in released.COMMITS:
        records.path_of(each).touch()
    known = {each: records.read(each) for each in released.COMMITS}
    known[level] = lines | {line for line in known[level] if not re.match(f"{scene}[/:]", line)}
    records.write(known)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--scene", action="append", choices=SCENES, help="default: all")
    parser.add_argument("levels", nargs="*", type=int, default=list(released.COMMITS))
    options = parser.parse_args()
    programs = {level: build(level) for level in options.levels}
    failed = False
    # A process keeps its lane of ports until it exits, so an idle one would block the others.
    with ProcessPoolExecutor(WORKERS, max_tasks_per_child=1) as workers:
        jobs = {(scene, level): [workers.submit(run, scene, level, programs[level], pause)
                                 for pause in PAUSES_SECONDS]
                for level in programs for scene in options.scene or SCENES}
        for (scene, level), runs in jobs.items():
            if errors := [each.exception() for each in runs if each.exception()]:
                print(f"0.{level} {scene}: not recorded: {errors[0]!r}", flush=True)
                failed = True
                continue
            seen = [each.result() for each in runs]
            lines = set.intersection(*seen)
            store(scene, level, lines)
            print(f"0.{level} {scene}: {len(lines)} facts",
                  *(f"  unsteady, left out: {line}" for line in sorted(set.union(*seen) - lines)),
                  sep="\n", flush=True)
    return int(failed)


if __name__ == "__main__":
    raise SystemExit(main())
