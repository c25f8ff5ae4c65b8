"""Proxies in front of a cluster's servers, which record what one client asks of each."""

import contextlib
import json
import socket
import socketserver
import struct
import threading
import time
from typing import NamedTuple

from tests.integration.remoting import RESPONSE, Frame


class Request(NamedTuple):
    seconds: float  # Monotonic.
    server: str  # "nameserver", "leader" or "follower".
    frame: Frame


def frames(source):
    with contextlib.suppress(OSError), source.makefile("rb") as stream:
        while size := stream.read(4):
            yield size + stream.read(*struct.unpack(">I", size))


class Recorder(contextlib.ExitStack):
    """Stands in for the cluster: it has `namesrv` and `directory`. The leaders must stay."""

    def __init__(self, cluster):
        super().__init__()
        self.directory = cluster.directory
        self.requests = []
        self.proxies = {}
        for group in cluster.group_names:
            leader = cluster.wait_leader(group)
            for node in cluster.nodes:
                self._serve(cluster.address(node, group),
                            "leader" if node == leader else "follower")
        self.namesrv = self._serve(cluster.namesrv, "nameserver")

    def _serve(self, address, role):
        server = socketserver.ThreadingTCPServer(
            ("127.0.0.1", 0), lambda client, *_: self._record(client, address, role))
        server.daemon_threads = True
        self.enter_context(server)
        self.callback(server.shutdown)
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        self.proxies[address] = f"127.0.0.1:{server.server_address[1]}"
        return self.proxies[address]

    def _record(self, client, address, role):
        with socket.create_connection(address.split(":")) as server, contextlib.suppress(OSError):
            threading.Thread(target=self._respond, args=(server, client), daemon=True).start()
            for data in frames(client):
                end = 8 + int.from_bytes(data[5:8])
                frame = Frame(json.loads(data[8:end]), data[end:])
                if not frame.flag & RESPONSE:
                    self.requests.append(Request(time.monotonic(), role, frame))
                server.sendall(data)
            server.shutdown(socket.SHUT_RDWR)

    def _respond(self, server, client):
        with contextlib.suppress(OSError):
            for data in frames(server):
                rest = data[4:]
                for address, proxy in self.proxies.items():
                    rest = rest.replace(f'"{address}"'.encode(), f'"{proxy}"'.encode())
                client.sendall(struct.pack(">I", len(rest)) + rest)
