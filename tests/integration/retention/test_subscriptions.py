"""An operator sees when each subscription was served, and tidies up without losing anything."""

import json

import pytest

from tests.integration.remoting import message_position, send_fields
from tests.testkit.cli.remedies import type_remedy
from tests.testkit.clients.applications import Application, Consumer, Stage, findings
from tests.testkit.clients.operations import call, heartbeat, wait_for_level
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.trimming import SHORT_RETENTION, outlast_retention
from tests.testkit.codes import Request

FAILED, USAGE, NOT_FOUND = 1, 2, 3
PULLS = {"consumeType": "CONSUME_ACTIVELY", "commits": False}


def shown(cluster, line):
    return json.loads(cluster.cli(*line.split(), "-ojson"))


def subscribe(cluster, group, *topics, brokers=("broker-a",)):
    for broker in brokers:
        with cluster.connect(broker) as leader:
            call(leader, Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, {"groupName": group})
            for topic in topics:
                call(leader, Request.UPDATE_CONSUMER_OFFSET, consumerGroup=group, topic=topic,
                     queueId=0, commitOffset=0)


def send(cluster, topic, broker="broker-a"):
    with cluster.connect(broker) as leader:
        return message_position(leader.send(send_fields(topic, 0, {}), b"paid").fields["msgId"])


def send_back(cluster, group, position, level):
    with cluster.connect("broker-a") as leader:
        call(leader, Request.CONSUMER_SEND_MSG_BACK, group=group, delayLevel=level, offset=position)


def finding(cluster, code, subject):
    return wait_for(f"{code} for {subject}", lambda: [
        row for row in findings(cluster) if row["code"] == code and row["subject"] == subject],
        90)[0]


def readers(cluster, topic):
    rows = shown(cluster, f"topic describe {topic}")
    return {group for row in rows for group in row["consumers"]}


def test_ending_one_subscription_changes_nothing_else(cluster):
    wait_for_level(cluster)
    for topic in "Pay", "Mail":
        cluster.create_topic(topic, 1)
        send(cluster, topic)
    subscribe(cluster, "shop", "Pay", "Mail", brokers=("broker-a", "broker-b"))
    for line in "group list", "group describe shop", "topic describe Mail":
        assert "LAST SERVED" in cluster.cli(*line.split())
    assert all(row["lastServedTime"] > 0 for row in shown(cluster, "group describe shop")["queues"]
               if row["broker"] != "broker-c")

    with cluster.connect("broker-b") as leader:
        heartbeat(leader, "shop", "Mail")
        assert "stop it first" in cluster.cli("group", "unsubscribe", "shop", "Mail", expect=FAILED)
    assert shown(cluster, "group describe shop")["lag"] == 2
    wait_for("its departure", lambda: not shown(cluster, "group describe shop")["members"])
    assert shown(cluster, "group unsubscribe shop Mail --dry-run")[0]["unread"] == 1
    assert shown(cluster, "group unsubscribe shop Mail")[0]["result"] == "ended"
    wait_for("its end in every broker group", lambda: not readers(cluster, "Mail"))
    assert shown(cluster, "group describe shop")["lag"] == 1
    cluster.cli("group", "unsubscribe", "shop", "Nothing", expect=NOT_FOUND)


def test_the_latest_absence_comes_first_and_idle_groups_go_with_one_command(start_cluster):
    cluster = start_cluster(nodes=1, groups=1, http=True, settings={"metricsSeriesMax": 10})
    wait_for_level(cluster)
    cluster.cli("topic", "create", "Pay", "-q", "1", "--retention", "1s")
    forgotten = [f"deployment-{number}" for number in range(60)]
    for group in (*forgotten, "payments"):
        subscribe(cluster, group, "Pay")
    cluster.cli("group", "create", "unused")
    position = send(cluster, "Mail")
    send_back(cluster, forgotten[0], position, -1)
    send_back(cluster, forgotten[0], position, 18)
    with cluster.connect("broker-a") as leader:
        heartbeat(leader, "payments", "Pay")
        send(cluster, "Pay")
        finding(cluster, "unfinished-lost", "payments/Pay")
        assert finding(cluster, "findings-omitted", "unfinished-lost")["evidence"]["count"] == 11
        cluster.wait_metric("raftmq_group_unfinished_lost", 1, group="payments")
        cluster.wait_metric("raftmq_group_unfinished_lost", 54, group="(other)")

        assert shown(cluster, "group prune --idle 1h --yes") == []
        prune = "group prune --idle 1ms"
        assert [row["group"] for row in shown(cluster, f"{prune} --dry-run")] == sorted(forgotten)
        cluster.cli(*prune.split(), expect=USAGE)
        assert {row["result"] for row in shown(cluster, f"{prune} --yes")} == {"deleted"}
    assert {row["group"] for row in shown(cluster, "group list")} == {"payments", "unused"}
    assert [row["group"] for row in shown(cluster, "loss list")] == ["payments"]
    topics = {row["topic"] for row in shown(cluster, "topic list --all")}
    assert f"%DLQ%{forgotten[0]}" in topics
    assert f"%RETRY%{forgotten[0]}" not in topics


