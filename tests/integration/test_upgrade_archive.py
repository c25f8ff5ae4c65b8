"""An archive that release 0.3 wrote, recorded by tests/formats/record_archive.py, is restored."""

import json
import subprocess
import unittest

import backups
from archives import DirectoryArchive
from cluster import Cluster
from operations import call
from remoting import messages
from secured import ROOT

A = "broker-a"
QUERY, VIEW = 12, 33


def described(found):
    return [[m.queue_offset, m.store_ms, m.born_ms, m.body.decode(), m.properties] for m in found]


class ReleasedArchive(unittest.TestCase):
    def test_every_kind_of_object_is_read_as_the_release_read_it(self):
        archive = self.enterContext(DirectoryArchive())
        subprocess.run(["tar", "-xf", ROOT / "tests/golden/released/archive-3.txz", "-C",
                        archive.directory], check=True)
        expected = json.loads((archive.directory / "expected.json").read_text())
        self.assertLessEqual({"catalog", "log", "image", "checkpoint", "history"},
                             {part for key in archive.keys() for part in key.split("/")})
        for key in expected["decrypted"]:
            backups.archive_tool(archive, "put", key, data=(archive.root / key).read_bytes())

        cluster = Cluster(nodes=1, groups=1, settings=archive.settings)
        verified = backups.by_group(
            backups.tool_json(cluster, "backup", "verify", "-c", backups.config(cluster)))
        for row in expected["verified"]:
            self.assertEqual({name: verified[row["group"]][name] for name in row}, row)

        # It has no statement, so a later time is taken as that release took it, with a warning.
        self.assertIn("cannot tell whether the group was idle", backups.tool(
            cluster, "restore", "cluster", "-c", backups.config(cluster), "--to", "1s ago").stderr)
        backups.restore_nodes(cluster)
        self.enterContext(cluster).wait_ready()
        self.assertEqual(described(backups.read(cluster, "Audit")), expected["messages"])
        with cluster.connect(A) as connection:
            for number, position in enumerate(expected["positions"]):
                for frame in (call(connection, VIEW, offset=position),
                              call(connection, QUERY, topic="Audit", key=f"k{number}")):
                    self.assertEqual(described(messages(frame.body)),
                                     [expected["messages"][number]])
