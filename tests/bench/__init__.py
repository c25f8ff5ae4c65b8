"""Benchmarks. Run one from the top folder, as `python3 -m tests.bench.NAME`."""

import os

from tests.testkit.paths import BUILD

RELEASE = BUILD / "release" / "bin"
os.environ.setdefault("RAFTMQ_BIN", str(RELEASE))  # Clusters read it when they are imported.
