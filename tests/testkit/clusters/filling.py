"""Fills broker-a's log, and sees how much of it retention has deleted."""

from pathlib import Path

from tests.integration.remoting import pull, send_fields
from tests.testkit.sizes import MIB, total_size

GROUP = "broker-a"
# Large messages on a busy machine must not cause elections.
STEADY = {"checkpointIntervalMs": 200, "electionTimeoutMs": 1000}
FORCED = {**STEADY, "cleanFileForciblyEnable": "true", "diskReserveSize": 16 * MIB}


def fill(cluster, count):
    """Sends messages of 4 MB, of which a segment holds 16."""
    with cluster.open(cluster.address(cluster.wait_leader(GROUP), GROUP), 60) as connection:
        for _ in range(count):
            connection.send(send_fields("T", 0, {}), bytes(4_000_000))


def deleted(cluster):
    with cluster.connect(GROUP) as connection:
        return int(pull(connection, "T", 0, 0, count=1).fields["minOffset"])


def fill_the_disks(cluster, percent):
    """With another program's file, on each disk of a cluster with `disk_faults`."""
    for node, disk in cluster.disks.items():
        own = total_size(Path(cluster.data(node)).rglob("*"))
        disk.foreign = max(0, disk.capacity * percent // 100 - own)
