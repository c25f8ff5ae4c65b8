"""Ports for servers under test."""

import os
import socket

from tests.testkit.lane import LANES, lane

PORTS_IN_LANE = 20000 // LANES
VIP_DISTANCE = 2  # A broker also listens this far below its client port.
# Clusters from `cluster init` have these in every lane, each on its own loopback addresses. Apache's
# servers listen on all addresses, and would take them away.
DEFAULT_RAFT_PORTS = range(20900, 21100)
_next_run = os.getpid() * 131 % PORTS_IN_LANE


def port_run(length):
    """`length` consecutive free ports, below the range from which the kernel gives ports to whoever
    connects: it may give one away between this and the server's start."""
    global _next_run
    length += VIP_DISTANCE
    first = 12000 + PORTS_IN_LANE * lane()
    for _ in range(2000):
        # One cursor for all lengths: a run that is not bound yet still looks free.
        if _next_run + length > PORTS_IN_LANE:
            _next_run = 0
        start = first + _next_run
        _next_run += length
        if all(_is_free(start + i) for i in range(length)):
            return start + VIP_DISTANCE
    raise RuntimeError("no free ports")


def _is_free(port):
    if port in DEFAULT_RAFT_PORTS:
        return False
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
        return True
