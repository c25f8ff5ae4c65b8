"""`raftmq offset reset` names the consumers that it may stall."""

import json

from tests.integration.remoting import encode
from tests.testkit.clusters.web import send
from tests.testkit.codes import Request


def join_as_java(connection, group, kind):
    body = {"clientID": "pod-7", "consumerDataSet": [
        {"groupName": group, "consumeType": kind, "messageModel": "CLUSTERING"}]}
    frame = encode(Request.HEART_BEAT, {}, json.dumps(body).encode())
    connection.send_raw(frame.replace(b'"OTHER"', b' "JAVA"', 1))
    connection.invoke(Request.GET_CONSUMER_LIST_BY_GROUP, {"consumerGroup": group})


def test_a_running_java_pull_consumer_is_named_before_a_backward_reset(start_cluster):
    def reset(group, *options):
        return cluster.cli("offset", "reset", "-g", group, "-T", "T", *options)

    cluster = start_cluster(nodes=1, secured=False)
    cluster.create_topic("T", 1)
    with cluster.connect("broker-a") as broker:
        send(broker, "T")
        for group, kind in ("pulls", "CONSUME_ACTIVELY"), ("pushes", "CONSUME_PASSIVELY"):
            cluster.cli("group", "create", group)
            join_as_java(broker, group, kind)
        for options in ["--earliest", "--dry-run"], ["--earliest"]:
            assert reset("pulls", *options).count("can stall once, for 5 s per queue: pod-7.") == 1
        assert "stall" not in reset("pulls", "--latest") + reset("pushes", "--earliest")
