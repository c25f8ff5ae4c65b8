"""The checks of the manual fail on bad files and pass on good ones."""

import tempfile
import unittest
from pathlib import Path

import decisions
import links
import worktree


class LinksInPrograms(unittest.TestCase):
    def missing(self, text):
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / "docs").mkdir()
        (root / "docs/here.md").write_text('# Here\n## It says "no"\n')
        (root / "source").write_text(text)
        return links.missing_pages(root, [root / "source"])

    def test_the_page_and_its_heading_must_exist(self):
        self.assertEqual(self.missing("See docs/here.md, or docs/here.md#it-says-no."), [])
        for link in ("docs/gone.md", "docs/here.md#it-says", "docs/here.zh-CN.md"):
            self.assertEqual(self.missing(f'puts("see {link}.");'), [link])

    def test_a_string_may_be_split_anywhere(self):
        good, bad = "docs/here.md#it-says-no", "docs/here.md#it-says-so"
        for seam in ('"\n    "', '"   \\\n    "', '" +\n    "', "'\n    f'", "`\n  + `", "\\\n"):
            for at in range(1, len(good)):
                with self.subTest(seam=seam, at=at):
                    self.assertEqual(self.missing(good[:at] + seam + good[at:]), [])
                    self.assertEqual(self.missing(bad[:at] + seam + bad[at:]), [bad])

    def test_separate_arguments_are_not_joined(self):
        self.assertEqual(self.missing('say("docs/here.md#it-says-no",\n    "more");'), [])

    def test_scripts_units_the_chart_and_the_console_are_read(self):
        for name in ("deploy/package", "deploy/systemd/raftmq-broker.service",
                     "deploy/helm/raftmq/values.yaml", "broker/http/console/index.html",
                     "cmake/libraft.cmake"):
            self.assertTrue(links.is_source(worktree.ROOT / name), name)


class DecisionRecords(unittest.TestCase):
    RECORD = ("# 0001: Title\n\nStatus: accepted\n\n## Context\n\nA.\n\n## Decision\n\n### Part\n\n"
              "B.\n\n## Alternatives\n\nC.\n\n## Consequences\n\nD.\n")
    ROW = "| [0001](0001-a.md) | Title | accepted |\n"

    def faults(self, text, index=ROW):
        record = Path(self.enterContext(tempfile.TemporaryDirectory()), "0001-a.md")
        record.write_text(text)
        return "\n".join(decisions.faults(record, index))

    def test_alternatives_are_optional_and_a_record_may_be_superseded(self):
        self.assertEqual(self.faults(self.RECORD), "")
        self.assertEqual(self.faults(self.RECORD.replace("## Alternatives\n\n", "")), "")
        change = "accepted", "superseded by [0002](0002-b.md)"
        self.assertEqual(self.faults(self.RECORD.replace(*change), self.ROW.replace(*change)), "")

    def test_another_layout_is_rejected(self):
        for old, new, fault in (("Status: accepted\n\n", "", "must begin"),
                                ("accepted", "superseded", "must begin"),
                                ("0001", "0002", "must begin"),
                                ("## Decision", "**Decision.**", "the sections"),
                                ("D.\n", "D.\n\n### Update\n", "appending")):
            self.assertIn(fault, self.faults(self.RECORD.replace(old, new)))

    def test_the_index_must_agree(self):
        for index in ("", self.ROW * 2, self.ROW.replace("Title", "Other"),
                      self.ROW.replace("accepted", "superseded")):
            self.assertIn("the index", self.faults(self.RECORD, index))


if __name__ == "__main__":
    unittest.main()
