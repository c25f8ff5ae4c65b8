"""A test case with a cluster that writes an archive."""

import unittest

from tests.testkit.archive.archives import DirectoryArchive
from tests.testkit.archive.backups import (
    QUICK,
    bodies,
    config,
    destroy,
    restore_nodes,
    send,
    start_nodes,
    tool,
    wait_archived,
)
from tests.testkit.clients.operations import wait_for_level
from tests.testkit.cluster import Cluster


class BackupTest(unittest.TestCase):
    def start(self, nodes=1, groups=1, spare_groups=0, http=False, **settings):
        self.archive = self.enterContext(DirectoryArchive())
        self.cluster = cluster = self.enterContext(Cluster(
            nodes, groups, spare_groups=spare_groups, http=http,
            settings={**QUICK, **self.archive.settings, **settings}))
        cluster.wait_ready()
        wait_for_level(cluster)
        cluster.create_topic("T", 1)
        return cluster

    def objects(self, folder, group="broker-a"):
        return [key for key in self.archive.keys() if f"/{group}/{folder}/" in key]

    def send_archived(self, *texts):
        for text in texts:
            send(self.cluster, "T", text)
            wait_archived(self.cluster)

    def rejected(self, *words, expect=1, **changes):
        """What a command that must fail says."""
        return tool(self.cluster, *words, "-c", config(self.cluster, **changes),
                    expect=expect).stderr

    def restored_bodies(self, *options):
        destroy(self.cluster)
        restore_nodes(self.cluster, *options)
        start_nodes(self.cluster)
        return bodies(self.cluster, "T")