@pytest.mark.long
def test_three_months_of_a_shop(start_cluster):
    """A month, which is the sparing time, takes 20 s."""
    cluster = start_cluster(http=True, secured=True, settings={
        **SHORT_RETENTION, "unfinishedReservedTimeMs": "20s", "findingDelayMs": 1000})
    wait_for_level(cluster)
    for topic in "Pay", "Mail", "Chatty":
        cluster.create_topic(topic, 1)
    groups = "forgotten", "deployment-1", "dropper", "rare", "flink", "payments"
    for group in groups:
        subscribe(cluster, group, "Pay")
    send_back(cluster, "payments", send(cluster, "Pay"), -1)
    cluster.cli("bench", "pop", "--topic", "Pay")

    def alerts(metric):
        name = f"raftmq_group_unfinished_{metric}"
        return {group for group in (*groups, "refunds", "raftmq-bench", "(other)")
                if any(cluster.samples(name, group=group))}

    def trim_until(what, condition):
        wait_for(what, lambda: outlast_retention(cluster) or condition(), 180)

    with Stage(cluster) as stage:
        Application(stage, lambda shop: shop.try_send("Pay", TAGS="usual"))
        payments = Consumer(stage, "payments", "Pay")
        Consumer(stage, "dropper", "Mail")
        Consumer(stage, "refunds", "%DLQ%payments", commits=True)
        Consumer(stage, "rare", "Pay", tags="rare", **PULLS)
        Consumer(stage, "flink", "Pay", **PULLS)

        dropped = finding(cluster, "subscription-unserved", "dropper/Pay")
        # The other broker groups learn of a subscription later, so there it may be under 1 s old.
        wait_for("its age in every broker group", lambda: "did just now" not in cluster.cli(
            "group", "unsubscribe", "dropper", "Pay", "--dry-run", expect=None))
        type_remedy(cluster.cli, dropped)
        type_remedy(cluster.cli, finding(cluster, "queue-stuck", "flink"), "group create")
        finding(cluster, "unfinished-at-risk", "forgotten/Pay")
        letters = wait_for("the letters' reader", lambda: [
            row for row in findings(cluster) if "refunds" in row["remedy"]])[0]
        assert "dlq replay" not in letters["remedy"]
        type_remedy(cluster.cli, letters)
        trim_until("the forgotten groups' losses",
                   lambda: alerts("lost") == {"forgotten", "deployment-1"})
        for group in "forgotten", "deployment-1":
            type_remedy(cluster.cli, finding(cluster, "unfinished-lost", f"{group}/Pay"), "loss")
        trim_until("the end of their copies", lambda: sum(
            row["sparedBytes"] for row in shown(cluster, "topic usage Pay")) == 0)
        assert alerts("lost") | alerts("deadline_timestamp_seconds") == set()
        assert [row["code"] for row in findings(cluster) if row["severity"] != "note"] == []

        payments.stop()
        wait_for("the warning", lambda: alerts("deadline_timestamp_seconds") == {"payments"})
        assert alerts("lost") == set()
        trim_until("the loss", lambda: alerts("lost"))
        assert alerts("lost") == {"payments"}
        assert {row["evidence"]["group"] for row in findings(cluster)
                if row["severity"] != "note"} == {"payments"}
