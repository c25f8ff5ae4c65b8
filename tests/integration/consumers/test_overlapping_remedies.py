"""However often an operator's remedy runs, at once or across a failover, it takes effect once."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.integration.remoting import read_queue
from tests.testkit.clients.operations import call, end, send_half
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.web import commit_offset, dead_letter, send
from tests.testkit.codes import Request, Response

BROKER = "broker-a"
RUNS = 4


@pytest.fixture(name="cluster", scope="module")
def shared_cluster():
    with Cluster(groups=1, http=True, settings={"transactionRollbackGrace": 0}) as cluster:
        cluster.wait_ready()
        wait_for("the newest feature level", lambda: all(
            (status := cluster.status(node, BROKER))["featureLevel"]
            == status["featureLevelSupported"] for node in cluster.nodes))
        cluster.create_topic("Orders", queues=1)
        yield cluster


def make_letters(cluster, group, count):
    with cluster.connect(BROKER) as broker:
        for number in range(count):
            dead_letter(broker, group,
                        send(broker, "Orders", b"%d" % number, UNIQ_KEY=f"{group}-{number}"))


def bodies(cluster, topic):
    with cluster.connect(BROKER) as broker:
        return sorted(int(message.body) for message in read_queue(broker, topic, 0))


def copy_count(cluster, group):
    with cluster.connect(BROKER) as broker:
        return int(call(broker, Request.GET_MAX_OFFSET, expect=None, topic=f"%RETRY%{group}",
                        queueId=0).fields.get("offset", 0))


def run(cluster, *arguments):
    """The document that a command prints; None if it fails before that."""
    text = cluster.cli(*arguments, "-ojson", expect=None)
    return json.JSONDecoder().raw_decode(text)[0] if text.startswith(("[", "{")) else None


def at_once(*actions):
    with ThreadPoolExecutor(len(actions)) as pool:
        return [future.result() for future in [pool.submit(action) for action in actions]]


def both_ways(cluster, arguments, endpoint, **parameters):
    """Runs a remedy several times at once, by the CLI and by the console."""
    return at_once(*[lambda: run(cluster, *arguments),
                     lambda: cluster.post(endpoint, None, **parameters)] * (RUNS // 2))


def fail_over(cluster):
    leader = cluster.wait_leader(BROKER)
    cluster.kill(leader)
    cluster.wait_leader(BROKER)
    cluster.start(leader)
    cluster.wait_ready()


def test_replays(cluster):
    make_letters(cluster, "Twice", 600)
    results = both_ways(cluster, ("dlq", "replay", "Twice", "--all"), "dlq/replay", group="Twice",
                        all=True)
    assert bodies(cluster, "%RETRY%Twice") == list(range(600))
    assert sum(result["replayed"] for result in results) == 600
    assert run(cluster, "dlq", "show", "Twice") == []


def test_replays_across_a_failover(cluster):
    def interrupt():
        wait_for("the first copies", lambda: copy_count(cluster, "Across") > 20)
        fail_over(cluster)

    def replay():
        wait_for("a complete run", lambda: run(cluster, "dlq", "replay", "Across", "--all")
                 and run(cluster, "dlq", "show", "Across") == [], 120)

    make_letters(cluster, "Across", 600)
    at_once(interrupt, replay, replay, replay)
    assert bodies(cluster, "%RETRY%Across") == list(range(600))


def test_a_letter_is_either_replayed_or_discarded(cluster):
    make_letters(cluster, "Either", 200)
    names = [f"{BROKER}:0:{offset}" for offset in range(200)]
    rows, _ = at_once(lambda: run(cluster, "dlq", "discard", "Either", *names),
                      lambda: run(cluster, "dlq", "replay", "Either", "--all"))
    discarded = [names.index(row["letter"]) for row in rows if row["result"] == "discarded"]
    assert sorted(bodies(cluster, "%RETRY%Either") + discarded) == list(range(200))


def test_a_purge_ends_a_replay(cluster):
    def purge():
        wait_for("the first copies", lambda: copy_count(cluster, "Purged") > 0)
        cluster.cli("dlq", "purge", "Purged", "--yes")
        return copy_count(cluster, "Purged")

    make_letters(cluster, "Purged", 600)
    at_purge, result = at_once(purge, lambda: run(cluster, "dlq", "replay", "Purged", "--all"))
    assert copy_count(cluster, "Purged") == at_purge == result["replayed"]
    assert run(cluster, "dlq", "show", "Purged") == []


def test_resends_of_a_message(cluster):
    cluster.create_topic("Resent", queues=1)
    with cluster.connect(BROKER) as broker:
        send(broker, "Resent", b"7")
        commit_offset(broker, "Ledger", "Resent", 1)
    resend = ("message", "resend", "Resent", f"{BROKER}:0:0", "Ledger")
    fields = {"topic": "Resent", "message": f"{BROKER}:0:0", "group": "Ledger"}
    both_ways(cluster, resend, "message/resend", **fields)
    fail_over(cluster)
    assert bodies(cluster, "%RETRY%Ledger") == [7]
    assert "--again" in cluster.cli(*resend, "--dry-run", expect=1)
    assert "--again" in cluster.cli(*resend, expect=1)
    cluster.cli(*resend, "--again")
    cluster.post("message/resend", again=True, **fields)
    assert bodies(cluster, "%RETRY%Ledger") == [7, 7, 7]


def test_the_dead_letter_of_a_resent_copy_can_be_replayed(cluster):
    cluster.create_topic("Poison", queues=1)
    with cluster.connect(BROKER) as broker:
        send(broker, "Poison", b"7")
        commit_offset(broker, "Fussy", "Poison", 1)
        cluster.cli("message", "resend", "Poison", f"{BROKER}:0:0", "Fussy")
        dead_letter(broker, "Fussy", read_queue(broker, "%RETRY%Fussy", 0)[0].position)
    assert run(cluster, "dlq", "replay", "Fussy", "--all")["replayed"] == 1


def test_skips(cluster):
    cluster.create_topic("Stuck", queues=1)
    with cluster.connect(BROKER) as broker:
        for _ in range(5):
            send(broker, "Stuck")
        commit_offset(broker, "Blocked", "Stuck", 1)
    name = f"Stuck/{BROKER}/0@1"
    skip = ("offset", "skip", "-g", "Blocked", name)
    results = both_ways(cluster, skip, "offset/skip", group="Blocked", message=name)
    assert [(result or {}).get("result") for result in results].count("skipped") == 1
    fail_over(cluster)
    cluster.cli(*skip, expect=1)
    with cluster.connect(BROKER) as broker:
        assert call(broker, Request.QUERY_CONSUMER_OFFSET, consumerGroup="Blocked", topic="Stuck",
                    queueId=0).fields["offset"] == "2"


@pytest.mark.parametrize(("action", "state"), [
    ("commit", "pending"), ("resend", "contradicted"), ("resend", "rolledback-by-check")])
def test_decisions_of_transactions(cluster, action, state):
    topic = f"{action}-{state}"
    cluster.create_topic(topic, queues=1)
    with cluster.connect(BROKER) as broker:
        halves = [send_half(broker, topic, f"{topic}-{number}", b"%d" % number)
                  for number in range(20)]
        for half in halves if state != "pending" else ():
            end(broker, half, commit=False, check=state != "contradicted")
            if state == "contradicted":
                cluster.cli("txn", "show", f"{BROKER}:{half['commitLogOffset']}")
                end(broker, half, expect=Response.SYSTEM_ERROR)
    wait_for("the list", lambda: len(run(cluster, "txn", "list", "-s", state, "-T", topic)) == 20)
    name = f"{BROKER}:{halves[0]['commitLogOffset']}"
    fields = {"state": state, "topic": topic, "after": "1", "yes": True}
    resolve = ("txn", "resolve", action, "-s", state, "-T", topic, "-A", "1", "-y")
    at_once(lambda: both_ways(cluster, ("txn", action, name), f"txn/{action}", id=name),
            lambda: both_ways(cluster, ("txn", "recheck", name), "txn/recheck", id=name),
            lambda: both_ways(cluster, resolve, "txn/resolve", action=action, **fields))
    fail_over(cluster)
    run(cluster, *resolve)
    run(cluster, "txn", action, name)
    wait_for("the claims", lambda: run(cluster, "txn", "list", "-T", topic) == [])
    assert bodies(cluster, topic) == list(range(20))
