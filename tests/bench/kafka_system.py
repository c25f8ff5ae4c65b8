"""Apache Kafka as a system under test: three KRaft nodes, each a broker and a controller."""

import contextlib
import socket
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

from tests.bench import jars
from tests.bench.systems import RETAINED_BYTES, START_SECONDS, System, discard
from tests.bench.workloads import Workload
from tests.integration.ports import port_run
from tests.testkit.cluster import wait_for

CLUSTER_ID = "raftmqBenchmarkKafka0w"
# Those of its bin/kafka-run-class.sh, with three times the default heap.
JVM_OPTIONS = ("-Xms3g", "-Xmx3g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20",
               "-XX:InitiatingHeapOccupancyPercent=35", "-XX:+ExplicitGCInvokesConcurrent",
               "-XX:MaxInlineLevel=15")
QUICK_JVM = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")


def configure(home: Path, node: int, ports: dict[int, int], partitions: int) -> Path:
    settings = {
        "process.roles": "broker,controller", "node.id": node, "log.dirs": home / f"data-{node}",
        "controller.quorum.voters": ",".join(f"{n}@127.0.0.1:{p + 1}" for n, p in ports.items()),
        "listeners": f"PLAINTEXT://127.0.0.1:{ports[node]},"
                     f"CONTROLLER://127.0.0.1:{ports[node] + 1}",
        "controller.listener.names": "CONTROLLER",
        "num.partitions": partitions, "default.replication.factor": 3, "min.insync.replicas": 2,
        "socket.send.buffer.bytes": -1, "socket.receive.buffer.bytes": -1,  # The kernel tunes them.
        "replica.socket.receive.buffer.bytes": -1,
        "log.retention.bytes": RETAINED_BYTES // partitions, "log.segment.bytes": 128 << 20,
        "log.retention.check.interval.ms": 2000, "log.initial.task.delay.ms": 2000,
        "log.segment.delete.delay.ms": 1000,
    }
    path = home / f"node-{node}.properties"
    path.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    return path


def java(home: Path, name: str, options: tuple[str, ...],
         *arguments: str | Path) -> subprocess.Popen[bytes]:
    with (home / f"{name}.log").open("ab") as log:
        return subprocess.Popen(["java", *options, "-cp", jars.class_path(jars.KAFKA), *arguments],
                                stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=home)


def listens(port: int) -> bool:
    with socket.create_connection(("127.0.0.1", port)):
        return True


@contextlib.contextmanager
def kafka(workload: Workload) -> Iterator[System]:
    """The driver creates the topic."""
    home = Path(tempfile.mkdtemp(prefix="raftmq-kafka-"))
    ports = {node: port_run(2) for node in (1, 2, 3)}
    processes: list[subprocess.Popen[bytes]] = []
    failed = True
    try:
        files = {node: configure(home, node, ports, workload.queues) for node in ports}
        processes += [java(home, f"node-{node}", QUICK_JVM, "kafka.tools.StorageTool", "format",
                           "-t", CLUSTER_ID, "-c", file) for node, file in files.items()]
        if any(process.wait(START_SECONDS) for process in processes):
            raise RuntimeError("Kafka's storage could not be formatted")
        processes[:] = [java(home, f"node-{node}", JVM_OPTIONS, "kafka.Kafka", file)
                        for node, file in files.items()]
        system = System(str(home), processes, [],
                        ",".join(f"127.0.0.1:{port}" for port in ports.values()))
        wait_for("Kafka", lambda: system.pids and all(map(listens, ports.values())), START_SECONDS)
        yield system
        failed = False
    finally:
        discard(str(home), processes, failed)
