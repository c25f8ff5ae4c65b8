"""The programs that put a workload on a system. Each prints a line of JSON for each window, as
`raftmq bench --interval` does."""

import contextlib
import json
import os
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import jars
import machine
from systems import CLI, START_SECONDS, System
from windows import Load, merge
from workloads import BACKLOG_TOPIC, Kind, Workload

UNTIL_KILLED = "--seconds=3600"
MESSAGES_PER_PULL = 32
JVM_OPTIONS = ("-Xms1g", "-Xmx1g", "-XX:+UseParallelGC")


def bench(system: System, verb: str, topic: str, *options: str) -> list[str]:
    signed = [f"--credentials={system.credentials}"] if system.credentials else []
    return [CLI, "bench", verb, f"--topic={topic}", f"--namesrv={system.address}", "--output=json",
            *signed, *options]


def remoting_commands(system: System, workload: Workload, window: int) -> list[list[str]]:
    options = [UNTIL_KILLED, f"--interval={window}", f"--connections={workload.connections}"]
    options += [f"--depth={workload.depth}"] if workload.depth else []
    options += [f"--batch={workload.batch}"] if workload.batch > 1 else []
    if workload.kind in (Kind.PULL, Kind.POP):
        return [bench(system, workload.kind.value, BACKLOG_TOPIC, *options, "--repeat")]
    options += ["--warmup=0", f"--size={workload.size}", f"--rate={workload.rate}"]
    return [bench(system, workload.kind.value, topic, *options) for topic in workload.topic_names]


def java_commands(system: System, workload: Workload, window: int) -> list[list[str]]:
    library, driver, address = ((jars.GRPC, "GrpcDriver", system.grpc_address)
                                if workload.kind is Kind.GRPC else
                                (jars.KAFKA, "KafkaDriver", system.address))
    in_flight = workload.connections * workload.depth * workload.batch
    return [["java", *JVM_OPTIONS, f"-Duser.home={system.directory}",
             f"-Dlinger.ms={workload.kafka_linger_ms}", "-cp", jars.class_path(library), driver,
             address, workload.topic_names[0],
             *map(str, (workload.size, in_flight, workload.rate, window))]]


@contextlib.contextmanager
def running(system: System, command: list[str]) -> Iterator[subprocess.Popen[bytes]]:
    # gRPC would use a configured HTTP proxy.
    environment = {key: value for key, value in os.environ.items() if "proxy" not in key.lower()}
    with Path(system.directory, "driver.log").open("ab") as log, subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log,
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
    latency = line["latencyMs"]
    return Load(line["messagesPerSecond"], line["failed"], latency["p50"], latency["p99"],
                latency["max"])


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
    """Pulls the backlog again and again, each time after evicting it from the page cache."""

    def __init__(self, system: System, messages_per_second: int) -> None:
        super().__init__()
        self.pace = f"--rate={messages_per_second // MESSAGES_PER_PULL}"
        self.system = system
        self.files = {str(path) for path in Path(system.directory).resolve().rglob("*")
                      if path.is_file() and path.stat().st_size >= machine.MIB}
        self.ending = threading.Event()
        self.error: Exception | None = None
        self.messages = 0
        self.taken = (0, time.monotonic())

    def run(self) -> None:
        try:
            while not self.ending.is_set():
                machine.evict(self.files, self.system.pids)
                self._read_once()
        except (OSError, RuntimeError) as error:
            self.error = error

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


@contextlib.contextmanager
def driving(system: System, workload: Workload, window: int,
            java: bool) -> Iterator[Callable[[], Load]]:
    """Runs the load. The function that it yields waits for the end of the next window."""
    if workload.kind is Kind.IDLE:
        yield lambda: time.sleep(window) or Load()
        return
    if workload.backlog:
        fill(system, workload.backlog)
    with contextlib.ExitStack() as stack:
        reader = ColdReader(system, workload.cold_rate) if workload.cold_reader else None
        if reader:
            reader.start()
            stack.callback(reader.join)
            stack.callback(reader.ending.set)
        commands = (java_commands if java else remoting_commands)(system, workload, window)
        drivers = [stack.enter_context(running(system, command)) for command in commands]

        def next_load() -> Load:
            load = merge([read_load(driver) for driver in drivers])
            return Load(**vars(load) | {"backlog_rate": reader.rate()}) if reader else load

        yield next_load
