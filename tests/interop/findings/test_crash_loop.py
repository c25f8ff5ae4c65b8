"""At the default thresholds, a stock consumer in a crash loop is a finding."""

import time

from tests.testkit.clients.applications import findings
from tests.testkit.stock.ways import Ways, shop_cluster

LIFE_SECONDS = 15
LIVES_MAX = 19
GROUPS = {"push", "grpc"}  # Each is named after its way.


def test_a_consumer_that_is_killed_every_15_seconds_churns():
    with shop_cluster(["Orders"]) as cluster:
        for _ in range(LIVES_MAX):
            death = time.monotonic() + LIFE_SECONDS
            with Ways(cluster) as ways:
                for group in GROUPS:
                    ways.start(group, group, "Orders")
                ways("flow", "Orders", "tag", 500)
                time.sleep(max(0, death - time.monotonic()))
                churning = {row["subject"] for row in findings(cluster)
                            if row["code"] == "consumers-churn"}
                ways.process.kill()
            if churning == GROUPS:
                break
        assert churning == GROUPS
