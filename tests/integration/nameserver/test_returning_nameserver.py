"""A nameserver that has been away gives no client a route with only some of the broker groups,
which would move its ordering keys, or without their floating addresses."""

import json
import time
import unittest

from tests.integration.remoting import encode
from tests.testkit.clients.operations import groups_in_route
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request


class ReturningNameserver(unittest.TestCase):
    def first_route(self, cluster):
        """Asks without a pause, since the groups come within milliseconds of each other."""
        with wait_for("the nameserver", lambda: cluster.open(cluster.namesrv)) as connection:
            deadline = time.monotonic() + 30
            while not (count := groups_in_route(connection, "T")):
                self.assertLess(time.monotonic(), deadline, "no route came")
            return count

    def test_the_first_route_after_a_restart_is_whole(self):
        cluster = self.enterContext(Cluster())
        cluster.wait_ready()
        cluster.create_topic("T")
        for _ in range(3):
            cluster.restart_nameserver(0)
            self.assertEqual(self.first_route(cluster), 3)


class LostConnections(unittest.TestCase):
    """As a nameserver finds them when it thaws."""

    def setUp(self):
        self.cluster = self.enterContext(Cluster(nodes=0))
        self.client = self.connect()
        self.register(1)
        self.register(2).close()
        wait_for("the loss", lambda: b"broker-2" not in self.client.invoke(
            Request.GET_BROKER_CLUSTER_INFO).body)

    def connect(self):
        return self.enterContext(
            wait_for("the nameserver", lambda: self.cluster.open(self.cluster.namesrv)))

    def register(self, number, node=0, **fields):
        address = f"127.0.0.{node + 1}:{number}"
        topics = {name: {"topicName": name, "readQueueNums": 4, "writeQueueNums": 4, "perm": 6}
                  for name in "TU"}
        connection = self.connect()
        connection.invoke(
            Request.REGISTER_BROKER,
            {"clusterName": "C", "brokerName": f"broker-{number}", "brokerId": node,
             "brokerAddr": address, "haServerAddr": address, "raftmqGroups": 2, **fields},
            json.dumps({"topicConfigSerializeWrapper": {"topicConfigTable": topics}}).encode())
        return connection

    def test_a_route_waits_for_a_group_that_returns(self):
        with self.connect() as impatient:
            impatient.send_raw(encode(Request.GET_ROUTEINFO_BY_TOPIC, {"topic": "T"}))
        self.client.send_raw(encode(Request.GET_ROUTEINFO_BY_TOPIC, {"topic": "T"}, opaque=1) +
                             encode(Request.GET_BROKER_CLUSTER_INFO, {}, opaque=2))
        self.assertEqual(self.client.receive().opaque, 2)
        self.register(2)
        self.assertEqual(len(json.loads(self.client.receive().body)["queueDatas"]), 2)

    def test_a_route_waits_for_the_holder_of_a_floating_address(self):
        self.register(2, raftmqFloatingReplicas=3)
        self.client.send_raw(encode(Request.GET_ROUTEINFO_BY_TOPIC, {"topic": "T"}, opaque=1) +
                             encode(Request.GET_BROKER_CLUSTER_INFO, {}, opaque=2))
        self.assertEqual(self.client.receive().opaque, 2)
        self.register(2, node=1, raftmqFloatingAddr="127.0.0.100:2")
        self.client.send_raw(encode(Request.GET_BROKER_CLUSTER_INFO, {}, opaque=3))
        route = self.client.receive()
        self.assertEqual((route.opaque, b'"0":"127.0.0.100:2"' in route.body), (1, True))

    def test_a_route_does_not_wait_for_an_address_that_no_replica_holds(self):
        self.register(2, raftmqFloatingReplicas=2)
        self.register(2, node=1)
        self.client.send_raw(encode(Request.GET_ROUTEINFO_BY_TOPIC, {"topic": "T"}, opaque=1) +
                             encode(Request.GET_BROKER_CLUSTER_INFO, {}, opaque=2))
        self.assertEqual(self.client.receive().opaque, 1)

    def test_a_group_that_stays_away_is_waited_for_only_once(self):
        self.assertEqual(groups_in_route(self.client, "T"), 1)
        self.client.send_raw(encode(Request.GET_ROUTEINFO_BY_TOPIC, {"topic": "T"}, opaque=1) +
                             encode(Request.GET_BROKER_CLUSTER_INFO, {}, opaque=2))
        self.assertEqual(self.client.receive().opaque, 1)
