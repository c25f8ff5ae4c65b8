"""Each fate, as `message reconcile`, `message trace` and the console tell it."""

import json
import subprocess
import time

import pytest

from tests.integration.remoting import message_position, send_fields
from tests.testkit.clients.operations import call, end, pop, send_half
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.web import basic
from tests.testkit.codes import Request

FAILED, USAGE, NOT_FOUND, INCOMPLETE, NEEDS_A_PERSON, UNDER_WAY = range(1, 7)


class Shop:
    """Payments go to queue 0 of broker-a, where the group `ledger` pulls those tagged `paid`."""

    def __init__(self, cluster):
        self.cluster = cluster
        cluster.wait_ready()
        cluster.create_topic("Pay", 1)
        cluster.cli("group", "create", "ledger")
        self.leader = cluster.connect("broker-a")
        self.count = 0

    def send(self, key, tag="paid", **properties):
        self.count += 1
        fields = send_fields("Pay", 0, {"KEYS": key, "UNIQ_KEY": f"ID{self.count}", "TAGS": tag,
                                        **properties})
        return message_position(self.leader.send(fields, b"10 EUR").fields["msgId"])

    def pull(self, topic, offset, tags="paid"):
        """Returns the offset at which to go on."""
        return int(call(self.leader, Request.PULL_MESSAGE, expect=None, consumerGroup="ledger",
                        topic=topic, queueId=0, queueOffset=offset, maxMsgNums=32, sysFlag=4,
                        commitOffset=0, subscription=tags if topic == "Pay" else "*",
                        ).fields["nextBeginOffset"])

    def consume(self, topic, offset, until, tags="paid"):
        wait_for(f"{topic}@{until}", lambda: self.pull(topic, offset, tags) >= until)
        call(self.leader, Request.UPDATE_CONSUMER_OFFSET, consumerGroup="ledger", topic=topic,
             queueId=0, commitOffset=until)

    def fail(self, position, level):
        call(self.leader, Request.CONSUMER_SEND_MSG_BACK, group="ledger", offset=position,
             delayLevel=level)

    def reconcile(self, text, *flags, group="ledger", user="admin"):
        cluster = self.cluster
        return subprocess.run(
            [cluster.cli_program, "message", "reconcile", "Pay", "-g", group, *flags,
             "-n", cluster.namesrv, "--credentials", cluster.credentials(user)],
            input=text, capture_output=True, text=True, timeout=120, check=False)

    def rows(self, *keys, status=None, **options):
        done = self.reconcile("\n".join(keys), "-ojson", **options)
        assert status in (None, done.returncode), done
        return {row["key"]: row for row in json.loads(done.stdout)["rows"]}

    def fates(self, *keys, **options):
        return {key: row["fate"] for key, row in self.rows(*keys, **options).items()}

    def traced(self, key):
        events = json.loads(self.cluster.cli("message", "trace", "Pay", key, "-ojson"))[0]["events"]
        return [event for event in events if "fate" in event][-1]


@pytest.fixture(name="shop")
def open_shop(start_cluster):
    shop = Shop(start_cluster(secured=True, http=True, settings={
        "transactionRollbackGrace": 0, "transactionTimeOut": 3600000}))
    with shop.leader:
        yield shop


