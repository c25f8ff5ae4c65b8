"""A healthy cluster has no finding, under load and through a rolling restart."""

import threading
import unittest

from tests.testkit.cli.findings import is_about_this_machine, of_doctor, of_status, wait_findings
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.written import Load, WrittenCluster


class NoFalseFinding(unittest.TestCase):
    def test_under_load_and_through_a_rolling_restart(self):
        with WrittenCluster() as site:
            site.wait_well()
            site.cli("topic", "create", "Orders", "-q", "1")
            site.add_user("app", "Pub,Sub", "Topic:Orders", "Group:G")
            load = Load(site, "app", "Orders", "G")
            load.killing = True
            load.start()
            self.addCleanup(load.stop)
            wait_findings(lambda: of_doctor(site.cli))
            seen, done = [], threading.Event()

            def watch():
                while not done.is_set():
                    seen.extend(of_doctor(site.cli) + of_status(site.cli))

            wait_for("traffic",
                     lambda: seen.extend(of_doctor(site.cli)) or len(load.received) > 100)
            self.assertEqual([row for row in seen if not is_about_this_machine(row)], [])
            watcher = threading.Thread(target=watch)
            watcher.start()
            try:
                for node in site.founders:
                    site.stop(node)
                    site.start(node)
                    site.wait_well()
            finally:
                done.set()
                watcher.join()
            # A node that restarts is down for a moment, and opens its replicas one by one.
            true = {"node-down", "replica-closed", "record-voter-lost", "record-drift", "no-leader"}
            self.assertEqual([row for row in seen
                              if row["code"] not in true and not is_about_this_machine(row)], [])
            wait_findings(lambda: of_doctor(site.cli))
            load.stop()
