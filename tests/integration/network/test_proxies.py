"""Clients behind a load balancer or a translated address."""

import contextlib
import http.client
import json
import shutil
import signal
import socket
import ssl
import struct
import subprocess
import time

import pytest

from tests.integration.remoting import encode, send_fields
from tests.testkit.clients.operations import call
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import Signed, denied
from tests.testkit.codes import Request

V1 = b"PROXY TCP4 10.0.0.7 10.0.0.1 4711 10911\r\n"
V2 = b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c" + bytes([10, 0, 0, 7, 10, 0, 0, 1]) + b"\x12\x67\0\1"
LOCAL = V2[:12] + b"\x20\0\0\0"


def through(address, user, *pieces, source="127.0.0.1", secret=None):
    connection = Signed(address, user, secret)
    peer = connection.socket.getpeername()
    connection.close()
    connection.socket = socket.create_connection(peer, 10, (source, 0))
    connection.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    for piece in pieces:
        connection.send_raw(piece)
    return connection


def send(connection):
    with connection:
        return connection.invoke(Request.SEND_MESSAGE_V2, send_fields("T", 0, {}), b"x", None)


@pytest.fixture
def cluster():
    made = Cluster(secured=True, grpc=True,
                   settings={"trustedProxies": "127.0.0.3; 127.0.0.0/31"})
    made.nameserver_settings["trustedProxies"] = "127.0.0.1"
    with made:
        made.wait_ready()
        made.create_topic("T", 1)
        made.add_user("shop", "Pub", "Topic:T", "--source", "10.0.0.7")
        yield made


@pytest.mark.parametrize("pieces", [[V1], [V2], [bytes([byte]) for byte in V2]])
def test_grants_see_the_client_that_a_listed_proxy_names(cluster, pieces):
    for node in cluster.nodes:
        address = cluster.address(node, "broker-a")
        assert send(through(address, "shop", *pieces)).code == 0
        assert denied(send(through(address, "shop")))
        with pytest.raises(ConnectionError):
            send(through(address, "shop", *pieces, source="127.0.0.2"))
        with pytest.raises(ConnectionError):
            send(through(address, "shop", *pieces, *pieces))


def test_tls_follows_the_header_and_the_made_up_certificate_names_localhost(cluster):
    address = cluster.address(1, "broker-a")
    context = ssl.create_default_context(
        cadata=ssl.get_server_certificate(tuple(address.split(":"))))
    for name in "localhost", "127.0.0.1":
        connection = through(address, "shop", V2)
        connection.socket = context.wrap_socket(connection.socket, server_hostname=name)
        assert send(connection).code == 0


