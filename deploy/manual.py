#!/usr/bin/env python3
"""Copies the manual, and the files that it tells users to take, for deploy/package.

    deploy/manual.py DIRECTORY

Paths stay as in the repository, so that links resolve. A link to source code becomes plain text.
"""

import os
import re
import shutil
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
FILES = ("README.md", "README.zh-CN.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md",
         "client/README.md", "deploy/docker/compose.yaml")
FOLDERS = ("docs", "deploy/examples", "deploy/haproxy", "deploy/helm", "deploy/kubernetes",
           "deploy/monitoring")
LEFTOVERS = shutil.ignore_patterns("target", "data", "__pycache__", ".gitignore", "*.credentials")
LINK = re.compile(r"\[([^\[\]]*)\]\(([^)#:\s]+)(?:#[^)]*)?\)")


def unlink_sources(manual: Path, page: Path) -> None:
    def replace(link: re.Match[str]) -> str:
        path = os.path.relpath(page.parent / link[2], manual)
        if (manual / path).exists() or not (ROOT / path).exists():
            return link[0]
        return link[1] if path in link[1] else f"{link[1]} (`{path}` in the source)"

    page.write_text(LINK.sub(replace, page.read_text("utf-8")), "utf-8")


def copy(manual: Path) -> None:
    for name in FOLDERS:
        shutil.copytree(ROOT / name, manual / name, ignore=LEFTOVERS)
    for name in FILES:
        (manual / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, manual / name)
    for path in manual.rglob("*"):
        path.chmod(0o755 if path.stat().st_mode & 0o100 else 0o644)  # Whatever the clone's umask.
        if path.suffix == ".md":
            unlink_sources(manual, path)


if __name__ == "__main__":
    if len(sys.argv) != 2 or sys.argv[1].startswith("-"):
        sys.exit(__doc__)
    copy(Path(sys.argv[1]))
