"""The turns of the brokers' loops, in their threads' CPU time (turn_times.c)."""

import sys
from pathlib import Path

from tests.testkit.cluster import BINARIES, Cluster

LIBRARY = Path(BINARIES).parent / "tests/libraftmq_turn_times.so"


class TurnTimes:
    """Must be made before the cluster starts."""

    def __init__(self, cluster: Cluster) -> None:
        if not LIBRARY.exists():
            sys.exit("Run deploy/build release programs raftmq_turn_times")
        self.file = Path(cluster.directory, "turns")
        self.file.touch()
        cluster.launcher = ["env", f"LD_PRELOAD={LIBRARY}", f"RAFTMQ_TURNS={self.file}"]

    def longest_ms(self, since: float) -> float:
        """Of those that began after that time.monotonic(). Prints when the longest ones were, so
        that `perf report --time` can find them in a recording with `-k mono`."""
        turns = [tuple(map(float, line.split())) for line in self.file.read_text().splitlines()]
        longest = sorted((turn for turn in turns if turn[0] > since), key=lambda turn: -turn[2])
        for began, ended, cpu in longest[:4]:
            print(f"  {cpu * 1000:.1f} ms at {began},{ended}", file=sys.stderr)
        return 1000 * longest[0][2] if longest else 1.0
