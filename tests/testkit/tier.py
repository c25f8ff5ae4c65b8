"""How a test leaves part of its work to the long tier. tests/run sets the variables."""

import os
import unittest

LONG = os.environ.get("RAFTMQ_LONG") == "1"
LEFT = "left to the long tier"  # tests/run counts skips by this reason.


def leave_to_long():
    """Called by whatever installs an S3 server or builds an old release. The quick and CI tiers
    skip the test that needs it; a test or part that is run by name goes on."""
    if os.environ.get("RAFTMQ_TIER") in ("quick", "ci"):
        raise unittest.SkipTest(LEFT)


def by_tier(default, long):
    """Picks a size or a number of repetitions."""
    return long if LONG else default
