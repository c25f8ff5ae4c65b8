"""The benchmark's matrix: which loads there are, and which systems run each."""

import dataclasses
import enum

RAFTMQ, BASELINE, SINGLE = "raftmq3", "baseline", "raftmq1"
APACHE, APACHE_REPLICATED, KAFKA = "apache1", "apache3", "kafka3"
DLEDGER = "dledger3"
SYSTEMS = {RAFTMQ: "raftmq ×3", BASELINE: "baseline ×3", APACHE_REPLICATED: "RocketMQ ×3",
           KAFKA: "Kafka ×3", SINGLE: "raftmq ×1", APACHE: "RocketMQ ×1",
           DLEDGER: "RocketMQ with DLedger ×3"}
STOCK_THREADS = 32
PACED_RATE = 1000  # Of a stock client, per second, after it has run flat out.


class Kind(enum.Enum):
    """The first three are verbs of `raftmq bench`."""

    SEND = "send"
    TXN = "txn"
    LATENCY = "latency"
    IDLE = "idle"
    STOCK_TXN = "stock transactions"
    STOCK_SEND = "stock sends"
    STOCK_GRPC = "stock gRPC transactions"

    @property
    def stock(self) -> bool:
        """Apache's Java clients at their defaults: synchronous senders and a push consumer."""
        return self in (Kind.STOCK_TXN, Kind.STOCK_SEND, Kind.STOCK_GRPC)

    @property
    def grpc(self) -> bool:
        return self is Kind.STOCK_GRPC


@dataclasses.dataclass(frozen=True)
class Workload:
    title: str
    kind: Kind
    others: tuple[str, ...] = ()  # Systems besides RAFTMQ and BASELINE.
    connections: int = 0  # To each broker group, for each topic.
    depth: int = 0  # Requests in flight on each.
    size: int = 1024
    batch: int = 1
    rate: int = 0  # Requests per second; 0: a closed loop.
    topics: int = 1
    queues: int = 8  # Of each topic in each broker group.
    backlog: int = 0  # Messages that are stored first.
    cold_reader: bool = False  # A consumer reads the backlog from the disk meanwhile.
    cold_rate: int = 0  # Its messages per second; 0: as many as it can.
    packed_rate: int = 0  # Large messages per second that outlast their segments meanwhile.
    groups: int = 1
    secured: bool = False
    distant: bool = False
    kafka_linger_ms: int = 0  # The value at which its producer did best.
    length: float = 1  # Multiplies the measured time.
    optional: tuple[str, ...] = ()  # Systems that are measured only on request, to save time.

    @property
    def systems(self) -> tuple[str, ...]:
        return (RAFTMQ, BASELINE, *self.others, *self.optional)

    @property
    def topic_names(self) -> list[str]:
        return [f"load-{number}" for number in range(self.topics)]


BACKLOG_TOPIC, PACKED_TOPIC = "backlog", "kept"
PACKED_SIZE = 1 << 20
CONSUMER_GROUP = "load"  # As in Application.java.
ALL = (APACHE, APACHE_REPLICATED, KAFKA)


def stock(title: str, kind: Kind, others: tuple[str, ...] = (), groups: int = 3,
          secured: bool = False) -> Workload:
    return Workload(title, kind, others, 1, STOCK_THREADS, groups=groups, secured=secured,
                    optional=(DLEDGER,) if APACHE in others else ())


WORKLOADS = {
    "stock": stock("Transactions", Kind.STOCK_TXN, (APACHE, APACHE_REPLICATED), secured=True),
    "stock-send": stock("Plain sends", Kind.STOCK_SEND, (APACHE,), secured=True),
    "stock-grpc": stock("gRPC transactions", Kind.STOCK_GRPC, (APACHE, APACHE_REPLICATED),
                        secured=True),
    "stock-one": stock("Transactions", Kind.STOCK_TXN, (SINGLE,), groups=1),
    # Longer, because an index that compacts does so late and seldom.
    "batch": Workload("batches of 32 × 100 B, 8 × 16", Kind.SEND, ALL, 8, 16, size=100, batch=32,
                      length=1.5, kafka_linger_ms=1, optional=(SINGLE,)),
    "sync": Workload("send, 64 × 1", Kind.SEND, ALL, 64, 1, kafka_linger_ms=1, optional=(SINGLE,)),
    "pipelined": Workload("send, 8 × 128", Kind.SEND, ALL, 8, 128, optional=(SINGLE,)),
    "txn": Workload("transactions, 8 × 64", Kind.TXN, (APACHE, APACHE_REPLICATED), 8, 64,
                    optional=(SINGLE,)),
    "queues": Workload("send to 10,000 queues, 10 × 100", Kind.SEND, (), 1, 100, topics=10,
                       queues=1000, optional=(APACHE,)),
    "groups1": Workload("send to 1 group, 15 × 64", Kind.SEND, (), 15, 64),
    "groups15": Workload("send to 15 groups, 15 × 64", Kind.SEND, (), 1, 64, groups=15),
    "open": Workload("send to 3 open groups, 12 × 64", Kind.SEND, (), 4, 64, groups=3),
    "secured": Workload("send to 3 secured groups, 12 × 64", Kind.SEND, (), 4, 64, groups=3,
                        secured=True),
    "distant-sync": Workload("send, 64 × 1, replicas 2 ms apart", Kind.SEND, (), 64, 1,
                             distant=True),
    "latency": Workload("end to end at 2,000/s", Kind.LATENCY, (), 2, 256, rate=2000,
                        optional=(SINGLE, APACHE, APACHE_REPLICATED, KAFKA)),
    "distant-latency": Workload("end to end at 2,000/s, replicas 2 ms apart", Kind.LATENCY, (), 2,
                                256, rate=2000, distant=True),
    # The reader shares the cores and the disk, so only equal read rates compare like with like.
    "cold": Workload("send at 2,000/s beside a cold read of 100,000/s", Kind.SEND, (APACHE,), 2,
                     256, rate=2000, backlog=1_000_000, cold_reader=True, cold_rate=100_000),
    "cold-unpaced": Workload("send at 2,000/s beside an unpaced cold read", Kind.SEND, (), 2, 256,
                             rate=2000, backlog=1_000_000, cold_reader=True, optional=(APACHE,)),
    "packing": Workload("send at 2,000/s beside packing 10 × 1 MiB a second", Kind.SEND, (), 2, 256,
                        rate=2000, packed_rate=10),
    "idle1": Workload("1 group", Kind.IDLE, length=1 / 3),
    "idle15": Workload("15 groups", Kind.IDLE, groups=15, length=1 / 3),
    "idle64": Workload("64 groups", Kind.IDLE, groups=64, length=1 / 3),
}

# The rows of the table of transactions, and what each system keeps safe.
HEADLINE = {
    ("stock-one", SINGLE): ("raftmq, one node", "on disk"),
    ("stock", APACHE): ("RocketMQ, one broker", "in memory"),
    ("stock-one", RAFTMQ): ("raftmq, three nodes, one group", "on 2 disks"),
    ("stock", RAFTMQ): ("raftmq's default: three groups, secured", "on 2 disks"),
    ("stock", APACHE_REPLICATED): ("RocketMQ, `SYNC_MASTER` and two slaves", "in 2 memories"),
}
PUBLISHED = [("idle1", RAFTMQ), ("idle15", RAFTMQ), ("idle64", RAFTMQ)]
