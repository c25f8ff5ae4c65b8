"""A node starts, stops and deletes replicas as its topology says.

A scripted metadata group hands out the topologies, so that each test chooses every step.
"""

import json
import os
import socket
import socketserver
import threading
import unittest

from tests.integration.ports import port_run
from tests.integration.remoting import RESPONSE, Connection, encode
from tests.testkit.cluster import METADATA_GROUP, Cluster, wait_for
from tests.testkit.codes import Request

SCRIPT = 9  # The id of the node that the script plays.


class Script(socketserver.ThreadingTCPServer):
    """Records a node's reports, and responds with `offer`."""

    allow_reuse_address = True
    daemon_threads = True

    def __init__(self):
        super().__init__(("127.0.0.1", port_run(1)), Reports)
        self.offer = None
        self.wants_upload = False
        self.report = {}
        self.uploaded = None


class Reports(socketserver.BaseRequestHandler):
    def handle(self):
        script = self.server
        connection = Connection.__new__(Connection)
        connection.socket = self.request
        try:
            while True:
                frame = connection.receive()
                if frame.code != Request.RAFTMQ_NODE_REPORT:
                    continue
                script.report = frame.fields
                script.uploaded = json.loads(frame.body) if frame.body else script.uploaded
                fields = {"upload": "true"} if script.wants_upload else {}
                body = json.dumps(script.offer).encode() if script.offer else b""
                connection.send_raw(encode(0, fields, body, frame.opaque, RESPONSE))
        except OSError:
            pass


def group(name, number, state="active", placed=(), left=()):
    return {"name": name, "number": number, "state": state, "replicas": list(placed),
            "placed": list(placed), "left": list(left), "preferredLeader": 0}


class Steward(unittest.TestCase):
    """Node 1 has no configured group and starts with revision 1 on its disk."""

    def setUp(self):
        self.script = Script()
        threading.Thread(target=self.script.serve_forever, daemon=True).start()
        self.addCleanup(self.script.server_close)
        self.addCleanup(self.script.shutdown)
        self.cluster = Cluster(nodes=1, groups=2, http=True)
        port = self.cluster.node_ports[1]
        self.cluster.node_settings[1].update(
            groups="", nodes=f"1@127.0.0.1:{port}:{port + self.cluster.raft_offset}")
        os.mkdir(self.path())
        with open(self.path("topology.json"), "w", encoding="ascii") as file:
            json.dump(self.topology(1), file)
        self.enterContext(self.cluster)
        self.wait_revision(1)

    def path(self, *names):
        return os.path.join(self.cluster.directory, "node-1", *names)

    def topology(self, revision, *groups, record="77"):
        cluster = self.cluster
        ports = {SCRIPT: self.script.server_address[1] - cluster.metadata_offset,
                 **cluster.node_ports}
        return {
            "id": record, "revision": revision, "portStep": 1, "lastOperation": 0,
            "metadataPortOffset": cluster.metadata_offset, "operations": [], "moves": [],
            "nodes": [{"id": node, "state": "active", "rack": "", "clientAddr": f"127.0.0.1:{port}",
                       "raftAddr": f"127.0.0.1:{port + cluster.raft_offset}"}
                      for node, port in ports.items()],
            "groups": [group(METADATA_GROUP, -1, placed=[SCRIPT]), *groups]}

    def wait_revision(self, revision):
        wait_for(f"a report of revision {revision}",
                 lambda: self.script.report.get("revision") == str(revision))

    def publish(self, revision, *groups):
        self.script.offer = self.topology(revision, *groups)
        self.wait_revision(revision)

    def test_groups_start_stop_and_are_deleted(self):
        cluster = self.cluster
        cluster.wait_readiness(1, 200, "ok")
        first = group("broker-a", 0, placed=[1])
        self.publish(2, first, group("broker-b", 1, placed=[1]))
        cluster.wait_metric("raftmq_leader", 2)
        cluster.wait_readiness(1, 200, "broker-b: ok")
        self.assertEqual(cluster.status(1, "broker-a")["groups"], ["broker-a", "broker-b"])

        self.publish(3, first, group("broker-b", 1))
        self.assertIsNone(cluster.status(1, "broker-b"))
        self.assertTrue(os.path.isdir(self.path("broker-b", "log")))
        self.assertEqual(cluster.samples("raftmq_open", node_id="broker-b"), [])

        self.publish(4, first, group("broker-b", 1, "unlisted", placed=[1]))
        self.publish(5, first, group("broker-b", 1, "retired"))
        self.assertFalse(os.path.exists(self.path("broker-b")))
        wait_for("one group", lambda: cluster.status(1, "broker-a")["groups"] == ["broker-a"])

        self.script.offer = None
        cluster.kill(1)
        for leftover in "broker-b", "raftmq.deleted":
            os.makedirs(self.path(leftover, "log"))
        cluster.start(1)
        with cluster.connect("broker-a") as connection:
            self.assertEqual(
                json.loads(connection.invoke(Request.RAFTMQ_TOPOLOGY).body)["revision"], 5)
        wait_for("the deletions", lambda: sorted(os.listdir(self.path()))
                 == ["broker-a", "lock", "raftmq.addresses", "topology.json"])
        self.publish(6, group("broker-a", 0, left=[1]))
        self.assertFalse(os.path.exists(self.path("broker-a")))
        self.assertEqual(len(os.listdir(self.path("raftmq.quarantine"))), 1, "the only copy")
        self.assertEqual(cluster.stop(1), 0)

    def test_a_replica_that_cannot_start_is_reported_and_tried_again(self):
        cluster = self.cluster
        port = cluster.node_ports[1] + cluster.raft_offset
        with socket.create_server(("127.0.0.1", port)):
            self.publish(2, group("broker-a", 0, placed=[1]))
            self.assertIn(f"127.0.0.1:{port}", self.script.report["problem"])
            cluster.wait_readiness(1, 503, "broker-a: starting")
            with open(self.path("broker-a"), "w", encoding="ascii"):
                pass
        wait_for("the next problem", lambda: "does not open" in self.script.report["problem"])
        os.remove(self.path("broker-a"))
        cluster.wait_leader("broker-a")
        wait_for("no problem", lambda: not self.script.report.get("problem"))
        self.assertEqual(cluster.stop(1), 0)

    def test_another_record_is_rejected_and_can_ask_for_the_stored_topology(self):
        self.script.offer = self.topology(9, group("broker-a", 0, placed=[1]), record="78")
        wait_for("the remedy", lambda: "another cluster record" in self.cluster.log(1))
        self.script.wants_upload = True
        uploaded = wait_for("the upload", lambda: self.script.uploaded)
        self.assertEqual((uploaded["id"], uploaded["revision"]), ("77", 1))

    def test_a_joining_node_finds_the_topology_through_a_nameserver(self):
        cluster = self.cluster
        port = cluster.node_ports[2] = port_run(cluster.run_length)
        cluster.node_settings[2] = {
            "groups": "", "nodes": f"2@127.0.0.1:{port}:{port + cluster.raft_offset}"}
        self.publish(2, group("broker-a", 0, placed=[1]), group("broker-b", 1, placed=[2]))
        self.script.offer = None
        cluster.start(2)
        self.assertEqual(cluster.wait_leader("broker-b"), 2)
