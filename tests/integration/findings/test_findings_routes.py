"""Findings about the routes of ordered topics while a whole broker group is gone."""

from tests.testkit.cli.remedies import type_remedy
from tests.testkit.cli.stages import stage_on_own_site
from tests.testkit.clients.operations import groups_in_route
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.separate_groups import SeparateGroups


def wait_route(site, groups):
    def routed():
        with site.open(site.namesrv) as nameserver:
            return groups_in_route(nameserver, "Ledger") == groups

    wait_for(f"a route with {groups} broker groups", routed)


@stage_on_own_site("dead-queues", "broker-b is gone, and ordered or FIFO topics keep its queues")
def test_dead_queues_if_a_separate_group_is_switched_off():
    with SeparateGroups() as site:
        site.wait_ready()
        site.cli("topic", "create", "Ledger", "--order")
        site.stop(2)
        found = yield site
        assert "--move-keys" in site.cli("broker-group", "forget", "broker-b", expect=1)
        wait_route(site, 2)
        type_remedy(site.cli, found)
        wait_route(site, 1)
        site.cli("broker-group", "forget", "broker-b", "--move-keys", expect=3)
        yield
        site.start(2)
        wait_route(site, 2)


@stage_on_own_site("routes-withheld", "which of them broker-b holds", "no-leader")
def test_routes_withheld_if_no_record_has_spread_the_topics_of_a_gone_group():
    with Cluster(nodes=2, groups=2, settings={
            "groups": "broker-a@1;broker-b@2", "metadataPortOffset": 0}) as site:
        site.wait_ready()
        site.cli("topic", "create", "Ledger", "--order")
        site.kill(2)
        site.restart_nameserver(0)
        yield site
        wait_route(site, 0)
        site.start(2)
        wait_route(site, 2)
        yield
