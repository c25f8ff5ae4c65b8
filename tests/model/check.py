#!/usr/bin/env python3
"""Checks every state of a Promela model with spin, and that it notices each of its planted faults.

    tests/model/check.py MODEL.pml

Exit status: 0 it holds, 1 it does not, 77 spin is missing.
"""

import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

LIFE = Path(__file__).resolve().parents[2] / "broker/machine/transactions/transaction_life.h"


def moves_header():
    """The product's phases and moves of a transaction, as macros that Promela accepts."""
    text = LIFE.read_text()
    phases = re.findall(r"(PHASE_\w+) = 1 << (\d+)", text)
    moves = re.findall(r"^ +X\(\w+, ([\w| ]+), (PHASE_\w+)\)", text, re.M)
    allowed = " || ".join(f"((from) & ({sources})) && (to) == {to}" for sources, to in moves)
    return "\n".join([*(f"#define {name} {1 << int(bit)}" for name, bit in phases),
                      *re.findall(r"^#define PHASES_.*", text, re.M),
                      f"#define MAY_MOVE(from, to) ({allowed})", ""])


def verify(model, fault):
    """What the verifier prints."""
    with tempfile.TemporaryDirectory() as folder:
        shutil.copy(model, folder)
        Path(folder, "moves.h").write_text(moves_header())
        for command in (["spin", f"-DFAULT={fault}", "-a", model.name],
                        ["cc", "-w", "-DSAFETY", "-DNOREDUCE", "-o", "pan", "pan.c"]):
            subprocess.run(command, cwd=folder, check=True)
        return subprocess.run(["./pan", "-m100000", "-w22", "-n"], cwd=folder, check=False,
                              capture_output=True, text=True).stdout


def main():
    if shutil.which("spin") is None:
        print("spin is missing: run deploy/install-packages test")
        return 77
    model = Path(sys.argv[1]).resolve()
    faults = re.findall(r"^#define (\w+) \d+", model.read_text().split("#ifndef FAULT")[0], re.M)
    report = verify(model, 0)
    if "errors: 0" not in report or re.search("too small|not completed", report):
        print(report)
        return 1
    print("holds in", re.search(r"(\d+) states, stored", report)[1], "states")
    missed = [fault for fault in faults if "assertion violated" not in verify(model, fault)]
    print(f"{len(faults) - len(missed)} of {len(faults)} planted faults found", *missed)
    return 0 if faults and not missed else 1


if __name__ == "__main__":
    sys.exit(main())
