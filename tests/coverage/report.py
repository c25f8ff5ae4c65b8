"""Prints gcovr's counts for tests/coverage/run: report.py BUILD [PATH...]."""

import json
import sys
from collections import defaultdict
from pathlib import Path

SCOPE = """\
Counted: the C unit tests and fixed seeds of both simulators.
Not counted: tests of real processes (integration, interop, faults, soak), fuzzing, and a unit
test's child process that ends with FATAL. Branches leave out ASSERT."""


def read_counts(path):
    """Maps each source to gcovr's records of its executable lines, by line number."""
    return {Path(file["file"]): {line["line_number"]: line for line in file["lines"]
                                 if not line.get("gcovr/excluded")}
            for file in json.loads(path.read_text())["files"]}


def share(records):
    reached = sum(record["count"] > 0 for record in records)
    return f"{reached / len(records):7.1%} of {len(records):<7}" if records else f"{'-':>7}{'':11}"


def print_row(name, lines):
    branches = [branch for line in lines for branch in line["branches"]
                if not branch.get("gcovr/excluded")]
    print(f"{name:36}{share(lines)}{share(branches)}".rstrip())


def print_folders(counts):
    """Each folder includes its subfolders."""
    folders = defaultdict(list)
    for source, lines in counts.items():
        for depth in range(1, min(len(source.parts), 4)):
            folders[source.parts[:depth]] += lines.values()
    print(f"{'folder':38}{'lines':18}branches")
    for parts, lines in sorted(folders.items()):
        print_row("/".join(parts), lines)
    print_row("total", [line for lines in counts.values() for line in lines.values()])


def write_listing(source, lines, listing):
    """As in gcov's listings, ##### marks a line that never ran."""
    listing.parent.mkdir(parents=True, exist_ok=True)
    with listing.open("w", encoding="utf-8") as out:
        for number, text in enumerate(source.read_text(encoding="utf-8").splitlines(), 1):
            count = (lines[number]["count"] or "#####") if number in lines else ""
            out.write(f"{count:>12} {number:4}: {text}\n")


def main():
    build, *paths = map(Path, sys.argv[1:])
    if not (build / "coverage.json").exists():
        sys.exit("No run has finished yet. Run tests/coverage/run without --last.")
    counts = read_counts(build / "coverage.json")
    print_folders(counts)
    print(f"\n{SCOPE}\nCounts by line: {build}/lines")
    for source, lines in sorted(counts.items()):
        listing = build / "lines" / f"{source}.txt"
        if not listing.exists():  # With --last, the source may have changed since it was measured.
            write_listing(source, lines, listing)
        if any(source.resolve().is_relative_to(path.resolve()) for path in paths):
            for row in listing.read_text(encoding="utf-8").splitlines():
                count, rest = row.partition("#####")[::2]
                if not count.strip():
                    print(f"{source}:{rest.lstrip()}")


if __name__ == "__main__":
    main()
