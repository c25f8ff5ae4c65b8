"""Where the source tree and what tests/run builds from it are."""

import os
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TESTS = ROOT / "tests"
BUILD = ROOT / "build"
INTEROP = TESTS / "interop"  # The sources of the programs that drive RocketMQ's clients.
# What tests/interop/install has built from them.
BUILT = Path(os.environ.get("RAFTMQ_INTEROP", BUILD / "interop")).absolute()
os.environ["RAFTMQ_INTEROP"] = str(BUILT)
