"""The programs that put a workload on a system. Each prints a line of JSON for each window, as
`raftmq bench --interval` does."""

import contextlib
import dataclasses
import json
import os
import subprocess
import threading
import time
from collections.abc import Iterator
from pathlib import Path

from tests.bench import jars
from tests.bench.small_cache import SmallCache
from tests.bench.systems import CLI, START_SECONDS, System
from tests.bench.windows import Load, merge
from tests.bench.workloads import BACKLOG_TOPIC, PACKED_SIZE, PACKED_TOPIC, Kind, Workload

UNTIL_KILLED = "--seconds=3600"
MESSAGES_PER_PULL = 32
JVM_OPTIONS = ("-Xms1g", "-Xmx1g", "-XX:+UseParallelGC")
JAVA_DRIVERS = {Kind.STOCK_GRPC: (jars.GRPC, "StockGrpcDriver"),
                Kind.STOCK_TXN: (jars.CLIENT, "StockDriver"),
                Kind.STOCK_SEND: (jars.CLIENT, "StockDriver")}


def bench(system: System, verb: str, topic: str, *options: str) -> list[str]:
    signed = [f"--credentials={system.credentials}"] if system.credentials else []
    return [CLI, "bench", verb, f"--topic={topic}", f"--namesrv={system.address}", "--output=json",
            *signed, *options]


def remoting_commands(system: System, workload: Workload, window: int) -> list[list[str]]:
    options = [UNTIL_KILLED, f"--interval={window}", f"--connections={workload.connections}"]
    options += [f"--depth={workload.depth}"] if workload.depth else []
    options += [f"--batch={workload.batch}"] if workload.batch > 1 else []
    options += ["--warmup=0", f"--size={workload.size}", f"--rate={workload.rate}"]
    return [bench(system, workload.kind.value, topic, *options) for topic in workload.topic_names]


def packed_command(system: System, workload: Workload) -> list[str]:
    return bench(system, "send", PACKED_TOPIC, UNTIL_KILLED, "--connections=1", "--depth=4",
                 f"--size={PACKED_SIZE}", f"--rate={workload.packed_rate}")


def java_commands(system: System, workload: Workload, window: int) -> list[list[str]]:
    library, driver = JAVA_DRIVERS.get(workload.kind, (jars.KAFKA, "KafkaDriver"))
    in_flight = workload.connections * workload.depth * workload.batch
    return [["java", *JVM_OPTIONS, f"-Duser.home={system.directory}",
             f"-Dlinger.ms={workload.kafka_linger_ms}", f"-Dcredentials={system.credentials}",
             f"-Dtransactions={workload.kind is Kind.STOCK_TXN}", "-cp", jars.class_path(library),
             driver, system.grpc_address if workload.kind.grpc else system.address,
             workload.topic_names[0], *map(str, (workload.size, in_flight, workload.rate, window))]]


@contextlib.contextmanager
def running(system: System, command: list[str]) -> Iterator[subprocess.Popen[bytes]]:
    # gRPC would use a configured HTTP proxy.
    environment = {key: value for key, value in os.environ.items() if "proxy" not in key.lower()}
    with Path(system.directory, "driver.log").open("ab") as log, subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log,
            env=environment) as process:
        try:
            yield process
        finally:
            process.kill()


def read_load(driver: subprocess.Popen[bytes]) -> Load:
    """Waits for the end of a window."""
    line = json.loads(driver.stdout.readline() or "{}")
    if "elapsedSeconds" not in line:
        raise RuntimeError("the driver has ended")
    latency, delivery = line["latencyMs"], line.get("deliveryMs", {})
    return Load(line["messagesPerSecond"], line["failed"], latency["p50"], latency["p99"],
                latency["max"], delivered_rate=line.get("deliveredPerSecond", 0),
                delivery_p50_ms=delivery.get("p50", 0), delivery_p99_ms=delivery.get("p99", 0),
                mean_ms=latency.get("mean", 0))


def fill(system: System, messages: int) -> None:
    """Stores about that many messages of 1 KiB. The pace keeps a fast system from overshooting."""
    command = bench(system, "send", BACKLOG_TOPIC, UNTIL_KILLED, "--interval=1", "--warmup=0",
                    "--depth=4", "--batch=32", f"--rate={messages // 32 // 5}")
    deadline = time.monotonic() + START_SECONDS
    with running(system, command) as driver:
        stored = 0.0
        while stored < messages * 0.95:
            stored += read_load(driver).rate
            if time.monotonic() > deadline:
                raise RuntimeError(f"the backlog has only {stored:.0f} messages")
    os.sync()


class ColdReader(threading.Thread):
    """Pulls the backlog again and again, while the page cache keeps little of it."""

    def __init__(self, system: System, messages_per_second: int) -> None:
        super().__init__()
        self.pace = f"--rate={messages_per_second // MESSAGES_PER_PULL}"
        self.system = system
        self.cache = SmallCache(system.directory, system.pids)
        self.ending = threading.Event()
        self.error: Exception | None = None
        self.messages = 0
        self.taken = (0, time.monotonic())

    def run(self) -> None:
        self.cache.start()
        try:
            while not self.ending.is_set():
                self.cache.rewind()
                self._read_once()
        except (OSError, RuntimeError) as error:
            self.error = error
        finally:
            self.cache.ending.set()
            self.cache.join()

    def _read_once(self) -> None:
        before = self.messages
        with running(self.system, bench(self.system, "pull", BACKLOG_TOPIC, UNTIL_KILLED,
                                        "--interval=1", self.pace)) as driver:
            for line in map(json.loads, driver.stdout):
                if "elapsedSeconds" not in line:
                    self.messages = before + line["messages"]
                    return
                self.messages += line["messages"]
                if self.ending.is_set():
                    return
        raise RuntimeError("the backlog could not be read")

    def rate(self) -> float:
        """Messages per second since the last call."""
        if self.error:
            raise self.error
        (messages, then), self.taken = self.taken, (self.messages, time.monotonic())
        return (self.taken[0] - messages) / (self.taken[1] - then)


@dataclasses.dataclass(frozen=True)
class Driving:
    """A running load. Without drivers, the system is idle."""

    window: int
    drivers: list[subprocess.Popen[bytes]]
    reader: ColdReader | None = None

    def next_load(self) -> Load:
        """Waits for the end of the next window."""
        if not self.drivers:
            time.sleep(self.window)
            return Load()
        load = merge([read_load(driver) for driver in self.drivers])
        return dataclasses.replace(load, backlog_rate=self.reader.rate()) if self.reader else load

    def set_rate(self, rate: int, senders: int | None = None) -> None:
        """Of a stock client: sends per second, or 0 for as many as possible. By default all its
        threads send."""
        for driver in self.drivers:
            driver.stdin.write(f"{rate} {senders or ''}\n".encode())
            driver.stdin.flush()


@contextlib.contextmanager
def driving(system: System, workload: Workload, window: int, java: bool) -> Iterator[Driving]:
    if workload.kind is Kind.IDLE:
        yield Driving(window, [])
        return
    if workload.backlog:
        fill(system, workload.backlog)
    with contextlib.ExitStack() as stack:
        reader = ColdReader(system, workload.cold_rate) if workload.cold_reader else None
        if reader:
            reader.start()
            stack.callback(reader.join)
            stack.callback(reader.ending.set)
        if workload.packed_rate:
            stack.enter_context(running(system, packed_command(system, workload)))
        commands = (java_commands if java else remoting_commands)(system, workload, window)
        yield Driving(window, [stack.enter_context(running(system, each)) for each in commands],
                      reader)
