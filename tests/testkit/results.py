"""How pytest names a test and its outcome to tests/run."""

import enum

MARK = "\x1e"  # Begins a line of JSON, among whatever else pytest prints.


class Outcome(enum.StrEnum):
    PASSED = "passed"
    FAILED = "failed"
    SKIPPED = "skipped"  # This host lacks a tool, a download or a privilege.
    LEFT = "left"  # To the long tier.


def name_of(node_id):
    """FOLDER/MODULE.CLASS.TEST, from pytest's FOLDER/MODULE.py::CLASS::TEST."""
    return node_id.replace(".py::", ".").replace("::", ".")
