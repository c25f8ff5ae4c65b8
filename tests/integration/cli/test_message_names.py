"""Every command that takes a message or a transaction takes each of its names."""

import json
import zlib

import pytest

from tests.integration.remoting import message_position, send_fields
from tests.testkit.clients.operations import end
from tests.testkit.cluster import FEATURE_LEVEL, Cluster, wait_for
from tests.testkit.clusters.web import basic, commit_offset, send

A, B = "broker-a", "broker-b"
TOPIC = "--topic", "Payments"
ADMIN = basic("admin")


@pytest.fixture(scope="module", name="cluster")
def default_cluster():
    cluster = Cluster(secured=True, http=True, settings={"transactionRollbackGrace": 0})
    cluster.level = FEATURE_LEVEL
    with cluster:
        cluster.wait_ready()
        cluster.cli("topic", "create", "Payments", "-q8")
        cluster.cli("group", "create", "ledger")
        yield cluster


def run(cluster, *words, expect=0):
    return cluster.cli(*words, "-ojson", expect=expect)


def shown(cluster, *words):
    return json.loads(run(cluster, *words))


def half(cluster, key, *decisions, group=B):
    """Stores a reused message object's half message, applies `decisions`, and returns its names."""
    unique = f"7F000001ABCD0000{zlib.crc32(key.encode()):016X}"
    fields = send_fields("Payments", 7, {"UNIQ_KEY": unique, "KEYS": key, "TRAN_MSG": "true",
                                         "PGROUP": "P", "__transactionId__": unique})
    with cluster.connect(group) as broker:
        sent = broker.send({**fields, "f": "4"}, key.encode()).fields
        position = message_position(sent["msgId"])
        for decision in decisions:
            end(broker, {"producerGroup": "P", "tranStateTableOffset": sent["queueOffset"],
                         "msgId": unique, "commitLogOffset": position, "topic": "Payments"},
                **decision)
    return {"position": f"{group}:{position}", "half's offset id": sent["msgId"], "key": key,
            "message id": unique, "transaction id": sent["transactionId"],
            "gRPC transaction id": f"{position}:{sent['queueOffset']}:0:"
                                   f"{zlib.crc32(unique.encode()) & 0x7FFFFFFF}:{group}"}


HALF_NAMES = ("position", "half's offset id", "key", "message id", "transaction id",
              "gRPC transaction id")


@pytest.fixture(scope="module", name="paid")
def committed_payment(cluster):
    with cluster.connect(B) as broker:
        for _ in range(2):  # So the offset in the queue differs from the half offset.
            send(broker, "Payments", queue=7)
    names = half(cluster, "paid", {})
    (row,) = shown(cluster, "message", "query", "Payments", "paid")
    with cluster.connect(B) as broker:
        commit_offset(broker, "ledger", "Payments", row["offset"], 7)
    return names | {"place": f"{B}:7:{row['offset']}", "offset id": row["offsetId"],
                    "full place": f"Payments/{B}/7@{row['offset']}",
                    "commit's position": f"{B}:{message_position(row['offsetId'])}"}


@pytest.mark.parametrize("kind", [*HALF_NAMES, "place", "full place", "offset id",
                                  "commit's position"])
def test_each_name_of_a_committed_message(cluster, paid, kind):
    name = paid[kind]
    topic = TOPIC if kind == "place" else ()
    assert shown(cluster, "txn", "show", name, *topic)["id"] == paid["position"]
    assert "already" in run(cluster, "txn", "rollback", name, *topic, expect=1)
    topic = TOPIC if kind in ("place", "key", "message id", "transaction id") else ()
    assert shown(cluster, "message", "get", name, *topic)["body"] == "paid"
    assert [row["body"] for row in shown(cluster, "message", "query", "Payments", name)] == ["paid"]
    assert shown(cluster, "message", "resend", "Payments", name, "ledger",
                 "--dry-run")["result"] == "would be resent"
    assert "skipped" in run(cluster, "offset", "skip", "-gledger", name, *topic, "--dry-run")
    asked = {"headers": ADMIN, "topic": "Payments"}
    assert paid["position"] in str(cluster.get("txn/show", id=name, **asked))
    assert paid["offset id"] in str(cluster.get("message/download", message=name, **asked))


