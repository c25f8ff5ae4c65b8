#!/usr/bin/env python3
"""Records the logs of a release's own unit tests, with what that release made of them.

    tests/formats/record_logs.py SOURCE BUILD tests/golden/released/logs-LEVEL.zst

SOURCE is a checkout of the release, and BUILD its finished build with tests. Needs zstd.
"""

import shlex
import struct
import subprocess
import sys
import zlib
from collections.abc import Iterator
from pathlib import Path

HERE = Path(__file__).resolve().parent
TESTS = ("machine_*", "core_txn_*", "core_history_*", "core_metadata_*", "core_quota_counts",
         "core_cluster_record_sync", "core_config_live_settings", "core_consume_pop",
         "core_consume_recreated_topic", "core_manage_withdrawals", "grpc_lite", "grpc_priority",
         "grpc_receive", "core_consume_pop_ack", "mirror_*", "core_consume_cold_rows",
         "core_produce_recall", "core_produce_idempotent", "core_produce_send_repeat",
         "core_replication_repeats", "core_access_user_merge", "grpc_send",
         "core_consume_progress", "core_consume_lock_leases", "core_consume_own_positions",
         "core_produce_recall_copies", "core_consume_commit_stories", "core_consume_reset_offset",
         "core_consume_lower_commit", "core_consume_queue_start", "core_replication_late_requests")
LEFT_OUT = ("_model", "_replay", "_released_logs", "_invariants", "_load_errors")
SMALL = 40_000  # Bytes of a transcript that is kept even if it shows no new kind of record.
# By key family: how many bytes of a key, if more than one, tell the kind of its row.
KIND_SIZES = {**dict.fromkeys(b"EFGIJOPQSZ", 2), ord("^"): 3}
# See "Offset resets" in docs/internals/storage.md.
RESET = struct.Struct("<QQqqq")
OFFSETS_END = struct.pack("<q", -2)
LMQ_ROW_SIZES_WITH_RESET = 76, 77


def record(kind: bytes, body: bytes) -> bytes:
    return struct.pack("<cI", kind, len(body)) + body


def kind_of_reset(family: bytes, value: bytes) -> Iterator[bytes]:
    """If a row of offsets ends with a reset: was it followed, forward, and a correction?"""
    if ((family == b"o" and OFFSETS_END in value[:-RESET.size])
            or (family == b"N" and len(value) in LMQ_ROW_SIZES_WITH_RESET)):
        _, followed, before, after, farthest = RESET.unpack(value[-RESET.size:])
        yield b"V" + family + bytes([followed != 0, after > before, farthest != before])


def kinds_in(transcript: bytes) -> Iterator[bytes]:
    """The kinds of results and rows; see transcript.h."""
    at, family = 0, b""
    while at < len(transcript):
        kind, size = struct.unpack_from("<cI", transcript, at)
        body = transcript[at + 5:at + 5 + size]
        at += 5 + size
        if kind == b"O":
            yield kind + body
        elif kind == b"K":
            family = body[:1]
            yield kind + body[:KIND_SIZES.get(body[0], 1)]
        elif kind == b"V":
            yield from kind_of_reset(family, body)


def capture(source: Path, build: Path, test: str) -> Path:
    """Relinks and runs a test, unless that was done; returns the folder with its transcripts."""
    folder = build / "transcripts" / test
    if not (folder / "done").exists():
        folder.mkdir(parents=True, exist_ok=True)
        link = subprocess.check_output(["ninja", "-t", "commands", "-s", f"tests/{test}"],
                                       cwd=build, text=True)
        compiler, *words = shlex.split(link.split("&&")[1])
        words[words.index("-o") + 1] = str(folder / "test")
        subprocess.run([compiler, f"-I{source}", f"-I{HERE.parents[1]}", HERE / "capture.c",
                        HERE / "transcript.c", "-Wl,--wrap=machine_apply,--wrap=kv_close", *words],
                       cwd=build, check=True)
        subprocess.run([folder / "test"], cwd=folder, check=True)
        (folder / "done").touch()
    return folder


def main(source: Path, build: Path, golden: Path) -> None:
    tests = [path.name for pattern in TESTS for path in build.glob(f"tests/test_broker_{pattern}")
             if not path.name.endswith(LEFT_OUT)]
    logs = {path.read_bytes(): f"{test} {path.stem}" for test in sorted(tests)
            for path in sorted(capture(source, build, test).glob("*.log"))}
    seen: set[bytes] = set()
    kept = {}
    for transcript in sorted(logs, key=lambda each: len(zlib.compress(each, 1))):
        kinds = set(kinds_in(transcript))
        if len(transcript) <= SMALL or not kinds <= seen:
            seen |= kinds
            kept[logs[transcript]] = transcript
    whole = b"".join(record(b"N", name.encode()) + record(b"T", kept[name])
                     for name in sorted(kept))
    subprocess.run(["zstd", "-15", "--long=25", f"--stream-size={len(whole)}", "-fo", golden],
                   input=whole, check=True)
    print(f"kept {len(kept)} of {len(logs)} logs")


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    main(*(Path(word).resolve() for word in sys.argv[1:]))
