"""Compares raftmq's gRPC port with Apache's proxy. test_differential.py runs this in the Python
SDK's venv, in a private network namespace.

    differential.py [CASE...]    prints each unlisted difference, and fails if there is one
"""

import concurrent.futures
import contextlib
import socket
import sys
import time
import traceback

from tests.interop.grpc.cases import PHASES
from tests.interop.grpc.sides import BROKERS, Side
from tests.testkit.apache.apache_proxy import ApacheProxy
from tests.testkit.apache.grpc_differences import INTENDED
from tests.testkit.cluster import Cluster


class Raftmq(Cluster):
    """One node, because an election beside four busy JVMs would repeat sends at random."""

    def __init__(self):
        super().__init__(1, list(BROKERS), secured=True, grpc=True, settings={
            "logSizeMax": "64MiB", "checkpointIntervalMs": 200, "diskStallTimeoutMs": 60000})

    def open(self, address, timeout=60.0):
        return super().open(address, timeout)

    def shorten_retention(self, broker):
        """logSizeMax does that already."""


def observe(case, side):
    """A case that fails is a result too, and never equals the other side's."""
    found, began = {}, time.monotonic()
    try:
        for name, result in case(side):
            found[name] = result
    except Exception:
        found[f"the end of {case.__name__}"] = f"{side.system}: {traceback.format_exc()}"
    print(f"{case.__name__} on {type(side.system).__name__}: {time.monotonic() - began:.0f} s",
          file=sys.stderr, flush=True)
    return found


def run(phase, sides):
    with concurrent.futures.ThreadPoolExecutor(len(sides) * len(phase)) as pool:
        jobs = [[pool.submit(observe, case, side) for case in phase] for side in sides]
    return [{name: result for job in own for name, result in job.result().items()} for own in jobs]


def problems(theirs, ours, complete):
    listed = {name: (apache, raftmq) for row in INTENDED for name, apache, raftmq in row.observed}
    for name in {**theirs, **ours, **(listed if complete else {})}:
        pair = theirs.get(name, "no result"), ours.get(name, "no result")
        if name in listed and pair != listed[name]:
            yield f"{name}: not as listed\n  Apache: {pair[0]!r}\n  raftmq: {pair[1]!r}"
        elif name not in listed and pair[0] != pair[1]:
            yield f"{name}\n  Apache: {pair[0]}\n  raftmq: {pair[1]}"


def main(wanted):
    if [name for _, name in socket.if_nameindex() if name != "lo"]:
        return "Apache's proxy listens on all interfaces: run this in a network namespace"
    theirs, ours = {}, {}
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(Raftmq())
        apache = stack.enter_context(ApacheProxy(BROKERS))
        sides = Side(apache, drops_receives=True), Side(cluster, "admin")
        cluster.wait_ready()
        for side in sides:
            stack.callback(side.close)
        for phase in PHASES:
            cases = [case for case in phase if not wanted or case.__name__ in wanted]
            for results, found in zip((theirs, ours), run(cases, sides) if cases else ({}, {}),
                                      strict=True):
                results.update(found)
        print(cluster.log(1), file=sys.stderr)
    found = list(problems(theirs, ours, not wanted))
    print(*found, f"{len(ours)} results, {len(found)} unlisted differences", sep="\n")
    return 1 if found or not ours else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
