"""Measures a running replica's store rows that are still filling (docs/internals/storage.md)."""

import ctypes
import ctypes.util
import os
from ctypes import POINTER, byref, c_char_p, c_int, c_size_t, c_ubyte, c_uint64, c_void_p
from pathlib import Path

# These are bounded, but take longer to fill than a soak lasts. Unit tests show that they end.
SLOW = {"A": "the commit history: a million commits",
        "b": "the bans of recalled timers: a day",
        "j": "the index of timers: partitions of 19 hours",
        "k": "the key index: partitions of 1 GiB of log"}

rocksdb = ctypes.CDLL(ctypes.util.find_library("rocksdb"))
rocksdb.rocksdb_options_create.restype = c_void_p
rocksdb.rocksdb_open_for_read_only.restype = c_void_p
rocksdb.rocksdb_open_for_read_only.argtypes = [c_void_p, c_char_p, c_ubyte, POINTER(c_void_p)]
rocksdb.rocksdb_approximate_sizes.argtypes = [
    c_void_p, c_int, *[POINTER(c_char_p), POINTER(c_size_t)] * 2, POINTER(c_uint64),
    POINTER(c_void_p)]
rocksdb.rocksdb_close.argtypes = rocksdb.rocksdb_free.argtypes = [c_void_p]
OPTIONS = rocksdb.rocksdb_options_create()


def slow_bytes(store: Path) -> int | None:
    """In tables, deleted rows included. None if the replica replaced a file meanwhile."""
    error = c_void_p()
    sizes = (c_uint64 * len(SLOW))()
    lengths = (c_size_t * len(SLOW))(*[1] * len(SLOW))
    first, end = ((c_char_p * len(SLOW))(*(bytes([ord(family) + step]) for family in SLOW))
                  for step in (0, 1))
    database = rocksdb.rocksdb_open_for_read_only(OPTIONS, os.fsencode(store), 0, byref(error))
    if database:
        rocksdb.rocksdb_approximate_sizes(database, len(SLOW), first, lengths, end, lengths, sizes,
                                          byref(error))
        rocksdb.rocksdb_close(database)
    if error:
        rocksdb.rocksdb_free(error)
        return None
    return sum(sizes)
