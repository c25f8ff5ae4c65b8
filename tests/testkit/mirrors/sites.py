"""Two secured clusters, of which the second mirrors the first."""

import json
import shutil
import signal
import unittest
from pathlib import Path

from tests.integration.remoting import read_queue
from tests.testkit.cli.manual import Manual
from tests.testkit.clients.operations import call, end, send_half
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request

A, B, C = "broker-a", "broker-b", "broker-c"


def wipe(cluster):
    """Starts the nodes again with empty disks, and a nameserver that has forgotten their terms."""
    for node in cluster.nodes:
        cluster.kill(node)
        shutil.rmtree(Path(cluster.directory, f"node-{node}"))
    cluster._end("nameserver-0", signal.SIGTERM)
    cluster.start_nameserver(0)
    for node in cluster.nodes:
        cluster.start(node)
    cluster.wait_ready()


def delivered(cluster, topic, *groups):
    found = []
    for group in groups:
        with cluster.connect(group) as connection:
            found += [message.body for message in read_queue(connection, topic, 0)]
    return found


class TwoSites(unittest.TestCase):
    """Each site has its own cluster key."""

    def open_sites(self, first, second):
        self.first, self.second = self.enterContext(first), self.enterContext(second)
        first.wait_ready()
        second.wait_ready()
        self.manual = Manual("guide/standby.md", second, first.namesrv,
                             first.credentials("admin"))

    def rows(self):
        return {row["broker"]: row for row in self.manual.rows("status")}

    def wait_row(self, group, what, condition, seconds=60):
        seen = {}

        def holds():
            seen.update(self.rows()[group])
            return condition(seen)

        try:
            wait_for(what, holds, seconds)
        except AssertionError as error:
            raise AssertionError(f"{error}: {seen}") from None
        return seen

    def store_twins(self, count):
        """Half messages that a producer's retry has put into two groups."""
        self.twins = {}
        for group in A, B:
            with self.first.connect(group) as connection:
                self.twins[group] = [send_half(connection, "Twins", f"twin-{n}", b"twin-%d" % n)
                                     for n in range(count)]

    def check_back_twins(self, sites):
        for group, site in sites.items():
            with site.connect(group) as connection:
                for half in self.twins[group]:
                    end(connection, half, check=True, expect=None)

    def assert_twins_once(self):
        def pending(group):
            with self.second.connect(group) as connection:
                return json.loads(call(connection, Request.RAFTMQ_TXN_LIST,
                                       state="pending").body)["transactions"]

        wait_for("the outcomes", lambda: not pending(A) and not pending(B), 60)
        self.assertEqual(sorted(delivered(self.second, "Twins", A, B)),
                         sorted(b"twin-%d" % n for n in range(len(self.twins[A]))))


def site(level=4, **options):
    cluster = Cluster(secured=True, **options)
    cluster.level = level
    cluster.settings["transactionTimeOut"] = 3600000
    return cluster
