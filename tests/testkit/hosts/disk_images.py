"""Copies of a node's data, as a snapshot of its disk would hold them."""

import subprocess


def copy_data(source, target):
    """Returns `target`. The copy is sparse: writing out the preallocated segments would stall the
    syncs of every running test for longer than an election timeout."""
    subprocess.run(["cp", "-aT", "--sparse=always", source, target], check=True)
    return target
