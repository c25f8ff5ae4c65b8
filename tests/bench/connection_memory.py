"""The memory that an idle client connection takes on a node, after one request.

    python3 -m tests.bench.connection_memory

broker/host/rules/connection_bytes.h counts connections by these figures."""

import contextlib
import json
import resource
import socket
import ssl
import struct

from tests.bench import machine, report
from tests.integration.remoting import encode
from tests.testkit.cluster import Cluster
from tests.testkit.codes import Request

WARM_UP, COUNT = 300, 1500
DATA, HEADERS, SETTINGS = 0, 1, 4
END_STREAM, END_HEADERS = 1, 4


def http2_frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return struct.pack(">IBBI", len(payload), kind, flags, stream)[1:] + payload


def route_query(client: str) -> bytes:
    fields = {":method": "POST", ":scheme": "http", ":authority": "broker",
              ":path": "/apache.rocketmq.v2.MessagingService/QueryRoute",
              "content-type": "application/grpc", "x-mq-client-id": client}
    # HPACK's literals with indexing, so that the node fills its table as it does for an SDK.
    block = b"".join(b"\x40" + bytes([len(name)]) + name.encode() + bytes([len(value)])
                     + value.encode() for name, value in fields.items())
    return (b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + http2_frame(SETTINGS, 0, 0, b"")
            + http2_frame(HEADERS, END_HEADERS, 1, block)
            + http2_frame(DATA, END_STREAM, 1, b"\0\0\0\0\5\x0a\x03\x12\x01T"))


def heartbeat(client: str) -> bytes:
    body = {"clientID": client, "producerDataSet": [{"groupName": "shop"}]}
    return encode(Request.HEART_BEAT, {}, json.dumps(body).encode().ljust(700))


def kilobytes_each(grpc: bool, tls: bool) -> float:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with Cluster(1, 1, grpc=True) as cluster, contextlib.ExitStack() as stack:
        cluster.wait_ready()
        cluster.create_topic("T", 1)
        port = (cluster.node_settings[1]["grpcServerPort"] if grpc
                else int(cluster.address(1, "broker-a").split(":")[1]))

        def megabytes_after(numbers: range) -> float:
            for number in numbers:
                connection = socket.create_connection(("127.0.0.1", port))
                connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                connection = stack.enter_context(
                    context.wrap_socket(connection) if tls else connection)
                connection.sendall((route_query if grpc else heartbeat)(f"client-{number}"))
                connection.recv(4096)
            return machine.private_megabytes(cluster.processes["node-1"].pid)

        before = megabytes_after(range(WARM_UP))
        return (megabytes_after(range(WARM_UP, WARM_UP + COUNT)) - before) * 1000 / COUNT


def main() -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    print(report.table({
        f"{protocol}, kB": {"Plain": kilobytes_each(protocol == "gRPC", False),
                            "TLS": kilobytes_each(protocol == "gRPC", True)}
        for protocol in ("Remoting", "gRPC")}))


if __name__ == "__main__":
    main()
