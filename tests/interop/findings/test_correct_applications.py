"""At the default thresholds, nothing blames a correct application, however odd its habits."""

import json
import re
import shutil
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.testkit.cluster import wait_for
from tests.testkit.clusters.prometheus import prometheus
from tests.testkit.stock.ways import Ways, shop_cluster

# Topic: the tag, and the milliseconds between its messages.
FLOWS = {"Orders": ("a", 500), "Payments": ("transaction", 500), "Videos": ("a", 15000),
         "Reports": ("a", 12000)}
# Group: its way, topic, tags and behaviour.
APPLICATIONS = {
    "billing": ("push", "Orders", "a||rare", "well"),
    "ledger": ("orderly", "Orders", "*", "well"),
    "caches": ("broadcast", "Orders", "*", "well"),
    "shipping": ("pop", "Orders", "*", "well"),
    "mail": ("grpc", "Orders", "*", "well"),
    "legacy": ("pull", "Orders", "*", "well"),
    "stream": ("assign", "Orders", "*", "well"),
    "payouts": ("lite", "Payments", "*", "well"),
    "pausing": ("simple", "Reports", "*", "pausing"),
    "long-push": ("push", "Videos", "*", "long"),
    "long-grpc": ("grpc", "Videos", "*", "long"),
    "nightly": ("lite", "Orders", "*", "well"),
    "rare-push": ("push", "Orders", "rare", "well"),
    "rare-lite": ("lite", "Orders", "rare", "well"),
    "flaky-push": ("push", "Orders", "*", "flaky"),
    "flaky-grpc": ("grpc", "Orders", "*", "flaky"),
}
REDEPLOYED = ("billing", "ledger", "shipping", "mail", "payouts")  # Each has two members.
BLAMING_STATES = {"stuck", "failing", "warning", "misconfigured", "blocked"}
HOST_ALERTS = "Raftmq(Slow|Disk).*"  # They describe the machine that runs the test.


def start(ways, group):
    way, topic, tags, behaviour = APPLICATIONS[group]
    ways("behave", group, behaviour)
    ways.start(group, way, topic, tags)


def live_through_a_day(cluster, ways):
    """Only time can show that no threshold runs out."""
    def redeploy():
        for _ in range(2):
            for group in REDEPLOYED:
                start(ways, group)
            ways("stop", *REDEPLOYED, seconds=120)

    def burst():
        ways("send", "Orders", "a", 1500, seconds=120)
        ways("send", "Payments", "transaction", 300, seconds=120)

    def restart():
        for node in cluster.nodes:
            cluster.stop(node)
            cluster.start(node)
            cluster.wait_ready()
            cluster.wait_spread(120)

    began = time.monotonic()
    for second, event in (
            (20, lambda: ways("stop", "nightly")), (40, redeploy), (150, burst),
            (345, lambda: start(ways, "nightly")), (375, lambda: ways("stop", "nightly")),
            (380, restart), (470, redeploy), (550, burst), (660, lambda: start(ways, "nightly")),
            (690, lambda: ways("send", "Orders", "rare", 1))):
        time.sleep(max(0, began + second - time.monotonic()))
        event()


def rows_of(cluster, *command):
    """During a restart the command may add notes, and report that its result is incomplete."""
    printed = cluster.cli(*command, "-ojson", expect=None)
    return json.JSONDecoder().raw_decode(printed, re.search(r"(?m)^\[", printed).start())[0]


def blames(cluster):
    for row in rows_of(cluster, "doctor"):
        if row["check"] in ("application", "transactions") and row.get("severity") in (
                "warning", "problem", "critical"):
            yield (row["subject"], row["code"]), row["detail"]
    for row in rows_of(cluster, "group", "list"):
        if row["state"] in BLAMING_STATES:
            yield (row["group"], row["state"]), row


@pytest.mark.skipif(not shutil.which("prometheus"), reason="Prometheus is not installed")
def test_none_is_blamed_through_redeploys_bursts_and_a_rolling_restart():
    with (shop_cluster(FLOWS, queues=2) as cluster, Ways(cluster) as ways,
          prometheus(cluster, "5s") as query, ThreadPoolExecutor(1) as pool):
        for group in *APPLICATIONS, *REDEPLOYED:
            start(ways, group)
        for topic, flow in FLOWS.items():
            ways("flow", topic, *flow)
        began, blamed = time.monotonic(), set()
        day = pool.submit(live_through_a_day, cluster, ways)
        while not day.done():
            for key, detail in blames(cluster):
                if key not in blamed:
                    print(f"after {time.monotonic() - began:.0f} s: {key}: {detail}", flush=True)
                blamed.add(key)
            time.sleep(3)
        day.result()

        fired = query(
            f'max_over_time(ALERTS{{alertstate="firing",alertname!~"{HOST_ALERTS}"}}[1h])')
        assert (blamed, fired) == (set(), [])
        assert query('rocketmq_consumer_lag_messages{consumer_group="billing"}')
        for group, (_, topic, _, behaviour) in APPLICATIONS.items():
            wait_for(f"work of {group}", lambda g=group, t=topic: ways.finished(g, t))
            assert (int(ways("failures", group)) > 0) == (behaviour == "flaky")
