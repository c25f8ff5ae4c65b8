"""Archives that earlier releases wrote, recorded by tests/formats/record_archive.py, restore."""

import json
import subprocess
import unittest

from tests.integration.remoting import messages
from tests.testkit.archive import backups
from tests.testkit.archive.archives import DirectoryArchive
from tests.testkit.archive.recorded import A, described, unfinished
from tests.testkit.clients.operations import call
from tests.testkit.cluster import Cluster
from tests.testkit.codes import Request
from tests.testkit.paths import ROOT

KINDS = {"catalog", "log", "image", "checkpoint", "history"}
UNSTATED = "cannot tell whether the group was idle"


def plan(cluster, time, expect=0):
    """The warnings and errors of planning a restore to that time."""
    return backups.tool(cluster, "restore", "cluster", "-c", backups.config(cluster), "--to", time,
                        expect=expect).stderr


class ReleasedArchive(unittest.TestCase):
    def verify(self, level, kinds):
        """Returns a stopped cluster on the archive, and what the release recorded."""
        archive = self.enterContext(DirectoryArchive())
        subprocess.run(["tar", "-xf", ROOT / f"tests/golden/released/archive-{level}.txz", "-C",
                        archive.directory], check=True)
        expected = json.loads((archive.directory / "expected.json").read_text())
        self.assertLessEqual(kinds, {part for key in archive.keys() for part in key.split("/")})
        for key in expected["decrypted"]:
            backups.archive_tool(archive, "put", key, data=(archive.root / key).read_bytes())

        cluster = Cluster(nodes=1, groups=1, settings=archive.settings)
        verified = backups.by_group(
            backups.tool_json(cluster, "backup", "verify", "-c", backups.config(cluster)))
        for row in expected["verified"]:
            self.assertEqual({name: verified[row["group"]][name] for name in row}, row)
        return cluster, expected

    def restore(self, cluster, expected):
        backups.restore_nodes(cluster)
        self.enterContext(cluster).wait_ready()
        self.assertEqual(described(backups.read(cluster, "Audit")), expected["messages"])
        with cluster.connect(A) as connection:
            for number, position in enumerate(expected["positions"]):
                for frame in (call(connection, Request.VIEW_MESSAGE_BY_ID, offset=position),
                              call(connection, Request.QUERY_MESSAGE, topic="Audit",
                                   key=f"k{number}")):
                    self.assertEqual(described(messages(frame.body)),
                                     [expected["messages"][number]])

    def test_every_kind_of_object_of_release_0_3(self):
        cluster, expected = self.verify(3, KINDS)
        # It has no statement, so a later time is taken as that release took it, with a warning.
        self.assertIn(UNSTATED, plan(cluster, "1s ago"))
        self.restore(cluster, expected)

    def restore_with_statement(self, level):
        cluster, expected = self.verify(level, KINDS | {"statement"})
        self.assertNotIn(UNSTATED, plan(cluster, expected["stated_ms"]))
        self.assertIn("complete only through", plan(cluster, "1s ago", expect=1))
        self.restore(cluster, expected)
        return cluster, expected

    def test_every_kind_of_object_of_release_0_4(self):
        self.restore_with_statement(4)

    def test_every_kind_of_object_of_release_0_5(self):
        self.restore_with_statement(5)

    def test_every_kind_of_object_of_release_0_6(self):
        self.restore_with_statement(6)

    def restore_with_unfinished_work(self, level):
        cluster, expected = self.restore_with_statement(level)
        found, recorded = unfinished(cluster), expected["unfinished"]
        self.assertEqual((found["spared"], found["lag"]), (recorded["spared"], recorded["lag"]))
        for loss, row in zip(found["losses"], recorded["losses"], strict=True):
            self.assertEqual({name: loss[name] for name in row}, row)

    def test_every_kind_of_object_of_release_0_7(self):
        self.restore_with_unfinished_work(7)

    def test_every_kind_of_object_of_release_0_8(self):
        self.restore_with_unfinished_work(8)
