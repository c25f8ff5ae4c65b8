"""Requests of Apache's admin API about several topics or consumer groups."""

import json

from tests.testkit.clients.operations import call, heartbeat
from tests.testkit.cluster import Cluster
from tests.testkit.clusters.secured import Signed, denied
from tests.testkit.clusters.web import commit_offset
from tests.testkit.codes import Request, Response


def test_lists_are_deleted_whole_or_not_at_all():
    with Cluster(secured=True, groups=1) as cluster:
        cluster.wait_ready()
        for name in "one", "two", "kept":
            cluster.create_topic(name, 1)
            cluster.cli("group", "create", name)
        cluster.add_user("narrow", "Delete", "Topic:one", "Group:one")
        address = cluster.address(cluster.wait_leader("broker-a") % 3 + 1, "broker-a")

        def names(noun):
            return {row[noun] for row in json.loads(cluster.cli(noun, "list", "-ojson"))}

        with Signed(address, "admin") as admin, Signed(address, "narrow") as narrow:
            def topics_of(group):
                return json.loads(
                    call(admin, Request.QUERY_TOPICS_BY_CONSUMER, group=group).body)["topicList"]

            heartbeat(admin, "kept", "kept", "a||b")
            subscription = json.loads(call(admin, Request.QUERY_SUBSCRIPTION_BY_CONSUMER,
                                           group="kept", topic="kept").body)["subscriptionData"]
            assert sorted(subscription["tagsSet"]) == ["a", "b"]
            commit_offset(admin, "one", "kept", 0)
            assert topics_of("one") == ["kept"]
            for noun, code, key in [
                    ("topic", Request.DELETE_TOPIC_IN_BROKER_LIST, "topicList"),
                    ("group", Request.DELETE_SUBSCRIPTION_GROUP_LIST, "groupNameList")]:
                assert denied(call(narrow, code, {key: ["one", "two"]}, expect=None))
                call(admin, code, {key: []}, expect=Response.INVALID_PARAMETER)
                call(admin, code, {key: ["one", "x" * 300]}, expect=Response.INVALID_PARAMETER)
                assert names(noun) >= {"one", "two", "kept"}
                call(admin, code, {key: ["one", "two", "one", "absent"], "cleanOffset": True})
                assert names(noun) & {"one", "two", "kept"} == {"kept"}
            assert topics_of("one") == []
