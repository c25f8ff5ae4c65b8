"""What a consumer or an operator has not finished outlasts the retention."""

import contextlib
import json
import shutil
import sqlite3
import subprocess
from pathlib import Path

import pytest

from tests.integration.remoting import messages, pull, read_queue, send_fields
from tests.testkit.archive import backups
from tests.testkit.archive.archives import DirectoryArchive
from tests.testkit.cli.manual import Manual
from tests.testkit.clients.operations import call, end, send_half
from tests.testkit.cluster import BINARIES, wait_for
from tests.testkit.clusters.rounds import wait_rounds
from tests.testkit.clusters.trimming import (
    SHORT_RETENTION,
    SPARING,
    fill_two_segments,
    outlast_retention,
    wait_trimmed,
)
from tests.testkit.clusters.web import commit_offset, dead_letter
from tests.testkit.clusters.written import WrittenCluster
from tests.testkit.codes import Request

A = "broker-a"
THIRTY_DAYS = str(30 * 24 * 3600 * 1000)


def bodies(connection, topic):
    first = call(connection, Request.GET_MIN_OFFSET, topic=topic, queueId=0).fields["offset"]
    return [message.body for message in messages(pull(connection, topic, 0, int(first)).body)]


def leave_unfinished(connection):
    """B has failed at one payment, and has not read the next."""
    connection.send(send_fields("Pay", 0, {}), b"failed")
    (failed,) = read_queue(connection, "Pay", 0)
    dead_letter(connection, "B", failed.position)
    commit_offset(connection, "B", "Pay", 1)
    end(connection, send_half(connection, "Pay", "unread", b"unread"))


def spare_a_payment(cluster):
    cluster.create_topic("Pay", 1)
    cluster.create_topic("Chatty", 1)
    cluster.cli("group", "create", "B")
    with cluster.connect(A) as leader:
        leave_unfinished(leader)
    outlast_retention(cluster)


def expect_the_payment(cluster, node=None):
    wait_rounds(cluster, "retention", 3)
    with cluster.connect(A, node) as broker:
        assert bodies(broker, "Pay") + bodies(broker, "%DLQ%B") == [b"unread", b"failed"]


@pytest.fixture(scope="class")
def after_the_holiday():
    overrides = {**SHORT_RETENTION, "transactionAgeMax": "2s", "transactionTimeOut": 1000}
    with WrittenCluster(overrides=overrides) as cluster:
        cluster.wait_well()
        for topic in "Pay", "Chatty", "Doubt":
            cluster.cli("topic", "create", topic, "-q", 1)
        cluster.cli("group", "create", "B")
        with cluster.leader_connection(A) as leader:
            leave_unfinished(leader)
            send_half(leader, "Doubt", "undecided", b"undecided")
            wait_for("the expiry", lambda: cluster.json("txn", "list", "--state", "expired"), 60)
            wait_trimmed(leader, fill_two_segments(leader))
            yield cluster, leader


class TestAClusterFromInit:
    def test_an_unread_payment_stays_until_it_is_consumed(self, after_the_holiday):
        cluster, leader = after_the_holiday
        assert bodies(leader, "Pay") == [b"unread"]
        commit_offset(leader, "B", "Pay", 2)
        wait_for("its space", lambda: all(
            row["storeBytes"] == 0 for row in cluster.json("topic", "usage", "Pay")))

    def test_a_dead_letter_can_be_replayed(self, after_the_holiday):
        cluster, leader = after_the_holiday
        cluster.cli("dlq", "replay", "B", "--all")
        assert wait_for("the copy", lambda: bodies(leader, "%RETRY%B")) == [b"failed"]

    def test_an_expired_transaction_can_be_committed(self, after_the_holiday):
        cluster, leader = after_the_holiday
        (expired,) = cluster.json("txn", "list", "--state", "expired")
        cluster.cli("txn", "commit", expired["id"])
        assert wait_for("the commit", lambda: bodies(leader, "Doubt")) == [b"undecided"]