def test_each_fate_and_its_remedy(shop):
    cluster = shop.cluster
    shop.send("early")
    at = {key: shop.send(key, "other" if key == "filtered" else "paid") for key in (
        "done", "twice", "filtered", "retried", "poisoned", "settled", "slow", "skipped")}
    shop.pull("Pay", 1)
    for key, level in ("retried", 1), ("poisoned", -1), ("settled", -1), ("slow", 18):
        shop.fail(at[key], level)
    shop.consume("Pay", 1, 8)
    shop.consume("%RETRY%ledger", 0, 1)
    cluster.cli("offset", "skip", "-g", "ledger", "Pay/broker-a/0@8")
    assert "discarded" in cluster.cli("dlq", "discard", "ledger", "settled")
    assert [row["keys"] for row in json.loads(cluster.cli("dlq", "show", "ledger", "-ojson"))] == [
        "poisoned"]
    shop.send("twice")
    shop.consume("Pay", 9, 10)
    shop.send("fetched")
    shop.pull("Pay", 10)
    shop.send("later", DELAY="18")
    send_half(shop.leader, "Pay", "open")
    end(shop.leader, send_half(shop.leader, "Pay", "refused"), commit=False)
    end(shop.leader, send_half(shop.leader, "Pay", "denied", TAGS="paid"), commit=False, check=True)

    fates = {"early": "not wanted", "done": "finished", "twice": "finished",
             "filtered": "not wanted", "retried": "finished", "poisoned": "dead letter",
             "settled": "given up", "slow": "retrying", "skipped": "given up",
             "fetched": "waiting", "later": "delayed", "open": "undecided",
             "refused": "rolled back", "denied": "rolled back"}
    rows = shop.rows(*fates, "absent", "broker-a:0:8", "Pay/broker-a/0@1", status=NEEDS_A_PERSON)
    assert {key: row["fate"] for key, row in rows.items()} == fates | {
        "absent": "never stored", "broker-a:0:8": "given up", "Pay/broker-a/0@1": "finished"}
    assert {key: shop.traced(key)["fate"] for key in fates} == fates
    assert shop.traced("broker-a:0:8")["fate"] == "given up"
    assert shop.traced("retried")["detail"] == "finished; the group has consumed it on retry 1"
    assert rows["twice"]["copies"] == 2
    for key in "skipped", "settled":
        assert "(user admin)" in rows[key]["detail"]
    assert "check-back" in rows["denied"]["detail"]
    assert "its sender" in rows["refused"]["detail"]
    page = cluster.post("message/reconcile", headers=basic("admin"), topic="Pay", group="ledger",
                        list="\n".join(fates))
    assert {row["key"]: row["fate"] for row in page["rows"]} == {
        key: fate for key, fate in fates.items() if key not in ("done", "retried")}
    shop.rows("done", "slow", "later", "open", status=UNDER_WAY)
    table = shop.reconcile("done\npoisoned\n").stdout
    assert "raftmq dlq replay ledger broker-a:0:0" in table
    assert "done" not in table

    wrong = "poisoned", "skipped", "denied"
    for key in wrong:
        cluster.cli(*rows[key]["remedy"].split()[1:])
    shop.rows(*wrong, status=UNDER_WAY)
    shop.consume("Pay", 10, 12)
    shop.consume("%RETRY%ledger", 1, 3)
    assert set(shop.fates(*wrong, "done", status=0).values()) == {"finished"}
    assert json.loads(cluster.cli("dlq", "list", "-ojson")) == []


def test_popped_messages(shop):
    keys = "held", "done", "skipped", "unread"
    for key in keys:
        shop.send(key)
    popped = pop(shop.leader, "ledger", "Pay", maxMsgNums=3, invisibleTime=3600000)
    call(shop.leader, Request.ACK_MESSAGE, **popped[1].receipt)
    shop.cluster.cli("offset", "skip", "-g", "ledger", "Pay/broker-a/0@2")
    assert list(shop.fates(*keys).values()) == ["in flight", "finished", "given up", "waiting"]
    shop.cluster.cli("offset", "reset", "-g", "ledger", "-T", "Pay", "--latest")
    assert list(shop.fates(*keys).values()) == ["unknown", "finished", "given up", "given up"]


def test_no_message_takes_the_fate_of_another(shop):
    cluster = shop.cluster
    at = [shop.send(key, UNIQ_KEY=unique) for key, unique in (
        ("first", "REUSED"), ("second", "REUSED"), ("twin", "TWIN"), ("twin", "TWIN"))]
    shop.pull("Pay", 0)
    shop.fail(at[0], -1)
    shop.fail(at[2], -1)
    shop.consume("Pay", 0, 4)
    assert list(shop.fates("first", "second", "twin").values()) == [
        "dead letter", "finished", "unknown"]
    assert shop.fates("broker-a:0:0") == {"broker-a:0:0": "dead letter"}
    cluster.cli("offset", "reset", "-g", "ledger", "-T", "Pay", "--earliest")
    assert shop.fates("first") == {"first": "unknown"}
    shop.consume("Pay", 0, 0)
    shop.consume("Pay", 0, 4)
    cluster.cli("topic", "delete", "%DLQ%ledger", "-y")
    assert shop.fates("first") == {"first": "unknown"}


def test_a_forwarded_message_keeps_its_dead_letter_until_a_purge(shop):
    shop.pull("Pay", 0)
    shop.fail(shop.send("forwarded", RETRY_TOPIC="Upstream"), -1)
    shop.consume("Pay", 0, 1)
    assert shop.fates("forwarded") == {"forwarded": "dead letter"}
    shop.cluster.cli("topic", "purge", "%DLQ%ledger", "--all")
    assert shop.fates("forwarded") == {"forwarded": "unknown"}
    shop.fail(shop.send("later"), -1)
    shop.send("done")
    shop.consume("Pay", 1, 3)
    assert list(shop.fates("later", "done").values()) == ["dead letter", "finished"]


def test_a_purge_of_old_letters_leaves_later_payments_known(shop):
    shop.pull("Pay", 0)
    shop.fail(shop.send("old"), -1)
    failed = time.time()
    wait_for("a later store time", lambda: time.time() > failed + 0.01)
    shop.send("today")
    shop.consume("Pay", 0, 2)
    shop.cluster.cli("topic", "purge", "%DLQ%ledger", "--all")
    assert list(shop.fates("old", "today").values()) == ["unknown", "finished"]


