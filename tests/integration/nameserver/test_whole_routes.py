"""A nameserver gives a route with all of a topic's queues or none, although it does not hear every
leader. The simulator's --routes has more such histories."""

import json
import unittest

from tests.integration.remoting import encode
from tests.testkit.clients.operations import groups_in_route
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request, Response
from tests.testkit.hosts.log_damage import lose_tail


def first_route(cluster, number):
    """The number of broker groups in the first route that this nameserver gives."""
    def groups():
        with cluster.open(cluster.namesrv.split(";")[number]) as connection:
            return groups_in_route(connection, "T")
    return wait_for("a route", groups)


class UnheardLeaders(unittest.TestCase):
    def test_a_nameserver_restarts_without_a_link_to_a_leader(self):
        cluster = Cluster(groups=2, nameservers=2)
        cluster.node_settings = {1: {"namesrvAddr": cluster.namesrv.split(";")[0]}}
        self.enterContext(cluster)
        cluster.wait_ready()
        cluster.create_topic("T")
        wait_for("the leaders to spread", lambda: [
            cluster.leader(group) == 1 for group in cluster.group_names] == [True, False])
        cluster.restart_nameserver(1)
        self.assertEqual(first_route(cluster, 1), 2)

    def test_a_group_waits_for_the_third_host_after_a_torn_write(self):
        cluster = self.enterContext(Cluster(groups=2))
        cluster.wait_ready()
        cluster.create_topic("T")
        cluster.restart()
        lose_tail(cluster, b"acknowledged")
        cluster.restart_nameserver(0)
        self.assertEqual(first_route(cluster, 0), 2)
        self.assertIsNone(cluster.leader("broker-a"))


class Refusal(unittest.TestCase):
    """A new nameserver hears one of two broker groups, and learns that the other is gone."""

    def setUp(self):
        self.cluster = Cluster(nodes=0)
        self.cluster.nameserver_settings["scanNotActiveBrokerInterval"] = 100
        self.enterContext(self.cluster)
        self.broker = self.connect()
        topics = {name: {"topicName": name, "readQueueNums": 4, "writeQueueNums": 4, "perm": 6,
                         "order": name == "Ordered"} for name in ("T", "Ordered", "TBW102")}
        self.broker.invoke(
            Request.REGISTER_BROKER,
            {"clusterName": "C", "brokerName": "a", "brokerId": 0, "brokerAddr": "127.0.0.1:1",
             "haServerAddr": "127.0.0.1:1", "raftmqReplicas": "127.0.0.1:1", "raftmqRoster": "a;b"},
            json.dumps({"topicConfigSerializeWrapper": {"topicConfigTable": topics}}).encode())
        for _ in range(5):
            search = self.broker.receive()
            self.assertEqual(search.fields["brokerName"], "b")
            self.broker.send_raw(encode(Response.SYSTEM_ERROR, {"status": 30},
                                        opaque=search.opaque, flag=1))
        self.broker.send_raw(encode(Request.GET_BROKER_CLUSTER_INFO, {}))
        self.broker.receive()

    def connect(self):
        return self.enterContext(
            wait_for("the nameserver", lambda: self.cluster.open(self.cluster.namesrv)))

    def test_a_producer_gets_no_template_in_place_of_an_ordered_topic(self):
        client = self.connect()
        codes = [client.invoke(Request.GET_ROUTEINFO_BY_TOPIC, {"topic": topic}, expect=None).code
                 for topic in ("T", "TBW102", "Ordered", "TBW102")]
        self.assertEqual(codes, [0, 0, Response.SYSTEM_BUSY, Response.SYSTEM_BUSY])
        self.assertEqual(client.socket.recv(1), b"")
        self.check_that_a_busy_producer_is_sent_on()
        self.check_that_go_gets_no_error()

    def test_a_client_that_never_pauses_is_sent_on_although_a_fallback_is_missing(self):
        fetcher, producer = self.connect(), self.connect()
        asked = []

        def is_closed(client, *topics):
            try:
                for topic in topics:
                    asked.append(topic)
                    client.invoke(Request.GET_ROUTEINFO_BY_TOPIC, {"topic": topic},
                                  expect=Response.SYSTEM_BUSY)
            except ConnectionError:
                return True
            return False

        self.assertFalse(is_closed(producer, "Ordered"))  # As fetchPublishMessageQueues does.
        wait_for("the producer's close", lambda: is_closed(producer, "Ordered", "TBW102"))
        self.assertEqual(asked[-1], "Ordered", "it was closed between its two requests")
        wait_for("the other client's close", lambda: is_closed(fetcher, "Ordered"))

    def check_that_a_busy_producer_is_sent_on(self):
        client = self.connect()
        for topic in ("Ordered", "Ordered", "TBW102", "TBW102"):  # Two threads send at once.
            client.send_raw(encode(Request.GET_ROUTEINFO_BY_TOPIC, {"topic": topic}))
        self.assertEqual([client.receive().code for _ in range(4)], [Response.SYSTEM_BUSY] * 4)
        with self.assertRaises(ConnectionError):
            client.invoke(Request.GET_ROUTEINFO_BY_TOPIC, {"topic": "Ordered"}, expect=None)

    def check_that_go_gets_no_error(self):
        client = self.connect()
        request = encode(Request.GET_ROUTEINFO_BY_TOPIC, {"topic": "Ordered"}, opaque=1)
        self.assertIn(b'"OTHER"', request)
        client.send_raw(request.replace(b'"OTHER"', b'"GO"   ') +
                        encode(Request.GET_ROUTEINFO_BY_TOPIC, {"topic": "T"}, opaque=2))
        self.assertEqual(client.receive().opaque, 2)
