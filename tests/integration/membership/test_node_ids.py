"""`node list --record` shows every node's state, and `node init --id` gives an id back."""

import json
import unittest
from pathlib import Path

from tests.testkit.cluster import Cluster, wait_for


def nodes(cluster):
    output = cluster.cli("node", "list", "--record", "-o", "json", expect=None)
    rows = json.loads(output) if output.startswith("[") else []
    return {row["id"]: (row["state"], row["status"], row["replicas"]) for row in rows}


class NodeIds(unittest.TestCase):
    def test_a_decommissioned_node_returns_with_its_id_only_when_invited(self):
        with Cluster(nodes=1, groups=1) as cluster:
            def wait_for_node(*row):
                wait_for(row, lambda: nodes(cluster) == {1: ("active", "up", 1), 2: row})

            def init(node, expect=0):
                return cluster.cli("node", "init", "127.0.0.1", "--id", str(node), "--from",
                                   cluster.directory, "-D", cluster.directory, expect=expect)

            wait_for("the record", lambda: nodes(cluster))
            cluster.join_node()
            wait_for_node("active", "up", 0)
            Path(cluster.directory, "broker.conf").write_text(
                f"nodeId=2\nnodes={cluster.node_settings[2]['nodes']}\n")
            cluster.cli("node", "decommission", "2")
            wait_for_node("removed", "up", 0)
            self.assertIn("id is in use", init(1, expect=1))
            init(256, expect=2)
            self.assertIn("becomes node 2", init(2))
            wait_for_node("active", "up", 0)
            cluster.kill(2)
            wait_for_node("active", "down", 0)
