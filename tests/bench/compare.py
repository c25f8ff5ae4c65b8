#!/usr/bin/env python3
"""Measures raftmq and Apache RocketMQ in turns, and writes raftmq's figures into
docs/performance.md. Needs an idle machine, Java, Maven, 12 GB of memory and 50 GB of disk."""

import argparse
import collections
import contextlib
import json
import mmap
import os
import signal
import statistics
import subprocess
import tempfile
import time

import report
import systems
from load import ROOT, begin, processor_seconds, resident_mb, result

APACHE_WARM_UP_SECONDS = 30
BACKLOG_MESSAGES = 400_000
LATENCY = "end to end"
WORKLOADS = {
    "send, 8 connections × 128": ("send", {"connections": 8, "depth": 128}),
    "transactions, 8 × 64": ("txn", {"connections": 8, "depth": 64}),
    "send, 64 × 1": ("send", {"connections": 64, "depth": 1}),
    "batches of 32 × 100 B, 8 × 16": (
        "send",
        {"connections": 8, "depth": 16, "size": 100, "batch": 32},
    ),
    LATENCY: ("latency", {"connections": 2, "depth": 256, "rate": 2000}),
    "pull, cached": ("pull", {}),
}


def run(system, workload, seconds):
    verb, shape = WORKLOADS[workload]
    if verb == "pull":
        result(begin(system, verb, "backlog", seconds=seconds))  # Fills the page cache.
        return result(begin(system, verb, "backlog", seconds=seconds))
    return result(begin(system, verb, "load", seconds=seconds, warm_up=1, **shape))


