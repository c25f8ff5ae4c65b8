"""Slow disks and distant replicas for the servers of a benchmark. cloud.h has the figures."""

import contextlib
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from unittest import mock

from tests.bench import RELEASE

TARGETS = ("cloud_proxy", "raftmq_cloud")
BUILT = RELEASE.parent / "tests"


class Cloud:
    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.counts = stack.enter_context(tempfile.TemporaryDirectory())
        proxy = stack.enter_context(subprocess.Popen([BUILT / "cloud_proxy"]))
        stack.callback(proxy.kill)

    @contextlib.contextmanager
    def hosting(self) -> Iterator[None]:
        """The processes that start meanwhile run in the cloud."""
        with mock.patch.dict(os.environ, LD_PRELOAD=str(BUILT / "libraftmq_cloud.so"),
                             RAFTMQ_CLOUD_COUNTS=self.counts):
            yield

    def disk_operations(self, pid: int) -> int:
        return int.from_bytes(Path(self.counts, str(pid)).read_bytes(), sys.byteorder)
