"""Settings that change at run time, on the secured default cluster."""

import json
import signal
import unittest

from tests.integration.remoting import Connection, send_fields
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request, Response

A, B, C = "broker-a", "broker-b", "broker-c"


class LiveSettings(unittest.TestCase):
    def values(self, *command):
        rows = json.loads(self.cluster.cli("config", *command, "-ojson"))
        return {row["broker"]: (row["value"], row["source"]) for row in rows}

    def route(self, topic):
        with Connection(self.cluster.namesrv) as connection:
            frame = connection.invoke(Request.GET_ROUTEINFO_BY_TOPIC, {
                "topic": topic, "acceptStandardJsonOnly": "true"}, expect=None)
        queues = json.loads(frame.body)["queueDatas"] if frame.code == 0 else []
        return {queue["brokerName"]: queue["perm"] for queue in queues}

    def await_route(self, topic, *permissions):
        expected = dict(zip((A, B, C), permissions, strict=True))
        wait_for(f"the route of {topic}", lambda: self.route(topic) == expected)

    def send(self, group, topic, expect=0):
        with self.cluster.connect(group) as connection:
            connection.invoke(Request.SEND_MESSAGE_V2, send_fields(topic, 0, {}), b"x",
                              expect=expect)

    def shown(self, group, node):
        with self.cluster.connect(group, node) as connection:
            return connection.invoke(Request.GET_BROKER_CONFIG).body.decode().splitlines()

    def reject_bad_input(self):
        cli = self.cluster.cli
        cli("config", "set", "logSizeMax=1GiB", "storePathRootDir=/tmp", expect=1)
        cli("config", "set", "logSizeMax=1GiB", "brokerPermission=9", expect=1)
        for words in (["logSizeMax"], ["logSizeMax="], ["#logSizeMax=1"]):
            cli("config", "set", *words, expect=2)
        cli("config", "get", "nosuch", expect=3)
        self.assertRegex(cli("config", "list"), r"\nlogSizeMax +\(all\) +0 +default\n")
        self.assertEqual(self.values("get", "portStep", "-b", A), {A: ("1", "option")})

    def create_on_first_send(self):
        self.assertEqual(self.route("TBW102"), {})
        self.send(A, "Auto", Response.TOPIC_NOT_EXIST)
        self.cluster.cli("config", "set", "autoCreateTopicEnable", "TRUE")
        self.cluster.cli("config", "set", "autoCreateTopicEnable=false", "-b", C)
        wait_for("the template", lambda: {
            group for group, perm in self.route("TBW102").items() if perm & 2} == {A, B})
        self.send(A, "Auto")
        self.send(C, "Auto", Response.TOPIC_NOT_EXIST)

    def test_settings_take_effect_and_outlast_reload_failover_and_restart(self):
        # With this period, only a registration that a change causes comes in time.
        self.cluster = cluster = self.enterContext(Cluster(secured=True, settings={
            "autoCreateTopicEnable": "false", "registerNameServerPeriod": 60000,
            "leaderBalanceDelayMs": 0}))
        cluster.wait_ready()
        cluster.create_topic("T")
        self.reject_bad_input()
        self.create_on_first_send()

        leader = cluster.wait_leader(B)
        follower = leader % 3 + 1
        with cluster.connect(B, follower) as connection:  # As mqadmin sends it.
            connection.invoke(Request.UPDATE_BROKER_CONFIG, {},
                              b"brokerPermission=4\nlogLevel=error\n")
        self.await_route("T", 6, 4, 6)
        self.send(B, "T", Response.NO_PERMISSION)
        self.send(A, "T")
        found = json.loads(cluster.cli("doctor", "-ojson", expect=None))
        self.assertEqual([row["status"] for row in found if row["check"] == "settings"], ["ok"])

        cluster.wait_applied()
        for node in cluster.nodes:
            cluster.processes[f"node-{node}"].send_signal(signal.SIGHUP)
            wait_for("the reload", lambda node=node: "configuration reloaded" in cluster.log(node))
        cluster.kill(leader)
        successor = cluster.wait_leader(B, other_than=leader)
        self.send(B, "T", Response.NO_PERMISSION)
        after_reload = cluster.log(successor).split("configuration reloaded")[1]
        self.assertNotRegex(after_reload, rf"INFO +\[?{B}")
        self.assertRegex(cluster.log(successor), rf"INFO +\[?{B}")
        cluster.start(leader)
        cluster.wait_ready()
        wait_for("the restarted node", lambda: "brokerPermission=4" in self.shown(B, leader))
        self.assertEqual(self.values("get", "brokerPermission"),
                         {A: ("6", "default"), B: ("4", "group"), C: ("6", "default")})

        self.assertEqual(self.values("set", "brokerPermission=2"),
                         dict.fromkeys((A, B, C), ("2", "cluster")))
        self.await_route("T", 2, 2, 2)
        self.assertEqual(self.values("unset", "brokerPermission")[B], ("4", "group"))
        cluster.cli("config", "unset", "brokerPermission", "-b", B)
        self.await_route("T", 6, 6, 6)
        self.send(B, "T")

        with cluster.connect(A) as connection:  # As if the CLI had reached only one group.
            connection.invoke(Request.UPDATE_BROKER_CONFIG, {"raftmqSettings": "cluster"},
                              b"transactionCheckMax=3")
        wait_for("the record to spread it", lambda: self.values("get", "transactionCheckMax")
                 == dict.fromkeys((A, B, C), ("3", "cluster")))
