#!/usr/bin/env python3
"""Prints the path of clang-format or clang-tidy in the release that the tree is checked with.

    tests/tidy/clang_tools.py clang-format|clang-tidy

Each release formats and warns differently. Debian 12 has this one; elsewhere it is installed from
PyPI into build/ on first use.
"""

import functools
import shutil
import subprocess
import sys
from pathlib import Path

VERSION = "14.0.6"
BUILD = Path(__file__).resolve().parents[2] / "build"


@functools.cache
def clang_tool(name):
    """None if it could not be installed."""
    found = shutil.which(f"{name}-{VERSION.split('.')[0]}")
    if found:
        return found
    venv = BUILD / f"{name}-{VERSION}"
    if not (venv / "bin" / name).exists():
        for command in ([sys.executable, "-m", "venv", venv],
                        [venv / "bin/pip", "install", "--quiet", "--only-binary=:all:",
                         f"{name}=={VERSION}"]):
            if subprocess.run(command, stdout=sys.stderr, check=False).returncode != 0:
                return None
    # The program itself: bin/ has a Python script that starts it.
    return str(next(venv.glob(f"lib/*/site-packages/*/data/bin/{name}")))


if __name__ == "__main__":
    if sys.argv[1:] not in (["clang-format"], ["clang-tidy"]):
        sys.exit(__doc__)
    print(clang_tool(sys.argv[1]) or sys.exit(f"{sys.argv[1]} {VERSION} could not be installed"))
