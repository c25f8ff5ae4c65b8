"""The headline's table in Chinese, model-written. Pure."""

from tests.bench.tables import DISTURBED, NOTES, UNSETTLED, WITH_FAILURES

PHRASES = {
    "System": "系统",
    "Acknowledged": "确认时消息位于",
    "Transactions per second": "每秒事务数",
    "p99 at 1,000 a second, ms": "每秒 1,000 个时的 p99 (ms)",
    "CPU time each, busiest host, µs": "最忙主机上每个事务的 CPU 时间 (µs)",
    "Memory per host, MB": "每台主机的内存 (MB)",
    "raftmq, one node": "raftmq 单节点",
    "RocketMQ, one broker": "RocketMQ 单个 broker",
    "raftmq, three nodes, one group": "raftmq 三节点、一个组",
    "raftmq's default: three groups, secured": "raftmq 默认集群 (三个组、启用安全)",
    "RocketMQ, `SYNC_MASTER` and two slaves": "RocketMQ `SYNC_MASTER` 加两个从节点",
    "on disk": "磁盘",
    "in memory": "内存",
    "on 2 disks": "两块磁盘",
    "in 2 memories": "两台主机的内存",
    NOTES[UNSETTLED]: "负载在预热期内没有稳定。",
    NOTES[WITH_FAILURES]: "部分请求失败。",
    NOTES[DISTURBED]: "其他进程或虚拟机管理程序占用了 CPU 时间。",
}


def translated(table: str) -> str:
    for english, chinese in PHRASES.items():
        table = table.replace(english, chinese)
    return table
