"""The rows that applications cause: through remoting, gRPC and libraftmq."""

import itertools
import json
import time
from collections.abc import Iterator

from tests.bench.wide import stock, timing
from tests.bench.wide.driver import Failed
from tests.bench.wide.rows import Row, Turn
from tests.integration.cluster import NotInTime
from tests.testkit.clients.operations import call
from tests.testkit.cluster import wait_for
from tests.testkit.codes import Request
from tests.testkit.sizes import MIB

REMOTING, GRPC = "remoting", "gRPC"
BOTH = (REMOTING, GRPC)
READS = {"backlog", "key", "id", "time"}
TYPED = {"fifo", "priority", "lite", "transaction", "delay"}
SERIALS = itertools.count()
FIRST_RESULT_SECONDS = 90

# Title, interfaces, the driver's kind of load, threads, and any pace and body size. The busy loads
# come first, since a JVM compiles only what it runs often.
LOADS = [
    ("32 senders", BOTH, "send", 32),
    ("Delayed messages", BOTH, "delay", 32), ("Recalls", BOTH, "recall", 32),
    ("Transactions", BOTH, "transaction", 32), ("Push consumer", BOTH, "push", 32),
    ("Pop consumer", BOTH, "pop", 32), ("Tag filter", BOTH, "tag", 32),
    ("SQL92 filter", BOTH, "sql", 32), ("FIFO", BOTH, "fifo", 32),
    ("Retries", BOTH, "retry", 8, 200), ("Priority", (GRPC,), "priority", 32),
    ("Lite topics", (GRPC,), "lite", 32), ("Request and reply", (REMOTING,), "request", 32),
    ("Reading a backlog", (REMOTING,), "backlog", 8), ("Look-up by key", (REMOTING,), "key", 8),
    ("Look-up by offset id", (REMOTING,), "id", 8), ("Offset by time", (REMOTING,), "time", 8),
    ("One sender", BOTH, "send", 1), ("Batches of 32", (REMOTING,), "batch", 8),
    ("Bodies of 128 KiB", BOTH, "send", 8, 50, MIB // 8),
    ("Bodies of 2 MiB", BOTH, "send", 4, 4, 2 * MIB),
]


def create(turn: Turn, interface: str, kind: str) -> tuple[str, str]:
    """A new topic and consumer group, so that no load meets another's backlog."""
    site, name = turn.site, f"{kind}-{next(SERIALS)}"
    topic = stock.TOPIC if kind in READS else name
    if kind not in READS:
        typed = "delay" if kind == "recall" else kind
        site.create_topic(topic, "-q", str(stock.QUEUES), *(
            ["--type", typed if typed in TYPED else "normal"] if interface == GRPC else []))
    site.cli("group", "create", name, *["--orderly"] * (kind in ("fifo", "lite")),
             *["-A", f"+lite.bind.topic={topic}"] * (kind == "lite"))
    for broker in site.brokers if (interface, kind) == (REMOTING, "pop") else ():
        with site.connect(broker) as leader:
            call(leader, Request.SET_MESSAGE_REQUEST_MODE, {
                "topic": topic, "consumerGroup": name, "mode": "POP", "popShareQueueNum": 0})
    return topic, name


def stock_client(title: str, interface: str, kind: str, threads: int, pace: int = 0,
                 body: int = 0) -> Row:
    def measure(turn: Turn) -> timing.Figures:
        driver = turn.site.driver

        def work() -> int:
            before, failed_before, _ = driver.count()
            time.sleep(turn.seconds)
            done, failed, error = driver.count()
            if (failed - failed_before) * 100 > done - before:
                raise Failed(error)
            return done - before

        names = create(turn, interface, kind)
        try:
            driver(interface, kind, *names, threads, pace, body or turn.sizes.body)
            wait_for("a result", lambda: driver.count()[0], FIRST_RESULT_SECONDS)
            # Consumers find their queues, and the first delays end.
            time.sleep(max(turn.seconds, turn.warm_up))
            if pace:  # Until it has caught up with its slow start.
                wait_for("the pace", lambda: work() < 1.2 * pace * turn.seconds, 90)
            return timing.median_window(turn.site, work)
        except NotInTime as error:
            raise Failed(f"no result; {driver.count()[2]}") from error
        finally:
            driver("stop")

    return Row(title, interface, measure, on_apache=True, paced=pace > 0)


def library(title: str, verb: str) -> Row:
    """`raftmq bench` is libraftmq's application. Its own CPU time is left out."""
    def measure(turn: Turn) -> timing.Figures:
        site, reads = turn.site, verb in ("pull", "pop")
        figures = []

        def work() -> int:
            topic, group = create(turn, REMOTING, "backlog" if reads else verb)
            used = site.cpu_seconds()
            result = json.loads(site.cli(
                "bench", verb, "-T", topic, "-g", group, "-s", str(round(turn.seconds * 2)),
                "-ojson", *([] if reads else ["-w", "0", "-d", "16", "-S", str(turn.sizes.body)])))
            figures.append(timing.Figures(result["messagesPerSecond"],
                                          (site.cpu_seconds() - used) * 1e6 / result["messages"]))
            return int(result["messages"])

        timing.warm_up(site, work)
        return figures[-1]

    return Row(title, "libraftmq", measure, on_apache=True)


def rows() -> Iterator[Row]:
    for title, interfaces, *load in LOADS:
        yield from (stock_client(title, interface, *load) for interface in interfaces)
    for title, verb in (("Pipelined sends", "send"), ("Transactions", "txn"),
                        ("Reading a backlog", "pull"), ("Pop consumer", "pop")):
        yield library(title, verb)
