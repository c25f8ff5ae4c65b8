"""Sizes in bytes."""

import contextlib
import os

MIB = 1024 * 1024
GIB = 1024 * MIB
SEGMENT = 64 * MIB  # Of the Raft log. Retention deletes whole segments.


def total_size(paths):
    """Sums the files of a running server, which may delete one after it was listed."""
    total = 0
    for path in paths:
        with contextlib.suppress(FileNotFoundError):
            total += os.path.getsize(path)
    return total
