"""Samples memory, descriptors, disk use and send latency, and reports them over time."""

import collections
import contextlib
import os
import statistics
import threading
import time
from collections.abc import Iterator
from pathlib import Path

from tests.bench.machine import tasks
from tests.soak.clients import Clients
from tests.soak.deployment import GROUPS, Site
from tests.soak.growth import LEAST_SAMPLES, keeps_growing
from tests.soak.store_rows import slow_bytes
from tests.testkit.archive.archives import DirectoryArchive
from tests.testkit.sizes import MIB

# Growth below this is noise. Disks fill and empty by segments of 64 MiB.
SLACK = {"memory MiB": 16, "descriptors": 8, "threads": 4, "store MiB": 32, "log MiB": 256,
         "archive MiB": 256, "p99 ms": 50}
COLUMNS = 8


def mebibytes(*folders: Path) -> float:
    total = 0
    for top in folders:
        for folder, _, names in os.walk(top):
            for name in names:
                with contextlib.suppress(FileNotFoundError):
                    total += os.stat(os.path.join(folder, name)).st_blocks * 512
    return total / MIB


def disk_use(owner: str, node: Path) -> Iterator[tuple[str, str, float]]:
    """The store's slow rows are reported apart, and not judged."""
    stores = list(node.glob("*/store"))
    slow = sum(slow_bytes(store) or slow_bytes(store) or 0 for store in stores) / MIB
    yield owner, "filling MiB", slow
    yield owner, "store MiB", mebibytes(*stores) - slow
    yield owner, "log MiB", mebibytes(*node.glob("*/log"))


class Resources(threading.Thread):
    """A context manager. Every sample also goes to resources.tsv."""

    def __init__(self, sites: dict[str, Site], archive: DirectoryArchive, clients: Clients,
                 directory: Path, began: float) -> None:
        super().__init__(daemon=True)
        self.sites, self.archive, self.clients = sites, archive, clients
        self.path, self.began = directory / "resources.tsv", began
        self.series: dict[tuple[str, str], list[tuple[float, float]]] = (
            collections.defaultdict(list))
        self.stopping = threading.Event()
        self.error: Exception | None = None

    def __enter__(self) -> "Resources":
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stopping.set()
        self.join()

    def run(self) -> None:
        try:
            with self.path.open("w", buffering=1) as file:
                while not self.stopping.wait(self.clients.plan.sample_interval):
                    now = time.monotonic() - self.began
                    for owner, measure, value in self.sample():
                        self.series[measure, owner].append((now, value))
                        file.write(f"{now:.0f}\t{owner}\t{measure}\t{value:.1f}\n")
        except Exception as error:  # The verdict reports it.
            self.error = error

    def sample(self) -> Iterator[tuple[str, str, float]]:
        found = dict(tasks("/proc"))
        for title, site in list(self.sites.items()):
            for name, process in list(site.processes.items()):
                owner = f"{title} {name}"
                with contextlib.suppress(KeyError, OSError):  # An event has just ended it.
                    yield owner, "descriptors", len(os.listdir(f"/proc/{process.pid}/fd"))
                    yield owner, "memory MiB", found[process.pid].resident_bytes / MIB
                    yield owner, "threads", found[process.pid].threads
                if name.startswith("node"):
                    yield from disk_use(owner, Path(site.directory, name))
        if self.archive.root.exists():
            yield "all", "archive MiB", mebibytes(self.archive.root)
        self.clients.catch_up()
        with self.clients.lock:
            latencies, self.clients.audit.latencies = self.clients.audit.latencies, []
        if latencies:
            yield "sends", "p99 ms", sorted(latencies)[len(latencies) * 99 // 100] / 1000

    def table(self) -> Iterator[str]:
        """The median of each series in each part of the run."""
        width = (time.monotonic() - self.began) / COLUMNS
        yield f"{'until minute':36}" + "".join(
            f"{(column + 1) * width / 60:8.1f}" for column in range(COLUMNS))
        for (measure, owner), samples in sorted(self.series.items()):
            parts = ([value for at, value in samples if at // width == column]
                     for column in range(COLUMNS))
            yield f"{measure:13}{owner:23}" + "".join(
                f"{statistics.median(part):8.0f}" if part else f"{'-':>8}" for part in parts)

    def growing(self, since: float, until: float) -> list[str] | None:
        """None if that time is too short to tell."""
        steady = {key: [value for at, value in samples if since <= at <= until]
                  for key, samples in self.series.items()}
        # The other servers restart, and their replicas move: only the sum of disks must be level.
        judged = {(measure, owner): values for (measure, owner), values in steady.items()
                  if measure in SLACK and len(values) >= LEAST_SAMPLES
                  and not owner.endswith(("-2", "-3", "-4"))}
        for measure in "store MiB", "log MiB":
            totals: dict[float, float] = collections.defaultdict(float)
            for (other, _), samples in self.series.items():
                for at, value in samples if other == measure else ():
                    if since <= at <= until:
                        totals[at] += value
            if len(totals) >= LEAST_SAMPLES:
                judged[measure, "all nodes"] = list(totals.values())
        if not judged:
            return None
        return [f"growing: {measure} of {owner}: " + ", ".join(f"{m:.0f}" for m in medians)
                for (measure, owner), values in judged.items()
                if (medians := keeps_growing(values, SLACK[measure]))]


def trimmed_segments(site: Site) -> int:
    """Segments are numbered consecutively from 0."""
    return sum(min(int(path.name.partition("-")[2], 16) for path in Path(
        site.directory, "node-1", group, "log").glob("segment-*")) for group in GROUPS)
