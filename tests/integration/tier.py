"""The two test tiers. `tests/run --long` sets RAFTMQ_LONG=1."""

import os
import unittest

LONG = os.environ.get("RAFTMQ_LONG") == "1"
LEFT = "left to the long tier"  # tests/run counts skips by this reason.


def long_only(test):
    """Decorates a test method or class, which the default tier reports as skipped."""
    test.is_long_only = True  # For tests/slice/long_tests.py.
    return unittest.skipUnless(LONG, LEFT)(test)


def by_tier(default, long):
    """Picks a size or a number of repetitions."""
    return long if LONG else default
