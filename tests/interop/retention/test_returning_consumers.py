"""Stock consumers return to messages that retention has spared."""

import contextlib

import pytest

from tests.integration.remoting import send_fields
from tests.interop.agent import java, java_built
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.secured import secret_of
from tests.testkit.clusters.trimming import SPARING, outlast_retention
from tests.testkit.stock.grpc_sdks import Sdk, require

pytestmark = pytest.mark.ci
QUEUES = 2


@contextlib.contextmanager
def consumers(cluster):
    """Yields a function that says whether all three consumer groups have got a message."""
    keys = ["-DaccessKey=admin", f"-DsecretKey={secret_of('admin')}"]
    with java("5.5.0", cluster, options=keys) as client, Sdk("python", cluster.directory) as sdk:
        client("consumer", "remoting", "Pay", "*")
        sdk.run("connect", cluster.endpoints(1), 5, "admin", secret_of("admin"))
        sdk.run("push", "push", "Pay")
        sdk.run("simple", "simple", "Pay")
        yield lambda key: client.seen(key) and all(
            key in sdk.received(group) for group in ("push", "simple"))
        client("consumerstop")


def send(cluster, key, queue):
    with cluster.connect("broker-a") as leader:
        leader.send(send_fields("Pay", queue, {"KEYS": key, "UNIQ_KEY": key, "TAGS": "tag"}),
                    key.encode())


def test_remoting_and_grpc_consumers_get_what_came_while_they_were_away(start_cluster):
    require("python")
    if not java_built("5.5.0"):
        pytest.skip("the Java client could not be built")
    cluster = start_cluster(secured=True, grpc=True, settings=SPARING)
    cluster.create_topic("Pay", QUEUES)
    cluster.create_topic("Chatty", 1)
    send(cluster, "before", 0)  # The other queue gets its first message in their absence.
    with consumers(cluster) as got:
        wait_for("the first message", lambda: got("before"), 90)
    missed = [f"away-{number}" for number in range(10)]
    for number, key in enumerate(missed):
        send(cluster, key, number % QUEUES)
    outlast_retention(cluster)
    with consumers(cluster) as got:
        wait_for("the spared messages", lambda: all(map(got, missed)), 120)
