"""raftmq is pointed at Apache's nameserver, where a live Apache broker has its broker name."""

import unittest

from tests.integration.remoting import Connection
from tests.interop.apache import BROKER, CLUSTER_INFO, Apache, is_built
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.tier import by_tier


def listing(apache):
    with Connection(apache.namesrv) as connection:
        return connection.invoke(CLUSTER_INFO).body.decode()


class NameConflict(unittest.TestCase):
    def test_the_apache_broker_keeps_its_route_until_an_operator_gives_it_away(self):
        for version in by_tier(["5.3.3"], ["5.3.3", "4.9.4"]):
            if not is_built(version):
                self.skipTest(f"Java or Apache RocketMQ {version} could not be had")
            with self.subTest(version), Apache(version) as apache:
                self.conflict(apache)

    def conflict(self, apache):
        holder = f"127.0.0.1:{apache.port}"
        settings = {"namesrvAddr": apache.namesrv}
        with Cluster(nodes=1, groups=[BROKER, "broker-b"], settings=settings) as cluster:
            ours = cluster.address(1, BROKER)
            wait_for("the reason or the route", lambda: ours in listing(apache) or
                     "another broker has this broker name" in cluster.log(1))
            wait_for("the other group", lambda: cluster.address(1, "broker-b") in listing(apache))
            cluster.stop(1)
            self.assertIn(holder, listing(apache))
            cluster.settings["takeOverRouteFrom"] = holder
            cluster.start(1)
            wait_for("the route", lambda: f'0:"{ours}"' in listing(apache))
