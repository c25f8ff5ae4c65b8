"""SIGTERM loses nothing that a node has read. The simulator's --stops tries many more timings."""

import contextlib
import fcntl
import itertools
import signal
import socket
from http.client import HTTPException
from pathlib import Path

import pytest

from tests.integration.remoting import RemotingError, read_queue, send_fields
from tests.testkit.clients.operations import call, heartbeat, send_half
from tests.testkit.cluster import METADATA_GROUP, wait_for
from tests.testkit.clusters.upgrading import state_hashes
from tests.testkit.codes import Request, Response

GROUP = "broker-a"
QUEUE = {"consumerGroup": "G", "topic": "T", "queueId": "0"}


def tell(connection, code, fields, body=b""):
    """Sends a one-way request, and returns once the node has read it."""
    fields = {name: str(value) for name, value in fields.items()}
    connection.oneway(code, connection.sign(fields, body), body)
    connection.invoke(Request.GET_BROKER_CONFIG, expect=None)


def terminate(cluster, nodes):
    processes = [cluster.processes[f"node-{node}"] for node in nodes]
    for process in processes:
        process.send_signal(signal.SIGTERM)
    return processes


def leader_last(cluster):
    leader = cluster.wait_leader(GROUP)
    return sorted(cluster.nodes, key=lambda node: node == leader)


@pytest.mark.parametrize("at_once", [False, True])
def test_offsets_outlast_a_stop_of_all_nodes(cluster, at_once):
    cluster.create_topic("T")
    nodes = leader_last(cluster)
    with cluster.connect(GROUP) as leader:
        for _ in range(9):
            leader.send(send_fields("T", 0, {}), b"x")
        heartbeat(leader, "G", "T")
        call(leader, Request.UPDATE_CONSUMER_OFFSET, commitOffset=1, **QUEUE)
        tell(leader, Request.UPDATE_CONSUMER_OFFSET, {**QUEUE, "commitOffset": 9})
    for some in [nodes] if at_once else [[node] for node in nodes]:
        for process in terminate(cluster, some):
            assert process.wait(60) == 0
    for node in nodes[:2]:  # The former leader's own log must not be needed.
        cluster.start(node)
    with cluster.connect(GROUP) as leader:
        assert call(leader, Request.QUERY_CONSUMER_OFFSET, **QUEUE).fields["offset"] == "9"


def test_a_stopping_leader_logs_the_one_way_requests_that_it_has_read(start_cluster):
    cluster = start_cluster(groups=1, secured=True, disk_faults=True)
    cluster.create_topic("T")
    node = cluster.wait_leader(GROUP)
    read = set()

    def stream(connection, halves):
        for disk in cluster.disks.values():
            disk.sync_delay_ms = 10  # So that requests arrive during the handover.
        with contextlib.suppress(OSError):
            for key, half in halves.items():
                tell(connection, Request.END_TRANSACTION, {**half, "commitOrRollback": 8})
                read.add(key)
                tell(connection, Request.SEND_MESSAGE_V2, send_fields("T", 0, {}), b"sent" + key)
                read.add(b"sent" + key)
                if len(read) == 20:
                    terminate(cluster, [node])

    with cluster.connect(GROUP, node) as connection:
        connection.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        stream(connection, {key.encode(): send_half(connection, "T", key, key.encode())
                            for key in map(str, range(200))})
    assert cluster.processes[f"node-{node}"].wait(60) == 0
    with cluster.connect(GROUP) as leader:
        assert not read - {message.body for message in read_queue(leader, "T", 0)}


@pytest.mark.parametrize("leads", [True, False])
def test_a_retry_cannot_return_to_the_node_that_rejected_it(start_cluster, leads):
    cluster = start_cluster(groups=1, secured=True)
    cluster.create_topic("T")
    node = leader_last(cluster)[-1 if leads else 0]
    with cluster.connect(GROUP, node) as connection:
        address = connection.socket.getpeername()
        send_half(connection, "T", "open")  # The node stays for this transaction's commit.
        state_hashes(cluster, GROUP)  # Until a follower knows of it too.
        terminate(cluster, [node])
        with pytest.raises((RemotingError, ConnectionError)) as ended:
            for number in itertools.count():
                fields = send_fields("T", 0, {"UNIQ_KEY": str(number), "TRAN_MSG": "true",
                                              "PGROUP": "P"})
                connection.invoke(Request.SEND_MESSAGE_V2, {**fields, "f": "4"}, b"body")
        if ended.type is RemotingError:  # Or the send crossed the close.
            assert ended.value.code == Response.SERVICE_NOT_AVAILABLE
        with pytest.raises(ConnectionError):
            connection.invoke(Request.GET_BROKER_CONFIG)
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(address)


def grpc_address(cluster):
    return "127.0.0.1", cluster.node_settings[1]["grpcServerPort"]


def serves_grpc(cluster):
    with contextlib.suppress(OSError), socket.create_connection(grpc_address(cluster)):
        return True
    return False


def test_a_node_is_not_ready_before_its_grpc_port_opens(start_cluster):
    cluster = start_cluster(nodes=1, groups=1, http=True, grpc=True)
    store = Path(cluster.data(1, METADATA_GROUP, "store", "CURRENT"))
    wait_for("the metadata group", store.exists)
    cluster.stop(1)
    # The gateway starts after all replicas, and a lease on this file holds one of them up.
    with store.open("r+b") as held:
        fcntl.fcntl(held, fcntl.F_SETSIG, signal.SIGURG)
        fcntl.fcntl(held, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        cluster.start(1)
        cluster.wait_leader(GROUP)
        cluster.wait_metric("raftmq_leader", 1, node_id=GROUP)
        for path in "/readyz", f"/readyz/{GROUP}":
            assert cluster.http(1, path).status == 503 or serves_grpc(cluster)
    cluster.wait_readiness(1, 200, "ok")
    assert serves_grpc(cluster)


def test_a_node_is_not_ready_after_its_grpc_port_closes(start_cluster):
    cluster = start_cluster(nodes=1, groups=1, http=True, grpc=True)
    cluster.wait_readiness(1, 200, "ok")
    with socket.create_connection(grpc_address(cluster)) as client:
        client.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        client.recv(1)  # The gateway has this client, and will give it time to leave.
        terminate(cluster, [1])
        wait_for("a closed port", lambda: not serves_grpc(cluster))
        with contextlib.suppress(OSError, HTTPException):  # The node may be gone.
            assert cluster.http(1, "/readyz").status == 503
