"""A node that thaws lowers no offset and frees no lock."""

import json
import os
import signal

from tests.integration.remoting import ONEWAY, RemotingError, encode, send_fields
from tests.testkit.clients.operations import call
from tests.testkit.cluster import wait_for
from tests.testkit.codes import Request

GROUPS = ("broker-a", "broker-b")
CLIENT_TIMEOUT = 3.0  # A stock client's.
BACKLOG = 3000  # More than the loop serves in one iteration.


def commit(group, offset):
    return {"consumerGroup": group, "topic": "T", "queueId": "0", "commitOffset": str(offset)}


def locks(group, client):
    return json.dumps({"consumerGroup": "G", "clientId": client,
                       "mqSet": [{"topic": "T", "brokerName": group, "queueId": 0}]}).encode()


def lock(connection, group, client):
    response = call(connection, Request.LOCK_BATCH_MQ, locks(group, client))
    return bool(json.loads(response.body)["lockOKMQSet"])


def offset(connection, group):
    return int(call(connection, Request.QUERY_CONSUMER_OFFSET, consumerGroup=group, topic="T",
                    queueId=0).fields["offset"])


def test_old_requests_undo_nothing_whether_the_node_led_or_followed(start_cluster):
    cluster = start_cluster(secured=False)
    cluster.wait_spread()
    cluster.create_topic("T", 1)
    node = cluster.wait_leader("broker-a")
    other = next(n for n in cluster.nodes if n != node)
    old = {group: cluster.open(cluster.address(node, group), CLIENT_TIMEOUT) for group in GROUPS}
    for group, connection in old.items():
        for _ in range(4):
            connection.send(send_fields("T", 0, {}), b"body")
        for consumers in ("G", "rises"):
            call(connection, Request.UPDATE_CONSUMER_OFFSET, **commit(consumers, 1))
        assert lock(connection, group, "first")

    process = cluster.processes[f"node-{node}"]
    process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, process.pid, os.WSTOPPED)  # Its threads run on until then.
    try:
        for group in GROUPS:
            with cluster.open(cluster.address(node, group), CLIENT_TIMEOUT) as unaccepted:
                stale = encode(Request.UPDATE_CONSUMER_OFFSET, commit("G", 2), flag=ONEWAY)
                unlock = encode(Request.UNLOCK_BATCH_MQ, {}, locks(group, "first"), flag=ONEWAY)
                unaccepted.send_raw(stale + unlock)
                old[group].send_raw(stale * BACKLOG + unlock)
                old[group].oneway(Request.UPDATE_CONSUMER_OFFSET, commit("rises", 3))
        try:
            old["broker-a"].receive()
        except TimeoutError:
            pass

        def move_on(group):
            with cluster.connect(group, other) as connection:
                try:
                    call(connection, Request.UPDATE_CONSUMER_OFFSET, **commit("G", 4))
                    return lock(connection, group, "first")
                except RemotingError:
                    return False

        for group in GROUPS:
            wait_for("a new leader", lambda group=group: move_on(group))
    finally:
        process.send_signal(signal.SIGCONT)

    for group, connection in old.items():
        connection.close()
        with cluster.connect(group, other) as reader:
            wait_for("the late rise", lambda reader=reader: offset(reader, "rises") == 3)
            assert offset(reader, "G") == 4
            assert not lock(reader, group, "second")
