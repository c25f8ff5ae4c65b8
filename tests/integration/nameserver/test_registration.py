"""Registrations at a nameserver that ignores them, or responds slowly."""

import json
import signal
import socket
import unittest

from tests.integration.remoting import RESPONSE, Connection, encode
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request


class Accepted(Connection):
    def __init__(self, listener):
        listener.settimeout(60)
        self.socket = listener.accept()[0]
        self.socket.settimeout(60)

    def acknowledge(self, request):
        body = b'{"brokerAddrTable":{}}' if request.code == Request.GET_BROKER_CLUSTER_INFO else b""
        self.send_raw(encode(0, {}, body, opaque=request.opaque, flag=RESPONSE))


class IgnoredLeader(unittest.TestCase):
    def test_the_status_is_not_ok_without_a_route(self):
        cluster = self.enterContext(Cluster(groups=1, nameservers=2))
        cluster.wait_ready()
        old_image = {"clusterName": "DefaultCluster", "brokerName": "broker-a", "brokerId": 0,
                     "brokerAddr": cluster.address(cluster.wait_leader("broker-a"), "broker-a")}
        table = {"dataVersion": {"stateVersion": 1000, "counter": 1, "timestamp": 1},
                 "topicConfigTable": {}}
        with cluster.open(cluster.namesrv.split(";")[1]) as nameserver:
            nameserver.invoke(Request.REGISTER_BROKER, {**old_image, "haServerAddr": ""},
                              json.dumps({"topicConfigSerializeWrapper": table}).encode())
        wait_for("the health", lambda: "no route" in cluster.cli("cluster", "status", expect=None))
        self.assertIn("restart each nameserver", cluster.cli("doctor", expect=5))
        cluster._end("nameserver-1", signal.SIGTERM)
        cluster.start_nameserver(1)
        wait_for("the route", lambda: cluster.routed_leader("broker-a", 1))
        self.assertNotIn("no route", cluster.cli("cluster", "status", expect=None))

    def test_the_status_is_not_ok_if_a_nameserver_lists_nothing(self):
        cluster = Cluster(nodes=1, groups=1, nameservers=2)
        cluster.settings["namesrvAddr"] = cluster.namesrv.split(";")[0]
        self.enterContext(cluster)
        wait_for("the health", lambda: "no route" in cluster.cli("cluster", "status", expect=None))
        cluster.cli("cluster", "status", expect=5)


class SlowNameserver(unittest.TestCase):
    def test_it_gets_only_the_newest_of_the_large_registrations_that_it_missed(self):
        topics = [
            {"topicName": f"bulk-{n:0110}", "readQueueNums": 1, "writeQueueNums": 1, "perm": 6}
            for n in range(500)
        ]
        cluster = Cluster(nodes=1, groups=1)
        with socket.create_server(("127.0.0.1", 0)) as listener, cluster:
            cluster.wait_ready()
            with cluster.connect("broker-a") as broker:
                broker.invoke(
                    Request.UPDATE_AND_CREATE_TOPIC_LIST, {},
                    json.dumps({"topicConfigList": topics}).encode()
                )
            cluster.stop(1)
            cluster.settings["namesrvAddr"] = (
                f"{cluster.namesrv};127.0.0.1:{listener.getsockname()[1]}"
            )
            cluster.start(1)
            with Accepted(listener) as slow:
                while b"bulk-" not in (request := slow.receive()).body:
                    slow.acknowledge(request)
                for topic in ("Earlier", "Newest"):
                    cluster.create_topic(topic)  # The other nameserver is not held up.
                slow.acknowledge(request)
                while (request := slow.receive()).code != Request.REGISTER_BROKER:
                    slow.acknowledge(request)
                self.assertEqual(request.body.count(b'"Newest":'), 1)
