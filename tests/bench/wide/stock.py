"""The data that a system holds while it is timed."""

import concurrent.futures
import dataclasses
import itertools
import random

from tests.bench.wide.sites import Site
from tests.testkit.clients.operations import call, send_half
from tests.testkit.clusters.web import commit_offset
from tests.testkit.codes import Request

TOPIC = "stock"
GROUP = "stock-reader"
QUEUES = 8
LIST_MAX = 200
WRITERS = 8  # Connections per broker group, so that offsets share their syncs.


@dataclasses.dataclass(frozen=True)
class Sizes:
    body: int
    messages: int
    delays: int
    topics: int
    groups: int
    transactions: int

    @classmethod
    def drawn(cls, seed: int) -> "Sizes":
        draw = random.Random(seed).uniform
        return cls(*(round(usual * draw(0.8, 1.25))
                     for usual in (1024, 125_000, 10_000, 200, 200, 200)))

    def times(self, factor: int) -> "Sizes":
        """Bodies stay as they are."""
        return Sizes(self.body, *(size * factor for size in dataclasses.astuple(self)[1:]))


def put_names(site: Site, sizes: Sizes) -> None:
    """Topics, and consumer groups that each have an offset in one."""
    def commit(name: str, first: int) -> None:
        with site.connect(name) as broker:
            for number in range(first, sizes.groups, WRITERS):
                commit_offset(broker, f"group-{number}", f"topic-{number % sizes.topics}", 0)

    for name in site.brokers:
        with site.connect(name) as broker:
            # RocketMQ drops the whole list if it has one of them already.
            known = call(broker, Request.GET_ALL_TOPIC_CONFIG).body
            for some in itertools.batched((number for number in range(sizes.topics)
                                           if b'"topic-%d"' % number not in known),
                                          LIST_MAX, strict=False):
                call(broker, Request.UPDATE_AND_CREATE_TOPIC_LIST, {"topicConfigList": [
                    {"topicName": f"topic-{number}", "readQueueNums": QUEUES,
                     "writeQueueNums": QUEUES, "perm": 6} for number in some]})
            for some in itertools.batched(range(sizes.groups), LIST_MAX, strict=False):
                call(broker, Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST, {
                    "groupConfigList": [{"groupName": f"group-{number}"} for number in some]})
    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        for writer in [pool.submit(commit, name, first)
                       for name in site.brokers for first in range(WRITERS)]:
            writer.result()
    site.cli("group", "create", GROUP)
    for name in site.brokers:
        with site.connect(name) as broker:
            commit_offset(broker, GROUP, TOPIC, 0)


def fill(site: Site, sizes: Sizes) -> None:
    """Adds what the site lacks of these sizes."""
    site.create_topic(TOPIC, "-q", str(QUEUES))
    put_names(site, sizes)
    site.driver("stock", TOPIC, sizes.messages, sizes.delays, sizes.body)
    if site.cluster:  # Only raftmq lists them, and a repeated one is stored once.
        with site.connect(site.brokers[0]) as broker:
            for number in range(sizes.transactions):
                send_half(broker, TOPIC, f"pending-{number}")
