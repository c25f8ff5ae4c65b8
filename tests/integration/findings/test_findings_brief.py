"""What is over in a moment raises no finding."""

import json
import os
from concurrent.futures import ThreadPoolExecutor

from tests.integration.remoting import send_fields
from tests.testkit.cli.findings import of_doctor
from tests.testkit.clients.operations import call
from tests.testkit.cluster import wait_for
from tests.testkit.codes import Request
from tests.testkit.sizes import GIB, MIB

SYNC_MS = 150


def test_a_burst_is_no_trend(start_cluster):
    cluster = start_cluster(nodes=1, groups=1, disk_faults=True)
    cluster.disks[1].capacity, cluster.disks[1].foreign = 10 * GIB, 6 * GIB
    with cluster.connect("broker-a") as leader:
        for _ in range(10):
            leader.send(send_fields("T", 0, {}), bytes(MIB))
        wait_for("a sample of the rate", lambda: json.loads(call(
            leader, Request.VIEW_BROKER_STATS_DATA, statsName="TOPIC_PUT_SIZE",
            statsKey="T").body)["statsMinute"]["sum"])
    wait_for("the disk's usage", lambda: 6 * GIB <= cluster.field(1, "diskUsedBytes") < 7 * GIB)
    assert "disk-growing" not in [row["code"] for row in of_doctor(cluster.cli)]


def test_a_disk_is_slow_only_if_it_stays_slow(start_cluster):
    cluster = start_cluster(nodes=1, groups=1, disk_faults=True)
    probe = cluster.data(1, "broker-a", "fsync-probe")

    def blamed():
        return any(row["evidence"].get("syncMs", 0) >= SYNC_MS for row in of_doctor(cluster.cli))

    cluster.disks[1].sync_delay_ms = SYNC_MS
    assert blamed()
    with ThreadPoolExecutor() as pool:
        verdict = pool.submit(blamed)
        wait_for("a probe", lambda: os.path.exists(probe))
        wait_for("its end", lambda: not os.path.exists(probe))
        cluster.disks[1].sync_delay_ms = 0
        assert not verdict.result()