def test_a_finished_event_does_not_speak_for_one_with_another_tag(shop):
    shop.pull("Pay", 0, "*")
    shop.send("order", "created")
    shop.fail(shop.send("order"), -1)
    shop.consume("Pay", 0, 2, "*")
    assert "dead letter" in shop.rows("order", status=INCOMPLETE)["order"]["detail"]
    for key in "denied", "refused", "open":
        shop.send(key, "created")
        half = send_half(shop.leader, "Pay", f"TX{key}", KEYS=key, TAGS="paid")
        if key != "open":
            end(shop.leader, half, commit=False, check=key == "denied")
    shop.send("undone", "created")
    half = send_half(shop.leader, "Pay", "TXundone", KEYS="undone", TAGS="paid")
    shop.cluster.cli("txn", "rollback", f"broker-a:{half['commitLogOffset']}")
    shop.send("moving", "created")
    shop.consume("Pay", 2, 7, "*")
    shop.send("moving")
    assert list(shop.fates("denied", "refused", "open", "undone", "moving").values()) == [
        "unknown", "finished", "unknown", "unknown", "waiting"]


def test_a_hidden_event_counts_only_if_the_group_wants_it(shop):
    shop.pull("Pay", 0)
    for key in "timed", "refunded":
        shop.send(key)
    shop.send("timed", "timeout", DELAY="18")
    end(shop.leader, send_half(shop.leader, "Pay", "TX1", KEYS="refunded", TAGS="refund"),
        commit=False, check=True)
    shop.consume("Pay", 0, 2)
    shop.rows("timed", "refunded", status=0)


def test_a_payment_that_a_deleted_group_had_only_pulled_is_not_finished(shop):
    shop.send("done")
    shop.send("stuck")
    shop.consume("Pay", 0, 1)
    shop.pull("Pay", 2)
    shop.cluster.cli("group", "delete", "ledger", "-y")
    shop.cluster.cli("group", "create", "ledger")
    shop.consume("Pay", 2, 2)
    assert shop.fates("stuck") == {"stuck": "not wanted"}


def test_a_group_without_retry_queues_leaves_its_failures_unknown(shop):
    def set_retry_queues(count):
        call(shop.leader, Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP,
             {"groupName": "ledger", "retryQueueNums": count, "consumeEnable": True})

    set_retry_queues(0)
    shop.pull("Pay", 0)
    shop.fail(shop.send("dropped"), 0)
    shop.consume("Pay", 0, 1)
    assert shop.fates("dropped") == {"dropped": "unknown"}
    set_retry_queues(1)
    assert shop.fates("dropped") == {"dropped": "unknown"}


@pytest.mark.parametrize("reset", [False, True])
def test_a_group_that_began_anew_is_not_told_to_replay(shop, reset):
    shop.pull("Pay", 0)
    shop.fail(shop.send("paid"), -1)
    shop.consume("Pay", 0, 1)
    shop.cluster.cli("group", "delete", "ledger", "-y")
    shop.cluster.cli("group", "create", "ledger")
    if reset:
        shop.cluster.cli("offset", "reset", "-g", "ledger", "-T", "Pay", "--earliest")
    shop.consume("Pay", 0, 1)
    assert shop.fates("paid") == {"paid": "unknown"}


def test_a_filter_that_was_used_once_is_recorded(shop):
    shop.send("first")
    shop.consume("Pay", 0, 1)
    shop.send("dropped")
    shop.consume("Pay", 1, 2, "other")
    shop.pull("Pay", 2)
    assert shop.fates("dropped")["dropped"] in ("unknown", "not wanted")


def test_what_cannot_be_known_is_never_finished_or_missing(shop):
    cluster = shop.cluster
    shop.send("done")
    shop.consume("Pay", 0, 1)
    assert shop.fates("done", "1.79E+18", status=INCOMPLETE)["1.79E+18"] == "unknown"
    assert shop.reconcile("").returncode == FAILED
    assert shop.reconcile("a,b\nc,d\n").returncode == USAGE
    assert shop.reconcile("done\n", group="legder").returncode == NOT_FOUND
    cluster.add_user("clerk", "Get", "Topic:Pay", "Topic:%DLQ%ledger", "Group:ledger")
    assert shop.fates("done", "absent", user="clerk") == {"done": "finished", "absent": "unknown"}

    cluster.cli("topic", "purge", "Pay", "--all")
    assert shop.fates("done", status=INCOMPLETE) == {"done": "unknown"}
    shop.send("lost")
    cluster.cli("topic", "purge", "Pay", "--all")
    assert shop.fates("broker-a:0:1") == {"broker-a:0:1": "deleted unfinished"}
    assert "never stored" in shop.reconcile("absent\n", "--since", "in 1m").stdout

    for node in 2, 3:
        cluster.kill(node)
    assert "unknown" in shop.reconcile("absent\n", "--since", "in 1m", "-t", "500").stdout
