"""A broker group does not register under a name that another live broker has."""

import unittest

from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.rounds import wait_rounds

GROUP = "broker-a"
TAKEN = "another broker has this broker name"
DEGRADED = 5


def join(other, **options):
    """A cluster with a nameserver of its own that also registers at the other's."""
    cluster = Cluster(**options)
    cluster.settings["namesrvAddr"] = f"{cluster.namesrv};{other.namesrv}"
    return cluster


class NameConflicts(unittest.TestCase):
    def test_another_cluster_with_equal_names_keeps_its_route(self):
        with Cluster(nodes=1, groups=1) as first:
            first.wait_ready()
            with join(first) as second:
                second.wait_leader(GROUP)
                self.is_held_back(first, second)
                self.stays_back_while_the_holder_restarts(first, second)
                self.takes_over_when_told(first, second)

    def is_held_back(self, first, second):
        holder = first.address(1, GROUP)
        wait_for("the reason or a route", lambda: second.routed_leader(GROUP) or
                 all(TAKEN in second.log(node) for node in second.nodes))
        self.assertIsNone(second.routed_leader(GROUP))
        self.assertEqual(first.routed_leader(GROUP), holder)
        wait_for("the other groups", lambda: first.routed_leader("broker-b"))
        for status in (first.cli("cluster", "status", expect=DEGRADED),
                       second.cli("cluster", "status", "--node", second.address(2, GROUP),
                                  expect=DEGRADED)):
            self.assertIn("name taken", status)
            self.assertIn(f"not registered, because {holder} has this name", status)
        self.assertIn("takeOverRouteFrom", second.cli("doctor", expect=DEGRADED))

    def stays_back_while_the_holder_restarts(self, first, second):
        first.stop(1)
        wait_for("the route to go", lambda: first.routed_leader(GROUP) is None)
        for node in second.nodes:
            wait_rounds(second, "name", 2, [node])  # The first may have an older listing.
        self.assertIsNone(first.routed_leader(GROUP))
        first.start(1)
        first.wait_ready()

    def takes_over_when_told(self, first, second):
        second.settings["takeOverRouteFrom"] = first.address(1, GROUP)
        term = first.status(1, GROUP)["term"]
        while second.status(second.wait_leader(GROUP), GROUP)["term"] <= term:
            second.transfer(GROUP)  # A nameserver ignores a lower term.
        second.stop(1)
        second.start(1)
        wait_for("the route", lambda: first.routed_leader(GROUP) == second.address(1, GROUP))
