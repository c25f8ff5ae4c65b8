"""Which tests of the long tier have passed, and at which commit, so that a run can resume."""

import subprocess

from tests.testkit.paths import ROOT


def current_commit():
    try:
        return subprocess.run(["git", "describe", "--always", "--dirty"], cwd=ROOT, check=True,
                              capture_output=True, text=True).stdout.strip()
    except (OSError, subprocess.CalledProcessError):
        return "an unknown commit"


class Record:
    """One file for each test in `folder`. Deleting a file makes a resumed run repeat that test."""

    def __init__(self, folder, resume):
        self.folder = folder
        self.resume = resume
        self.commit = current_commit()

    def file(self, name):
        return self.folder / f"{name}.passed"

    def passed(self, name):
        """The commit of an earlier pass that this run may use, or None."""
        file = self.file(name)
        return file.read_text().strip() if self.resume and file.exists() else None

    def forget(self, name):
        self.file(name).unlink(missing_ok=True)

    def keep(self, name):
        self.file(name).parent.mkdir(parents=True, exist_ok=True)
        self.file(name).write_text(f"{self.commit}\n")
