"""The performance page's table of shapes. Pure."""

from collections.abc import Mapping

from tests.bench.report import markdown, number
from tests.bench.wide import table

TRANSACTIONS = "Transactions (remoting)"
SHAPES = {1: "One broker group", 3: "Three broker groups, raftmq's default"}
type Pair = tuple[table.Results, table.Results]  # raftmq's and Apache's.


def shapes(pairs: Mapping[int, Pair]) -> str:
    return markdown(
        ["Transactions a second; the servers' CPU time for each, µs", "raftmq, synced and secured",
         "RocketMQ, unsynced and open"],
        [[title, *("; ".join(number(results[TRANSACTIONS][table.USUAL][figure])
                             for figure in ("rate", "cpu_us")) for results in pairs[groups])]
         for groups, title in SHAPES.items()])
