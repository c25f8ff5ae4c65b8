"""Sizes in bytes."""

MIB = 1024 * 1024
GIB = 1024 * MIB
SEGMENT = 64 * MIB  # Of the Raft log. Retention deletes whole segments.
