"""Makes the table of feature levels in docs/reference/older-levels.md from CAPABILITY_TABLE."""

import re
from pathlib import Path

HEADER = Path(__file__).resolve().parent.parent / "common/base/cluster/capability.h"
NOTICE = ("<!-- deploy/reference.py generates this table. "
          "Edit common/base/cluster/capability.h instead. -->")


def capabilities(header: str) -> list[tuple[int, str]]:
    """The level and description of each row, by level."""
    rows = re.findall(r'^ +X\(\w+, (\d+),[\s\\]+"([^"\\]+)"\)', header, re.MULTILINE)
    if not rows or len(rows) != len(re.findall(r"^ +X\(", header, re.MULTILINE)):
        raise SystemExit(f'{HEADER}: each row must have the form X(NAME, level, "description")')
    return sorted(((int(level), text) for level, text in rows), key=lambda row: row[0])


def levels_page(page: str, header: str) -> str:
    """The page with a new table after its notice. Release 0.N introduced level N."""
    table = "| Level | Release | Adds |\n| --- | --- | --- |\n"
    for level, text in capabilities(header):
        cell = text.replace("|", "\\|")
        table += f"| {level} | 0.{level} | {cell} |\n"
    old = re.search(re.escape(NOTICE) + r"\n\n((?:\|.*\n)*)", page)
    if old is None:
        raise SystemExit(f"older-levels.md lacks the line {NOTICE}")
    return page[:old.start(1)] + table + page[old.end(1):]
