"""The programs of earlier releases, built from this repository's history."""

import fcntl
import os
import shutil
import subprocess
import unittest
from pathlib import Path

from tests.testkit import tier
from tests.testkit.paths import ROOT

# By highest feature level.
COMMITS = {1: "8336e08", 2: "e31ba23", 3: "f6ce636", 4: "aab3366f", 5: "2936b4d9", 6: "5a9900d8",
           7: "00f838f9", 8: "b36e1631"}


def adapt_to_rocksdb(source):
    """Releases 0.2 and 0.3 pass a parameter that RocksDB 9 has dropped."""
    declared = Path("/usr/include/rocksdb/c.h").read_text().split("enable_file_deletions(")[1]
    if "force" not in declared.split(")")[0]:
        path = Path(source, "common/store/kv_rocksdb.c")
        path.write_text(path.read_text().replace("deletions(rocks->db, 0,", "deletions(rocks->db,"))


def unavailable(reason):
    return AssertionError(reason) if os.environ.get("CI") == "true" else unittest.SkipTest(reason)


def zeroed_unions():
    """Releases rely on what cmake/raftmq.cmake asks of newer compilers."""
    flag = "-fzero-init-padding-bits=unions"
    known = subprocess.run([os.environ.get("CC", "cc"), flag, "-E", "-xc", os.devnull],
                           capture_output=True, check=False).returncode == 0
    return [f"-DCMAKE_C_FLAGS={flag}"] if known else []


def program(name, level=1):
    """The path of a released program. RAFTMQ_RELEASED names another folder to build them in."""
    if level < max(COMMITS):
        tier.leave_to_long()
    commit = COMMITS[level]
    source = os.path.join(os.environ.get("RAFTMQ_RELEASED", f"{ROOT}/build/released"), commit)
    build = os.path.join(source, "build")
    os.makedirs(source, exist_ok=True)
    with open(os.path.join(source, "lock"), "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(os.path.join(build, "build.ninja")):
            if not shutil.which("git"):
                raise unavailable(f"git is not installed, and release {commit} comes from history")
            archive = subprocess.run(["git", "-C", ROOT, "archive", commit], capture_output=True,
                                     check=False)
            if archive.returncode != 0:
                raise unavailable(f"this checkout lacks commit {commit}; fetch its whole history")
            subprocess.run(["tar", "-xC", source], input=archive.stdout, check=True)
            adapt_to_rocksdb(source)
            # deploy/fetch-libraft puts C-Raft there, and no release looks in another tree.
            libraries = filter(None, [os.environ.get("PKG_CONFIG_PATH"),
                                      f"{ROOT}/build/libraft/pkgconfig"])
            subprocess.run(["cmake", "-GNinja", "-S", source, "-B", build, *zeroed_unions()],
                           env=os.environ | {"PKG_CONFIG_PATH": ":".join(libraries)},
                           stdout=subprocess.DEVNULL, check=True)
        subprocess.run(["ninja", "-C", build, name], stdout=subprocess.DEVNULL, check=True)
    return os.path.join(build, "bin", name)