def spare_times(cluster):
    return {row["value"] for row in json.loads(
        cluster.cli("config", "get", "unfinishedReservedTimeMs", "-ojson"))}


def test_an_old_file_with_the_initial_setting_still_starts(start_cluster):
    cluster = start_cluster(nodes=1, groups=1, conf="initialUnfinishedReservedTimeMs=30d\n")
    assert spare_times(cluster) == {THIRTY_DAYS}


@contextlib.contextmanager
def bank_service(cluster, name, *options):
    with Path(cluster.directory, f"{name}.out").open("ab") as log:
        process = subprocess.Popen(
            [Path(BINARIES, f"bank-{name}"), "-n", cluster.namesrv, "-t", "Pay",
             "-d", Path(cluster.directory, f"{name}.db"), *options], stdout=log, stderr=log)
    try:
        yield
    finally:
        process.terminate()
        process.wait(60)


def books(cluster, name, query):
    with contextlib.closing(sqlite3.connect(Path(cluster.directory, f"{name}.db"))) as database:
        try:
            return database.execute(query).fetchall()
        except sqlite3.OperationalError:  # The service has not made its tables yet.
            return []


@pytest.mark.long
def test_the_banks_audit_balances_after_b_was_away(start_cluster):
    cluster = start_cluster(settings={
        **SPARING, "messageDelayLevel": "1s 1s 1s 2s", "transactionCheckInterval": 2000})
    cluster.create_topic("Pay")
    cluster.create_topic("Chatty", 1)

    def paid():
        return set(books(cluster, "payer", "SELECT id, amount FROM transfer WHERE state = 'paid'"))

    def credited():
        return set(books(cluster, "payee", "SELECT transfer, amount FROM credit"))

    with bank_service(cluster, "payer", "-c", "400", "-w", "25", "-l", "600000"):
        with bank_service(cluster, "payee"):
            wait_for("B's first credits", lambda: len(credited()) >= 10, 60)
        wait_for("all transfers", lambda: len(books(cluster, "payer", "SELECT id FROM transfer"))
                 == 400, 120)
        for group in cluster.group_names:
            leader = cluster.wait_leader(group)
            with cluster.connect(group) as connection:
                first = fill_two_segments(connection)
            cluster.kill(leader)  # It may be packing the payments.
            with cluster.connect(group) as connection:
                wait_trimmed(connection, first)
            cluster.start(leader)
            cluster.wait_ready(120)
        assert len(paid() - credited()) > 100
        with bank_service(cluster, "payee"):
            wait_for("every payment", lambda: credited() == paid(), 120)
    assert sum(books(cluster, name, "SELECT balance FROM account")[0][0]
               for name in ("payer", "payee")) == 1_000_000


@pytest.mark.long
def test_spared_messages_survive_a_resync_and_a_standbys_switch(start_cluster):
    first = start_cluster(groups=1, secured=True, settings=SPARING)
    spare_a_payment(first)
    node = first.wait_leader(A)
    first.kill(node)
    shutil.rmtree(first.data(node, A))
    first.start(node)
    first.wait_ready(120)
    expect_the_payment(first, node)

    second = start_cluster(nodes=1, groups=1, secured=True, settings=SPARING)
    manual = Manual("guide/standby.md", second, first.namesrv, first.credentials("admin"))
    manual.run("start --standby")
    index = first.status(node, A)["appliedIndex"]
    wait_for("the copy", lambda: manual.rows("status")[0].get("index", 0) >= index, 120)
    manual.run("cutover --yes")
    expect_the_payment(second)


@pytest.mark.long
def test_spared_messages_survive_a_restore(start_cluster):
    with DirectoryArchive() as archive:
        cluster = start_cluster(nodes=1, groups=1, settings={
            **SPARING, **archive.settings, "archiveIntervalMs": 500})
        spare_a_payment(cluster)
        backups.wait_archived(cluster)
        backups.destroy(cluster)
        backups.restore_nodes(cluster)
        backups.start_nodes(cluster)
        cluster.cli("config", "set", "retentionPaused=false")
        expect_the_payment(cluster)
        cluster.stop(1)
