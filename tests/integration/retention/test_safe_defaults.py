"""However raftmq was installed, a shop's bad week costs it no payment."""

import time

import pytest

from tests.integration.remoting import messages, pull, send_fields
from tests.testkit.clients.operations import call, end, send_half
from tests.testkit.cluster import FEATURE_LEVEL, wait_for
from tests.testkit.clusters import installations, released
from tests.testkit.clusters.filling import fill_the_disks
from tests.testkit.clusters.rounds import wait_rounds
from tests.testkit.clusters.trimming import fill_two_segments
from tests.testkit.clusters.web import commit_offset
from tests.testkit.codes import Request, Response
from tests.testkit.sizes import GIB

pytestmark = pytest.mark.long

A = "broker-a"
DISK = 12 * GIB
CHECK_MS = 200
APACHE_CHECKS = 15
TIMES = {"fileReservedTimeMs": "2s", "transactionTimeOut": CHECK_MS,
         "transactionCheckInterval": CHECK_MS, "checkpointIntervalMs": 200,
         "electionTimeoutMs": 1000}
UNKNOWN = {"commitOrRollback": 0, "fromTransactionCheck": "true"}


class Shop:
    """Service A pays service B. The books hold what A was told, and what B got."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.acknowledged, self.delivered = set(), set()
        self.count = 0
        cluster.create_topic("Pay", 1)
        cluster.create_topic("Chatty", 1)
        with self.connect() as broker:
            commit_offset(broker, "B", "Pay", 0)

    def connect(self):
        return self.cluster.open(self.cluster.address(self.cluster.wait_leader(A), A), 60)

    def next_key(self):
        self.count += 1
        return f"payment-{self.count}"

    def pay(self, count, size=1_000_000):
        """Returns how many of them were acknowledged."""
        before = len(self.acknowledged)
        with self.connect() as broker:
            for _ in range(count):
                key = self.next_key()
                if broker.invoke(Request.SEND_MESSAGE_V2, send_fields("Pay", 0, {}),
                                 key.encode().ljust(size), expect=None).code == Response.SUCCESS:
                    self.acknowledged.add(key)
        return len(self.acknowledged) - before

    def lose_the_database(self):
        """A has committed these payments, but cannot say so until its database is back."""
        with self.connect() as broker:
            waiting = {}
            for key in [self.next_key() for _ in range(12)]:
                half = send_half(broker, "Pay", key, key.encode())
                waiting[str(half["commitLogOffset"])] = half
                self.acknowledged.add(key)
            back = time.monotonic() + 3 * APACHE_CHECKS * CHECK_MS / 1000

            def answered():
                call(broker, Request.HEART_BEAT,
                     {"clientID": "A", "producerDataSet": [{"groupName": "P"}]})
                while broker.unasked:
                    half = waiting.get(broker.unasked.pop().fields.get("commitLogOffset"))
                    if half and time.monotonic() < back:
                        broker.oneway(Request.END_TRANSACTION, {
                            name: str(value) for name, value in (half | UNKNOWN).items()})
                    elif half:
                        end(broker, waiting.pop(str(half["commitLogOffset"])), check=True)
                return not waiting

            wait_for("a check of each payment after the outage", answered, 45)

    def go_on_without_b(self):
        assert self.pay(40) == 40
        with self.connect() as broker:
            fill_two_segments(broker)
        assert self.pay(100) == 100
        wait_rounds(self.cluster, "retention", 8)

    def run_out_of_space(self):
        fill_the_disks(self.cluster, 86)
        self.pay(20)
        wait_rounds(self.cluster, "retention", 8)
        fill_the_disks(self.cluster, 99)
        wait_for("a rejection", lambda: self.pay(1, 100) == 0)
        wait_rounds(self.cluster, "retention", 15)
        fill_the_disks(self.cluster, 0)
        wait_for("sends to resume", lambda: self.pay(1, 100) == 1)

    def let_b_return(self):
        with self.connect() as broker:
            offset = 0
            while (frame := pull(broker, "Pay", 0, offset, group="B")).code != \
                    Response.PULL_NOT_FOUND:
                self.delivered |= {each.body.decode().strip() for each in messages(frame.body)}
                offset = int(frame.fields["nextBeginOffset"])

    def have_a_bad_week(self):
        self.lose_the_database()
        self.go_on_without_b()
        self.run_out_of_space()
        self.let_b_return()
        assert self.acknowledged - self.delivered == set()


def install(way):
    cluster = installations.InstalledCluster(way(), TIMES)
    for disk in cluster.disks.values():
        disk.capacity = DISK
    return cluster


@pytest.mark.parametrize("way", installations.WAYS)
def test_every_acknowledged_payment_is_delivered(way):
    with install(way) as cluster:
        cluster.wait_ready()
        Shop(cluster).have_a_bad_week()


def test_so_it_is_after_an_upgrade():
    cluster = install(installations.compose)
    new, cluster.broker_program = cluster.broker_program, released.program("raftmq-broker", 8)
    with cluster:
        cluster.wait_ready()
        shop = Shop(cluster)
        assert shop.pay(10) == 10
        cluster.broker_program = new
        for node in cluster.nodes:
            cluster.stop(node)
            cluster.start(node)
            cluster.wait_ready()
        cluster.level = FEATURE_LEVEL
        cluster.wait_ready()
        shop.have_a_bad_week()
