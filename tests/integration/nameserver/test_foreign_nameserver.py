"""A cluster with a cluster key also registers at a nameserver that has none."""

import json
import signal
import unittest

from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request


class ForeignNameserver(unittest.TestCase):
    def test_it_has_the_routes_and_follows_a_failover(self):
        foreign = self.enterContext(Cluster(nodes=0))
        cluster = self.enterContext(
            Cluster(groups=1, secured=True, settings={"foreignNamesrvAddr": foreign.namesrv}))
        cluster.wait_ready()
        cluster.create_topic("T")
        with foreign.open(foreign.namesrv) as nameserver:
            wait_for("the route", lambda: nameserver.invoke(
                Request.GET_ROUTEINFO_BY_TOPIC, {"topic": "T"}, expect=None).code == 0)
            route = json.loads(nameserver.invoke(Request.GET_ROUTEINFO_BY_TOPIC,
                                                 {"topic": "T"}).body)
        self.assertEqual([data["brokerName"] for data in route["queueDatas"]], ["broker-a"])
        cluster.kill(cluster.wait_leader("broker-a"))
        wait_for("the next leader", lambda: (leader := cluster.leader("broker-a")) and
                 foreign.routed_leader("broker-a") == cluster.address(leader, "broker-a"))

    def test_an_assignment_has_the_queues_of_both_sides(self):
        """A client asks any broker of the route, and gives up the queues that it is not given."""
        foreign = self.enterContext(Cluster(nodes=1, groups=["other"]))
        cluster = self.enterContext(
            Cluster(groups=1, secured=True, settings={"foreignNamesrvAddr": foreign.namesrv}))
        for side in (foreign, cluster):
            side.wait_ready()
        foreign.create_topic("T")
        cluster.create_topic("T")

        def assigned():
            with cluster.connect("broker-a") as connection:
                body = json.loads(connection.invoke(Request.QUERY_ASSIGNMENT, {}, {
                    "topic": "T", "consumerGroup": "G", "clientId": "c",
                    "messageModel": "BROADCASTING", "strategyName": "AVG"}).body)
            return {item["messageQueue"]["brokerName"] for item in body["messageQueueAssignments"]}

        wait_for("both sides", lambda: assigned() == {"broker-a", "other"})
        foreign._end("nameserver-0", signal.SIGKILL)
        wait_for("the own side", lambda: assigned() == {"broker-a"})