@pytest.mark.parametrize("kind", HALF_NAMES)
@pytest.mark.parametrize("verb, decisions, result", [
    ("commit", [], "committed"), ("rollback", [], "rolled back"), ("recheck", [], "checks begin"),
    ("resend", [{"commit": False, "check": True}], "sent anew"),
    ("dismiss", [{"commit": False}, {"expect": None}], "dismissed")])
def test_each_name_decides_a_transaction(cluster, kind, verb, decisions, result):
    names = half(cluster, f"{verb}-{HALF_NAMES.index(kind)}", *decisions)
    name = names[kind]
    assert shown(cluster, "message", "get", name, *TOPIC)["keys"] == names["key"]
    assert names["position"] in run(cluster, "message", "resend", "Payments", name, "ledger",
                                    expect=1)
    assert "no message" not in run(cluster, "message", "query", "Payments", name, expect=None)
    outcome = shown(cluster, "txn", verb, name)
    assert outcome["id"] == names["position"]
    assert result in outcome["result"] or outcome["claiming"]


def test_a_delayed_message_is_not_called_missing(cluster):
    sent = shown(cluster, "message", "send", "Payments", "later", "-klater", "--delay-ms", "1h")
    assert shown(cluster, "message", "get", "later", *TOPIC)["body"] == "later"
    assert "(delayed)" in run(cluster, "message", "query", "Payments", "later", expect=3)
    for name in "later", sent["offsetId"]:
        assert "(delayed)" in run(cluster, "offset", "skip", "-gledger", name, *TOPIC, expect=1)


def test_an_ambiguous_name_changes_nothing(cluster):
    twins = [half(cluster, "twin", group=group) for group in (A, B)]
    attempts = [half(cluster, "again", {}), half(cluster, "other again")]
    for name, meant in (twins[0]["transaction id"], twins), ("again", attempts):
        said = run(cluster, "txn", "commit", name, expect=1)
        assert all(one["position"] in said for one in meant)
        assert shown(cluster, "txn", "show", meant[1]["position"])["state"] == "pending"
    for group in A, B:
        with cluster.connect(group) as broker:
            send(broker, "Payments", queue=1, KEYS="both")
    for words in (("message", "resend", "Payments", "both", "ledger"),
                  ("offset", "skip", "-gledger", "both", *TOPIC)):
        assert f"Payments/{A}/1@0, Payments/{B}/1@0" in run(cluster, *words, expect=1)


@pytest.mark.parametrize("key", ["order:17", "shop:1:2", f"{A}:1",
                                 f"{A}:0:99", "a/b/1@2", "0" * 32])
def test_a_key_may_look_like_a_place(cluster, key):
    names = half(cluster, key, {})
    assert shown(cluster, "txn", "show", key)["id"] == names["position"]
    assert shown(cluster, "message", "get", key, *TOPIC)["body"] == key
    assert shown(cluster, "message", "query", "Payments", key)[0]["body"] == key
    assert "resent" in run(cluster, "message", "resend", "Payments", key, "ledger", "--dry-run")


def test_what_is_missing_is_named(cluster):
    with cluster.connect(A) as broker:
        position = send(broker, "Payments", queue=2, KEYS="plain")
    assert "no transaction" in run(cluster, "txn", "show", "nothing", expect=3)
    for name in f"Payments/{A}/2@0", f"{A}:{position}", "plain":
        assert "not transactional" in run(cluster, "txn", "show", name, *TOPIC, expect=3)
    for name in "nothing", f"{A}:2:1", f"{A}:3":
        run(cluster, "message", "get", name, *TOPIC, expect=3)
    for name in "plain", f"{A}:2:0":
        assert "--topic" in run(cluster, "message", "get", name, expect=2)
    assert "--topic" in run(cluster, "txn", "show", f"{A}:2:0", expect=2)


def test_an_outage_is_not_a_missing_message(cluster, paid):
    """It stops the cluster, so it comes last."""
    leader = cluster.wait_leader(B)
    cluster.kill(leader)
    second = cluster.wait_leader(B, other_than=leader)
    wait_for("the offset id of a stopped node", lambda: paid["position"] in run(
        cluster, "txn", "show", paid["offset id"], expect=None))
    cluster.kill(second)
    for name in "nothing", f"{B}:3":
        run(cluster, "message", "get", name, *TOPIC, "-t300", expect=4)
    run(cluster, "txn", "commit", "nothing", "-t300", expect=4)
