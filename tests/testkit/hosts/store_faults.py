"""Controls tests/faults/shim/store_faults.c, which is preloaded into brokers."""

import ctypes
import mmap
import os

from tests.integration.cluster import BINARIES
from tests.testkit.servers import preload

LIBRARY = os.environ.get("RAFTMQ_STORE_FAULTS_LIBRARY") or os.path.abspath(
    os.path.join(BINARIES, "..", "tests", "libraftmq_store_faults.so"))


class StoreFaults(ctypes.Structure):
    """Shared with the process: an assignment takes effect at once."""

    _fields_ = [(name, ctypes.c_uint64) for name in (
        "table_delay_ms", "bad_inode", "store_error", "nowait_zero", "hold_log_reads", "capacity",
        "reserved", "foreign", "hold_table_writes", "hold_syncs", "sync_delay_ms",
        "clock_offset_s", "table_reads", "loop_table_reads", "held_reads")]

    @classmethod
    def at(cls, path):
        with open(path, "a+b") as file:
            file.truncate(ctypes.sizeof(cls))
            return cls.from_buffer(mmap.mmap(file.fileno(), 0))


def environment(data):
    """For a broker whose files are in the folder `data`. Its StoreFaults are in `data`-faults."""
    assert os.path.exists(LIBRARY), "build the target raftmq_store_faults"
    return {**os.environ, **preload(LIBRARY),
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0",
            "RAFTMQ_FAULT_ROOT": data, "RAFTMQ_STORE_FAULTS": f"{data}-faults"}


def flip_byte(path, offset):
    with open(path, "r+b") as file:
        file.seek(offset)
        byte = file.read(1)[0]
        file.seek(offset)
        file.write(bytes([byte ^ 0xFF]))