def test_the_nameserver_and_the_gateway_name_the_client_too(cluster):
    with through(cluster.namesrv, None, V1) as names:
        call(names, Request.GET_ROUTEINFO_BY_TOPIC, topic="T")
        call(names, Request.GET_ROUTEINFO_BY_TOPIC, topic="Absent", expect=None)
    with through(cluster.endpoints(1), None, V2, b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n") as gateway:
        assert gateway.socket.recv(9)[3] == 4  # SETTINGS
        gateway.send_raw(bytes(9))
        wait_for("both", lambda: {
            row["port"] for row in json.loads(cluster.cli("rejection", "list", "-ojson"))
            if row["clients"] == ["10.0.0.7:4711"]} >= {"nameserver", "grpc"})


def test_a_listed_proxys_check_is_no_rejection(cluster):
    """HAProxy's check sends its header and a reset, which often precede the server's accept."""
    addresses = cluster.address(1, "broker-a"), cluster.endpoints(1)
    cluster.processes["node-1"].send_signal(signal.SIGSTOP)
    try:
        for address in addresses:
            host, port = address.split(":")
            with socket.create_connection((host, int(port)), 10, ("127.0.0.3", 0)) as check:
                check.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                check.sendall(V2)
    finally:
        cluster.processes["node-1"].send_signal(signal.SIGCONT)
    for address in addresses:  # These are accepted later.
        with through(address, None, V2, source="127.0.0.2") as unlisted:
            unlisted.socket.recv(100)

    def counts():
        rows = json.loads(cluster.cli("rejection", "list", "-ojson"))
        # The CLI, on 127.0.0.1, may exit in the middle of a handshake that it no longer needs.
        found = [(row["count"], len(row["clients"])) for row in rows if row["request"] == "CONNECT"
                 and {client.split(":")[0] for client in row["clients"]} != {"127.0.0.1"}]
        return len(found) >= 2 and found

    assert wait_for("the unlisted peer's rows", counts) == [(1, 1)] * 2


def fetch(cluster, node, path, *pieces, source="127.0.0.1"):
    """The HTTP status. Node 0 is the nameserver."""
    raw = socket.create_connection(("127.0.0.1", cluster.http_ports[node]), 10, (source, 0))
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1")) as connection, raw:
        raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for piece in pieces:
            raw.sendall(piece)
        connection.sock = cluster.https.wrap_socket(
            raw, server_hostname="127.0.0.1") if cluster.https else raw
        connection.request("GET", path)
        return connection.getresponse().status


@pytest.mark.parametrize("https", [False, True])
def test_the_http_ports_take_the_header_too(tmp_path, https):
    """The balancers of AWS and Azure put it before their health checks."""
    cluster = Cluster(nodes=1, groups=1, http=True)
    settings = {"trustedProxies": "127.0.0.1"}
    if https:
        certificate, key = tmp_path / "cert.pem", tmp_path / "key.pem"
        subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
             "-nodes", "-subj", "/CN=node", "-addext", "subjectAltName=IP:127.0.0.1",
             "-out", certificate, "-keyout", key], check=True, capture_output=True)
        cluster.https = ssl.create_default_context(cafile=certificate)
        settings |= {"httpTlsCertPath": certificate, "httpTlsKeyPath": key}
    cluster.settings |= settings
    cluster.nameserver_settings |= settings
    with cluster:
        cluster.wait_ready()
        for node in 0, 1:
            with socket.create_connection(("127.0.0.1", cluster.http_ports[node]), 10) as stalled:
                stalled.sendall(V2[:20])  # It holds up no other connection.
                for pieces in [], [V1], [V2], [LOCAL], [bytes([byte]) for byte in V2]:
                    assert fetch(cluster, node, "/healthz", *pieces) == 200
            assert fetch(cluster, node, "/absent", V1) == 404
            for header, source in (V2, "127.0.0.2"), (b"PROXY nonsense\r\n", "127.0.0.1"):
                with pytest.raises(OSError, match=r"reset|closed|pipe|EOF"):
                    fetch(cluster, node, "/healthz", header, source=source)

        def counts():
            return {(row["reason"], row["clients"][0].split(":")[0], row["count"])
                    for row in json.loads(cluster.cli("rejection", "list", "-ojson"))
                    if row["port"] == "http"}

        wait_for("each server's rows", lambda: counts() >= {
            ("NOT_FOUND", "10.0.0.7", 2), ("PROXY_UNTRUSTED", "127.0.0.2", 2),
            ("MALFORMED", "127.0.0.1", 2)})
        assert "PROXY_UNTRUSTED" in cluster.log(1)

        # Without access control, only loopback may read messages.
        cluster.create_topic("T", 1)
        assert fetch(cluster, 1, "/api/v1/message/tail?topic=T") == 200
        assert fetch(cluster, 1, "/api/v1/message/tail?topic=T", V1) == 403


def test_health_checks_that_piled_up_during_a_pause_end_no_http_port(start_cluster):
    cluster = start_cluster(nodes=1, groups=1, http=True)
    node = cluster.processes["node-1"]
    for _ in range(3):
        node.send_signal(signal.SIGSTOP)
        try:
            for _ in range(120):
                with socket.create_connection(("127.0.0.1", cluster.http_ports[1]), 10) as check:
                    check.sendall(b"GET /readyz/broker-a HTTP/1.0\r\n\r\n")
        finally:
            node.send_signal(signal.SIGCONT)
        cluster.wait_readiness(1, 200, "", "/healthz")


def test_so_does_a_replica_that_is_not_open():
    with Cluster(groups=1, settings={"trustedProxies": "127.0.0.1"}) as cluster:
        cluster.wait_ready()
        for node in cluster.nodes:
            cluster.stop(node)
        shutil.rmtree(cluster.data(1))
        cluster.start(1)

        def explains(*pieces):
            with (through(cluster.address(1, "broker-a"), None, *pieces) as connection,
                  pytest.raises(ConnectionError) as error):
                call(connection, Request.RAFTMQ_STATUS)
            return "waits for the other members" in str(error.value)

        wait_for("the port", explains)
        assert explains(V2)


def test_one_users_failed_logins_delay_only_that_user(cluster):
    """Without a PROXY header, all clients of a balancer have one address."""
    address = cluster.address(1, "broker-b")
    cluster.add_user("stale", "Pub", "Topic:T")
    guessers = [through(address, "stale", secret="old") for _ in range(100)]
    began = time.monotonic()
    for guesser in guessers:
        signed = guesser.sign(send_fields("T", 0, {}), b"x")
        guesser.send_raw(encode(Request.SEND_MESSAGE_V2, signed, b"x") * 100)

    def guesses():
        return sum(row["count"] for row in json.loads(
            cluster.cli("rejection", "list", "-ojson", "--user", "stale")))

    wait_for("the allowance to be used up", lambda: guesses() > 256)
    for _ in range(20):
        assert send(through(address, "admin")).code == 0
    # Had those 20 waited in line with the 100, many more guesses would have been checked by now.
    assert guesses() < min(256 + 20 * (time.monotonic() - began) + 20, 1000)
    for guesser in guessers:
        guesser.close()
