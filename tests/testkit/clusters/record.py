"""Asks and changes a cluster through the requests of the cluster record."""

import json

from tests.integration.cluster import METADATA_GROUP, wait_for
from tests.testkit.clients.operations import call
from tests.testkit.clusters.secured import secret_of
from tests.testkit.codes import Request


class RecordPart:
    """The methods of Cluster that send these requests."""

    def ask(self, code, **fields):
        """The first successful response of any replica, as JSON."""
        def responded():
            for node in filter(self.running, self.nodes):
                for group in (METADATA_GROUP, *self.group_names):
                    try:
                        with self.open(self.address(node, group)) as connection:
                            frame = call(connection, code, expect=None, **fields)
                    except OSError:
                        continue
                    if frame.code == 0:
                        return [json.loads(frame.body)]
            return None

        return wait_for(code, responded)[0]

    def record(self):
        return self.ask(Request.RAFTMQ_CLUSTER_STATUS)

    def entry(self, name):
        return next(group for group in self.record()["topology"]["groups"] if group["name"] == name)

    def wait_current(self):
        wait_for("all groups current", lambda: all(
            group["sync"] == "current" for group in self.record()["groups"]))

    def start_change(self, action, grace_ms=0, **fields):
        plan = self.ask(Request.RAFTMQ_CLUSTER_CHANGE, action=action, graceMs=grace_ms,
                        confirm="true", **fields)
        assert plan["operation"], plan
        return plan["operation"]

    def wait_operation(self, number, state="done", seconds=60):
        def ended():
            self.seen = self.record()
            return any(operation["id"] == number and operation["state"] == state
                       for operation in self.seen["topology"]["operations"])

        try:
            wait_for(f"operation {number} {state}", ended, seconds)
        except AssertionError as late:
            raise AssertionError(self.seen) from late

    def join(self, **settings):
        node = self.join_node(**settings)
        wait_for("the new node", lambda: any(
            seen["id"] == node and seen["up"] for seen in self.record()["nodes"]))
        return node

    def has_user(self, group, user):
        with self.connect(group) as connection:
            return bool(call(connection, Request.AUTH_GET_USER, username=user).body)

    def create_user_at(self, group, user):
        with self.connect(group) as connection:
            call(connection, Request.AUTH_CREATE_USER, username=user,
                 body={"username": user, "password": secret_of(user), "userType": "Normal"})

    def topics(self, group):
        with self.connect(group) as connection:
            return json.loads(call(connection,
                                   Request.GET_ALL_TOPIC_CONFIG).body)["topicConfigTable"]


def document(cluster, *command):
    output = cluster.cli(*command, "-o", "json", expect=None)
    return json.JSONDecoder().raw_decode(output)[0] if output.startswith("[") else []


def listed(cluster):
    return {row["group"]: row for row in document(cluster, "broker-group", "list")}


def wait_current(cluster):
    wait_for("a current record", lambda: [
        row.get("sync") for name, row in listed(cluster).items()
        if name != METADATA_GROUP and row["nodes"] and row["state"] == "active"
    ] == ["current"] * cluster.group_count)
