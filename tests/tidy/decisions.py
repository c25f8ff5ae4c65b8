#!/usr/bin/env python3
"""Checks that the decision records have the layout that their index gives, and a row in it."""

import re
import sys

sys.dont_write_bytecode = True
import links
import worktree

HEAD = re.compile(r"# (?P<number>\d{4}): (?P<title>.+)\n\n"
                  r"Status: (?P<status>accepted|superseded by \[\d{4}\]\(\S+\.md\))\n\n(?=## )")
LAYOUTS = (["Context", "Decision", "Alternatives", "Consequences"],
           ["Context", "Decision", "Consequences"])


def faults(record, index):
    """Yields the faults of one record. `index` is the text of the index."""
    text = links.prose(record)
    head = HEAD.match(text)
    if not head or not record.name.startswith(f"{head['number']}-"):
        yield "must begin with its number, title and status"
        return
    if re.findall(r"^## (.*)", text, re.M) not in LAYOUTS:
        yield "the sections must be Context, Decision, optionally Alternatives, and Consequences"
    if re.search(r"^#", text.partition("\n## Consequences\n")[2], re.M):
        yield "has a heading after Consequences; rewrite the record instead of appending to it"
    row = f"| [{head['number']}]({record.name}) | {head['title']} | {head['status']} |"
    if re.findall(rf"^\| \[{head['number']}\].*", index, re.M) != [row]:
        yield f"the index must have this row, and no other of that number: {row}"


def main():
    folder = worktree.ROOT / "docs/internals/decisions"
    index = links.prose(folder / "README.md")
    records = sorted(set(folder.glob("*.md")) - {folder / "README.md"})
    found = [f"{record}: {fault}" for record in records for fault in faults(record, index)]
    print(*found, f"{len(records)} records, {len(found)} faults", sep="\n")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
