"""The checks of the manual fail on bad files and pass on good ones."""

import tempfile
import unittest
from pathlib import Path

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


if __name__ == "__main__":
    unittest.main()
