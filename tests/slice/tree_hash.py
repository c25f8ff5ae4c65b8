"""The hash of the source tree, from which fresh seeds and the slice are drawn.

It covers the names and contents of the files that git tracks, as they are in the work tree, so it
does not depend on commits. Without git it covers all files that are not generated.
RAFTMQ_TREE_HASH, which may be any text, replaces it.
"""

import hashlib
import os
import subprocess

from tests.testkit.paths import ROOT
from tests.tidy import worktree


def names():
    if (ROOT / ".git").exists():
        try:
            return subprocess.run(["git", "ls-files", "-z"], cwd=ROOT, check=True, text=True,
                                  capture_output=True).stdout.split("\0")
        except (OSError, subprocess.CalledProcessError):
            pass  # There is no git, or it rejects the owner of the repository.
    return [str(path.relative_to(ROOT)) for path in worktree.files() if path.name != ".git"]


def tree_hash():
    if given := os.environ.get("RAFTMQ_TREE_HASH"):
        return given
    total = hashlib.sha256()
    for name in sorted(set(names())):
        if (ROOT / name).is_file():
            content = hashlib.sha256((ROOT / name).read_bytes()).digest()
            total.update(name.encode() + b"\0" + content)
    return total.hexdigest()[:16]


def number(tree, purpose):
    """64 bits that differ by tree and by purpose."""
    return int.from_bytes(hashlib.sha256(f"{tree} {purpose}".encode()).digest()[:8], "big")


def first_seed(purpose):
    """The start of a range of seeds. It is round, so that failing seeds are easy to read."""
    return number(tree_hash(), purpose) % 10**10 * 10**5


def pick(candidates, count):
    """The tree's choice among names. It does not depend on their order."""
    tree = tree_hash()
    return sorted(candidates, key=lambda name: number(tree, name))[:count]


if __name__ == "__main__":
    print(tree_hash())
