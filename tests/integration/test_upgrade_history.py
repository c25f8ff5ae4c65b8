"""The log of either earlier release becomes history: by topic, and in an archive."""

import unittest

import released
from archives import DirectoryArchive
from cluster import FEATURE_LEVEL, Cluster, wait_for
from secured import SecuredCluster
from test_history import FAILED, SEGMENT, History
from test_upgrade import levels
from tier import long_only


class Upgraded(History):
    """Mixed into a test case of one release, named by its feature level."""

    def upgrade(self, **settings):
        """Two segments are written by the release."""
        cluster = self.cluster = self.cluster_type(nodes=1, groups=1,
                                                   settings={"checkpointIntervalMs": 200})
        cluster.level, self.positions = self.level, []
        new = cluster.broker_program
        cluster.broker_program = released.program("raftmq-broker", self.level)
        self.enterContext(cluster).wait_ready()
        self.fill(2)
        # The second release rejects a time.
        cluster.cli("topic", "create", "Ignored", "-A",
                    f"+reserve.time={1 if self.level == 1 else -1}")
        cluster.cli("topic", "purge", "Bulk", "--all", expect=FAILED)
        cluster.broker_program = new
        cluster.settings.update(settings)
        self.assertEqual(cluster.stop(1), 0)
        cluster.start(1)
        wait_for("the new feature level", lambda: levels(cluster) == {FEATURE_LEVEL})
        self.assertEqual(self.usage("Ignored")["retention"], self.usage("Bulk")["retention"])
        cluster.cli("topic", "create", "Ignored", "--retention", "1h")
        self.assertEqual(self.usage("Ignored")["retention"], "1h")

    @long_only
    def test_an_unlimited_topic_outlasts_the_old_log(self):
        self.upgrade()
        self.cluster.cli("topic", "create", "Audit", "--retention", "unlimited")
        self.cluster.cli("topic", "create", "Bulk")
        self.cluster.cli("config", "set", f"logSizeMax={2 * SEGMENT}")
        self.fill(2)
        self.wait_trimmed(2)
        self.check_audit(1)

    @long_only
    def test_the_old_log_moves_to_an_archive(self):
        archive = self.enterContext(DirectoryArchive())
        self.upgrade(**archive.settings, logSizeMax=2 * SEGMENT, archiveIntervalMs=500)
        self.fill(2)
        self.wait_trimmed(2)
        self.check_audit(1)
        self.assertEqual(self.usage("Bulk")["messages"], 4 * 64)


class FromFirstRelease(Upgraded, unittest.TestCase):
    level, cluster_type = 1, Cluster


class FromSecondRelease(Upgraded, unittest.TestCase):
    level, cluster_type = 2, SecuredCluster


if __name__ == "__main__":
    unittest.main()
