"""Compares a build with the promise, along the tour that recorded the releases."""

import re
import time
from pathlib import Path

from tests.surface.promise import Promise
from tests.surface.records import SEPARATOR
from tests.surface.tour import HOST_AT_FAULT, WAIT_SECONDS, Look, Tour
from tests.testkit.cluster import BINARIES, FEATURE_LEVEL
from tests.testkit.paths import ROOT

POLL_SECONDS = 0.2


class Check(Tour):
    def __init__(self, scene: str, promise: Promise, home: Path,
                 seconds: float = WAIT_SECONDS) -> None:
        """`seconds` is how long a fact may take to show."""
        super().__init__(scene, FEATURE_LEVEL, ROOT, Path(BINARIES).resolve(), home)
        self.seconds = seconds
        self.unseen = {version: self._of_scene(owed) for version, owed in promise.owed.items()}
        self.always_seen = self._of_scene(promise.waived)

    def _of_scene(self, facts: dict[str, set[str]]) -> dict[str, set[str]]:
        return {probe: set(each) for probe, each in facts.items()
                if re.match(f"{self.scene}[/:]", probe)}

    def _settles(self, probe: str, version: str, facts: set[str]) -> bool:
        unseen = self.unseen[version].get(probe, set())
        stale = set() if version else self.always_seen.get(probe, set())
        unseen -= facts
        stale &= facts
        if HOST_AT_FAULT in facts:  # `doctor` is right to fail on a slow or full disk.
            unseen.discard("exit 0")
            stale.discard("exit 5")
        return not unseen and not stale

    def watch(self, what: str, look: Look) -> None:
        probe = f"{self.state}: {what}"
        for version in (each for each, owed in self.unseen.items() if not each or probe in owed):
            deadline = time.monotonic() + self.seconds
            while not self._settles(probe, version, look(version)):
                if time.monotonic() >= deadline:
                    self.seconds = 0  # The test has failed, so list the rest without waiting.
                    break
                time.sleep(POLL_SECONDS)

    def note(self, what: str, facts: set[str]) -> None:
        self._settles(f"{self.state}: {what}", "", facts)

    def breaks(self) -> list[str]:
        """After the scene. They include the facts of a probe that the scene has left out."""
        kinds = {f"gone with RAFTMQ_OUTPUT_VERSION={version}" if version else "gone": unseen
                 for version, unseen in self.unseen.items()} | {"stale exception": self.always_seen}
        return sorted(f"{kind}: {probe}{SEPARATOR}{fact}" for kind, probes in kinds.items()
                      for probe, facts in probes.items() for fact in facts)
