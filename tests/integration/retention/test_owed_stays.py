"""A full disk rejects sends instead of deleting what is owed, and the operator hears of it."""

import pytest

from tests.integration.remoting import pull, send_fields
from tests.testkit.cli.findings import of_doctor
from tests.testkit.cli.remedies import type_remedy
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.filling import FORCED, GROUP, fill_the_disks
from tests.testkit.clusters.rounds import wait_rounds
from tests.testkit.clusters.trimming import fill_two_segments
from tests.testkit.clusters.web import commit_offset, send
from tests.testkit.codes import Request, Response
from tests.testkit.sizes import GIB

DISK = 8 * GIB
SUBSCRIPTION = {"consumer_group": "B", "topic": "Pay"}


@pytest.fixture
def b_is_down():
    """B is owed 140 MB, which fill two segments."""
    cluster = Cluster(groups=1, disk_faults=True, http=True,
                      settings={**FORCED, "findingDelayMs": 1000})
    for disk in cluster.disks.values():
        disk.capacity = DISK
    with cluster:
        cluster.wait_ready()
        cluster.create_topic("Pay", 1)
        cluster.create_topic("Chatty", 1)
        cluster.cli("group", "create", "B")
        with cluster.open(cluster.address(cluster.wait_leader(GROUP), GROUP), 60) as leader:
            commit_offset(leader, "B", "Pay", 0)
            for _ in range(70):
                send(leader, "Pay", bytes(2_000_000))
        yield cluster


def first_offset(cluster, topic):
    with cluster.connect(GROUP) as leader:
        return int(pull(leader, topic, 0, 0, count=1, group="TOOLS_CONSUMER").fields["minOffset"])


def try_send(cluster, node, topic):
    with cluster.connect(GROUP, node) as broker:
        return broker.invoke(Request.SEND_MESSAGE_V2, send_fields(topic, 0, {}), b"x", expect=None)


def wait_finding(cluster, code):
    return wait_for(code, lambda: [row for row in of_doctor(cluster.cli) if row["code"] == code],
                    60)[0]


def test_another_programs_file_costs_only_finished_messages(b_is_down):
    with b_is_down.open(b_is_down.address(b_is_down.wait_leader(GROUP), GROUP), 60) as leader:
        for _ in range(2):
            fill_two_segments(leader)
    fill_the_disks(b_is_down, 86)
    wait_for("an early deletion", lambda: first_offset(b_is_down, "Chatty") > 0, 90)
    assert first_offset(b_is_down, "Pay") == 0
    assert try_send(b_is_down, None, "Pay").code == Response.SUCCESS


def test_an_old_backlog_is_warned_of_and_then_stops_only_its_topic(b_is_down):
    cluster = b_is_down
    cluster.cli("config", "set", "fileReservedTimeMs=2s")
    wait_for("the age", lambda: any(
        age >= 2 for age in cluster.samples("raftmq_oldest_owed_age_seconds", **SUBSCRIPTION)))
    assert not any(cluster.samples("raftmq_backlog_disk_full_timestamp_seconds"))

    fill_the_disks(cluster, 83)
    assert "group B in topic Pay" in wait_finding(cluster, "backlog-fills-disk")["detail"]
    wait_for("its time", lambda: any(
        cluster.samples("raftmq_backlog_disk_full_timestamp_seconds", **SUBSCRIPTION)))
    assert try_send(cluster, None, "Pay").code == Response.SUCCESS

    fill_the_disks(cluster, 86)
    stopped = wait_finding(cluster, "topic-stopped")
    cluster.wait_metric("raftmq_backlog_stops_topic", 1, **SUBSCRIPTION)
    cluster.kill(cluster.wait_leader(GROUP))
    wait_rounds(cluster, "retention", 3)
    for node in filter(cluster.running, cluster.nodes):
        rejection = try_send(cluster, node, "Pay")
        assert rejection.code == Response.SERVICE_NOT_AVAILABLE
        assert "`raftmq group unsubscribe B Pay`" in rejection.remark
        assert try_send(cluster, node, "Chatty").code == Response.SUCCESS
    assert first_offset(cluster, "Pay") == 0

    type_remedy(cluster.cli, stopped, "group unsubscribe")
    assert try_send(cluster, None, "Pay").code == Response.SUCCESS
    wait_for("the space", lambda: first_offset(cluster, "Pay") > 0)


def test_the_age_is_zero_once_a_group_has_caught_up(start_cluster):
    cluster = start_cluster(nodes=1, groups=1, http=True)
    cluster.create_topic("Pay", 1)
    with cluster.connect(GROUP) as leader:
        commit_offset(leader, "B", "Pay", 0)
        send(leader, "Pay")
        wait_for("an age", lambda: any(
            cluster.samples("raftmq_oldest_owed_age_seconds", **SUBSCRIPTION)))
        commit_offset(leader, "B", "Pay", 1)
    cluster.wait_metric("raftmq_oldest_owed_age_seconds", 0, **SUBSCRIPTION)
