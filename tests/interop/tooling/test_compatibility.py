"""The comparison with docs/reference/compatibility.md hides no failure and no missing test."""

import unittest

import pytest

from tests.interop import compatibility

pytestmark = pytest.mark.ci

LONG = ("Java 5.5.0", "send")


def page(word=None, left=()):
    noted = [{"client": LONG[0], "feature": LONG[1], "word": each} for each in word or ()]
    return compatibility.page(noted, set(left))


class Comparison(unittest.TestCase):
    def differs(self, found):
        return bool(compatibility.changes(page(["yes"]), found))

    def test_a_cell_of_the_long_tier_is_taken_from_the_page(self):
        self.assertFalse(self.differs(page(left=[LONG])))

    def test_a_cell_that_no_test_fills_any_more_differs(self):
        self.assertTrue(self.differs(page()))

    def test_a_failure_stays_a_failure(self):
        self.assertTrue(self.differs(page(["fails"], [LONG])))
        self.assertTrue(self.differs(page(["fails", "yes"])))

    def test_an_mqadmin_subcommand_without_a_result_fails(self):
        self.assertIn("| topicList | fails | left to the long tier |",
                      page(left=[("mqadmin", "4.9.8")]))
