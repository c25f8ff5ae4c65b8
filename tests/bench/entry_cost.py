"""Counts what one small log entry costs a leader and a follower, beside the least that it must.

    python3 -m tests.bench.entry_cost [FOLDER]     FOLDER has another raftmq-broker

One sender waits for each signed send of 1 KiB, so every message is one entry. The broker group is
secured, and has just two replicas, so the follower gets each entry by itself. It needs root,
and the packages linux-perf and valgrind."""

import argparse
import contextlib
import os
import re
import struct
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

from tests.bench import compare, report, systems
from tests.integration.remoting import send_fields
from tests.testkit.cluster import Cluster

GROUP, TOPIC = "broker-a", "load"
NODES = {"Leader": 1, "Follower": 2}
BODY = os.urandom(1024)
WARM_UP_SENDS, SENDS = 300, 300
ROUNDS = 5  # The lowest count is taken, since a checkpoint or a handshake falls into some rounds.
COUNTER = compare.RELEASE.parent / "tests/libraftmq_memory_counts.so"
CALLS = {"Socket reads": ("read",), "Socket writes": ("write", "writev"),
         "File writes": ("pwritev",), "Syncs": ("fdatasync",), "`epoll_wait`": ("epoll_wait",),
         "`epoll_ctl`": ("epoll_ctl",), "`futex`": ("futex",)}
# Of the leader and the follower. README.md gives the reasons.
FLOOR = {"System calls": (7, 5), "Socket reads": (2, 1), "Socket writes": (2, 1),
         "File writes": (1, 1), "Syncs": (1, 1), "`epoll_wait`": (1, 1), "`epoll_ctl`": (0, 0),
         "`futex`": (0, 0), "Context switches": (3, 3), "Allocations": (1, 1),
         "KiB copied": (2, 1)}

Counts = dict[str, dict[int, float]]  # {figure: {node: total}}


class Wrapped(Cluster):
    """`wrapper` returns the words before a node's command, given a file for its results."""

    def __init__(self, folder: str, wrapper: Callable[[Path], list[str]]) -> None:
        super().__init__(len(NODES), 1, secured=True, settings={"electionTimeoutMs": 3000})
        self.broker_program = os.path.join(folder, "raftmq-broker")
        self.wrapper = wrapper

    def results(self, node: int) -> Path:
        return Path(self.directory, f"counts-{node}")

    def pid(self, node: int) -> int:
        return self.processes[f"node-{node}"].pid

    def node_arguments(self, node: int) -> list[str]:
        return self.wrapper(self.results(node)) + super().node_arguments(node)

    def send(self, count: int) -> None:
        with self.connect(GROUP, NODES["Leader"]) as leader:
            for _ in range(count):
                leader.send(send_fields(TOPIC, 0, {"UNIQ_KEY": os.urandom(16).hex()}), BODY)


@contextlib.contextmanager
def warm(folder: str, wrapper: Callable[[Path], list[str]]) -> Iterator[Wrapped]:
    with Wrapped(folder, wrapper) as cluster:
        systems.wait_ready(cluster)
        cluster.create_topic(TOPIC, 1)
        cluster.send(WARM_UP_SENDS)
        yield cluster
        if cluster.leader(GROUP) != NODES["Leader"]:
            raise RuntimeError("the leader has changed")


def count_in_kernel(cluster: Wrapped, node: int) -> dict[str, float]:
    events = {"System calls": ["raw_syscalls:sys_enter"],
              **{name: [f"syscalls:sys_enter_{call}" for call in calls]
                 for name, calls in CALLS.items()}, "Context switches": ["context-switches"]}
    wanted = ",".join(event for each in events.values() for event in each)
    # perf counts while its command runs, and that echoes a line to show that it has begun.
    with subprocess.Popen(["perf", "stat", "-x,", "-e", wanted, "-p", str(cluster.pid(node)), "--",
                           "sh", "-c", "echo; cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, text=True) as perf:
        perf.stdout.readline()
        cluster.send(SENDS)
        output = perf.communicate()[1]
    found = {event: int(count) for count, event in re.findall(r"(?m)^(\d+),,([^,]+)", output)}
    if not found:
        raise RuntimeError(f"perf counted nothing: {output}")
    return {name: sum(found[event] for event in each) for name, each in events.items()}


def count_natively(folder: str) -> Counts:
    def preload(results: Path) -> list[str]:
        results.write_bytes(bytes(16))
        return ["env", f"LD_PRELOAD={COUNTER}", f"RAFTMQ_COUNTS={results}"]

    counts: Counts = {}
    with warm(folder, preload) as cluster:
        for node in [*NODES.values()] * ROUNDS:
            before = struct.unpack("2Q", cluster.results(node).read_bytes())
            cluster.send(SENDS)
            after = struct.unpack("2Q", cluster.results(node).read_bytes())
            found = count_in_kernel(cluster, node) | {
                "Allocations": after[0] - before[0], "KiB copied": (after[1] - before[1]) / 1024}
            for name, total in found.items():
                lowest = counts.setdefault(name, {})
                lowest[node] = min(total, lowest.get(node, total))
    return counts


def total_of(dump: str) -> int:
    return int(re.search(r"(?m)^totals: (\d+)", dump)[1])


def count_instructions(folder: str, profiles: Path | None) -> Counts:
    def callgrind(results: Path) -> list[str]:
        return ["valgrind", "-q", "--tool=callgrind", "--instr-atstart=no",
                f"--callgrind-out-file={results}"]

    def control(option: str) -> None:
        subprocess.run(["callgrind_control", option,
                        *(str(cluster.pid(node)) for node in NODES.values())],
                       check=True, capture_output=True)

    with warm(folder, callgrind) as cluster:
        control("--instr=on")
        cluster.send(WARM_UP_SENDS)
        control("--zero")
        for _ in range(ROUNDS):
            cluster.send(SENDS)
            control("--dump")
        dumps = {node: min((Path(f"{cluster.results(node)}.{number + 1}").read_text()
                            for number in range(ROUNDS)), key=total_of) for node in NODES.values()}
    for role, node in NODES.items() if profiles else ():
        (profiles / f"callgrind.{role.lower()}").write_text(dumps[node])
    return {"Instructions": {node: total_of(dump) for node, dump in dumps.items()}}


def table(counts: Counts) -> str:
    def cells(name: str) -> Iterator[str]:
        for node, floor in zip(NODES.values(), FLOOR.get(name, "––"), strict=True):
            yield report.number(round(counts[name][node] / SENDS, 1))
            yield str(floor)

    return report.markdown(["Per entry", "Leader", "Floor", "Follower", "Floor"],
                           [[name, *cells(name)] for name in counts])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", nargs="?", default=str(compare.RELEASE))
    parser.add_argument("--profiles", type=Path, metavar="FOLDER",
                        help="keep callgrind's profiles there")
    options = parser.parse_args()
    compare.output("deploy/build", "release", "programs", "raftmq_memory_counts")
    content = table(count_natively(options.folder)
                    | count_instructions(options.folder, options.profiles))
    print(content)


if __name__ == "__main__":
    main()