def warm_up(system):
    """Runs every workload on a JVM, so that it has compiled them all."""
    stored = 0
    deadline = time.monotonic() + 20
    while stored < BACKLOG_MESSAGES:
        if time.monotonic() > deadline:
            print(f"the backlog has only {stored} messages")
            break
        with contextlib.suppress(RuntimeError):  # A cold JVM times out.
            load = begin(system, "send", "backlog", depth=4, batch=32, seconds=1, warm_up=0)
            stored += result(load)["messages"]
    if isinstance(system, systems.FullApache):
        for workload in WORKLOADS:
            with contextlib.suppress(RuntimeError):
                run(system, workload, APACHE_WARM_UP_SECONDS // len(WORKLOADS))


def disk_rates():
    """MB/s of direct 1 MiB writes, each synced: into new blocks, then over them again."""
    block = mmap.mmap(-1, 1 << 20)
    block.write(os.urandom(len(block)))
    size = 256 * len(block)
    rates = []
    with tempfile.NamedTemporaryFile() as file:
        direct = os.open(file.name, os.O_WRONLY | os.O_DIRECT)
        os.posix_fallocate(direct, 0, size)
        for _ in range(2):
            began = time.monotonic()
            for offset in range(0, size, len(block)):
                os.pwrite(direct, block, offset)
                os.fdatasync(direct)
            rates.append(size / 1e6 / (time.monotonic() - began))
        os.close(direct)
    return rates


def in_turns(contenders, measure, options, prepare=None):
    """{figure: {contender: [one value per round]}}; measure(system) yields (figure, value)."""
    found = collections.defaultdict(lambda: collections.defaultdict(list))
    with contextlib.ExitStack() as stack:
        for system in contenders.values():
            stack.enter_context(system)
            stack.callback(systems.send_signal, system, signal.SIGCONT)
            systems.create_topics(system)
            with systems.turn(system):
                if prepare:
                    prepare(system)
        for number in range(options.rounds):
            for name in list(contenders)[:: -1 if number % 2 else 1]:
                with systems.turn(contenders[name]):
                    for figure, value in measure(contenders[name]):
                        found[figure][name].append(value)
                        print(f"{name}: {figure}: {value:,.2f}", flush=True)
    return found


def workloads(names, seconds):
    def measure(system):
        for workload in names:
            try:
                measured = run(system, workload, seconds)
            except RuntimeError as error:
                print(f"{workload}: this turn has no result: {error}")
                continue
            if measured["failed"]:
                print(f"{workload}: failures {measured['failures']}")
            if workload == LATENCY:
                for percentile in ("p50", "p99", "p99.9"):
                    yield (
                        f"{LATENCY} at 2,000/s, {percentile} (ms)",
                        measured["latencyMs"][percentile],
                    )
            else:
                yield workload, measured["messagesPerSecond"]

    return measure


def brokers(options):
    contenders = {"raftmq ×3": systems.raftmq(), "raftmq ×1": systems.raftmq(1)}
    if options.baseline:
        contenders[report.BASELINE] = systems.raftmq(binaries=options.baseline)
    contenders.update(
        {
            "Apache async": systems.FullApache("ASYNC_FLUSH"),
            "Apache sync": systems.FullApache("SYNC_FLUSH"),
            "Apache DLedger ×3": systems.FullApache("ASYNC_FLUSH", 3),
        }
    )
    return contenders


def compare_brokers(options):
    rates = [workload for workload in WORKLOADS if workload != LATENCY]
    return in_turns(brokers(options), workloads(rates, options.seconds), options, warm_up)


def compare_latency(options):
    """On fresh brokers: after full load, Apache's consumers wait for its queue index."""

    def prepare(system):
        if isinstance(system, systems.FullApache):
            with contextlib.suppress(RuntimeError):
                run(system, LATENCY, APACHE_WARM_UP_SECONDS)

    return in_turns(brokers(options), workloads([LATENCY], options.seconds), options, prepare)


def compare_groups(options):
    def measure(cluster):
        time.sleep(2)  # Lets the cluster become idle.
        before = processor_seconds(cluster)
        time.sleep(2)
        yield "idle CPU of a node (%)", (processor_seconds(cluster) - before) / 2 / 3 * 100
        sent = result(
            begin(
                cluster,
                "send",
                "load",
                connections=15 // cluster.group_count,
                seconds=options.seconds,
                warm_up=1,
            )
        )
        yield "send, 15 connections × 64", sent["messagesPerSecond"]
        yield (
            "memory of a node (MB)",
            statistics.mean(resident_mb(cluster, n) for n in cluster.nodes),
        )

    contenders = {
        "1 group": systems.raftmq(),
        "15 groups": systems.raftmq(groups=15),
        "15 groups, memoryBudget=128MiB": systems.raftmq(groups=15, memoryBudget="128MiB"),
    }
    if options.baseline:
        contenders[report.BASELINE] = systems.raftmq(groups=15, binaries=options.baseline)
    return in_turns(contenders, measure, options)


def compare_distance(options):
    return in_turns(
        {"raftmq ×3": systems.Distant()},
        workloads(["send, 64 × 1", LATENCY], options.seconds),
        options,
    )


def measure_disk(options):
    new, again = zip(*(disk_rates() for _ in range(options.rounds)), strict=True)
    return {"synced writes of 1 MiB (MB/s)": {"new blocks": new, "rewritten": again}}


PARTS = {
    "disk": measure_disk,
    "brokers": compare_brokers,
    "latency": compare_latency,
    "groups": compare_groups,
    "distance": compare_distance,
}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--part", action="append", choices=PARTS, help="default: all")
    parser.add_argument("--rounds", type=int, default=3, help="turns of each system (3)")
    parser.add_argument("--seconds", type=int, default=2, help="of a workload in a turn (2)")
    parser.add_argument("--baseline", metavar="FOLDER", help="of another raftmq-broker to measure")
    options = parser.parse_args()
    for command in ("--preset release", "--build --preset release --target programs raftmq_fault"):
        subprocess.run(["cmake", *command.split()], cwd=ROOT, stdout=subprocess.DEVNULL, check=True)
    for part in options.part or PARTS:
        found = PARTS[part](options)
        with open(
            os.path.join(ROOT, "build", f"compare-{part}.json"), "w", encoding="utf-8"
        ) as raw:
            json.dump(found, raw)
        report.publish(part, found)


if __name__ == "__main__":
    main()
