"""Restores of one topic that overlap."""

from concurrent.futures import ThreadPoolExecutor

from tests.testkit.archive.backup_case import BackupTest
from tests.testkit.archive.backups import bodies, config, send, wait_archived

PAYMENTS = [b"%d" % number + b"." * 20000 for number in range(200)]


class OverlappingRestores(BackupTest):
    def test_each_message_is_restored_once(self):
        cluster = self.start()
        send(cluster, "T", *PAYMENTS)
        wait_archived(cluster)
        restore = ("restore", "topic", "T", "--as", "Back", "-c", config(cluster))
        with ThreadPoolExecutor(3) as pool:
            list(pool.map(lambda _: cluster.cli(*restore, expect=None), range(3)))
        cluster.cli(*restore, expect=None)  # It finishes a run that another has overtaken.
        self.assertEqual(bodies(cluster, "Back"), PAYMENTS)
