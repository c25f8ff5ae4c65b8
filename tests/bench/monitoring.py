"""What monitoring costs, on three nodes with three broker groups and many topics.

Every topic has a message and a consumer offset in every broker group, and every ten topics have a
consumer group.
"""

import argparse
import contextlib
import os
import statistics
import threading
import time

from tests.bench.load import begin, processor_seconds, result
from tests.bench.turns import compare, spread
from tests.integration.remoting import encode, send_fields
from tests.testkit.clients.browser import chromium
from tests.testkit.clients.operations import call
from tests.testkit.cluster import Cluster
from tests.testkit.codes import Request

BATCH = 500
TURN_SECONDS = 2
# Playwright's own waits poll too coarsely for timing. An error page has no heading.
UNTIL_RENDERED = """async () => {
    while (document.querySelector("main").ariaBusy !== "false")
        await new Promise((resolve) => setTimeout(resolve, 10));
    return document.querySelector("h1").textContent;
}"""


def populate(cluster, count):
    for group in cluster.group_names:
        with cluster.open(cluster.address(cluster.wait_leader(group), group), 60) as broker:
            for first in range(0, count, BATCH):
                names = [f"topic-{n:05}" for n in range(first, min(count, first + BATCH))]
                call(broker, Request.UPDATE_AND_CREATE_TOPIC_LIST, {"topicConfigList": [
                    {"topicName": name, "readQueueNums": 8, "writeQueueNums": 8, "perm": 6}
                    for name in names]})
                call(broker, Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST, {"groupConfigList": [
                    {"groupName": f"of-{name[:-1]}"} for name in names[::10]]})
                for name in names:
                    offset = {"consumerGroup": f"of-{name[:-1]}", "topic": name, "queueId": "0",
                              "commitOffset": "0"}
                    broker.send_raw(encode(Request.SEND_MESSAGE_V2, send_fields(name, 0, {}),
                                           b"body")
                                    + encode(Request.UPDATE_CONSUMER_OFFSET, offset))
                assert all(broker.receive().code == 0 for _ in range(2 * len(names)))
    cluster.wait_metric("rocketmq_consumer_lag_messages", 3 * count)


def timed(cluster, what, work, *arguments):
    times = []
    before = processor_seconds(cluster)
    for _ in range(5):
        began = time.monotonic()
        work(*arguments)
        times.append((time.monotonic() - began) * 1000)
    cpu = (processor_seconds(cluster) - before) * 1000 / len(times)
    print(f"{what}, ms: {spread(times)}; CPU of all nodes meanwhile: {cpu:.0f}", flush=True)


def time_pages(cluster):
    with chromium() as browser:
        page = browser.new_page()

        def load(view):
            page.goto("about:blank")
            page.goto(f"http://127.0.0.1:{cluster.http_ports[1]}/#/{view}")
            page.evaluate(UNTIL_RENDERED)

        for view in ("overview", "topics", "topics/topic-00000", "transactions", "groups",
                     "groups/of-topic-0000", "dead-letters"):
            timed(cluster, f"page {view}", load, view)


@contextlib.contextmanager
def scraping(cluster):
    done = threading.Event()

    def scrape():
        while not done.wait(1 - time.monotonic() % 1):
            for node in cluster.nodes:
                cluster.http(node, "/metrics")

    thread = threading.Thread(target=scrape)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


def turn(cluster, scraped):
    """Sends per second, and the nodes' CPU microseconds per send."""
    before = processor_seconds(cluster)
    with scraping(cluster) if scraped else contextlib.nullcontext():
        rate = result(begin(cluster, "send", "topic-00000", seconds=TURN_SECONDS, warm_up=0,
                            size=128))["messagesPerSecond"]
    return rate, (processor_seconds(cluster) - before) * 1e6 / (rate * TURN_SECONDS)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--topics", type=int, default=10000)
    parser.add_argument("--series", type=int, default=1000, help="metricsSeriesMax")
    parser.add_argument("--turns", type=int, default=12, help="0: only time the scrape")
    options = parser.parse_args()
    with Cluster(http=True, settings={"metricsSeriesMax": options.series, "logSizeMax": "256MiB",
                                      "electionTimeoutMs": 1000}) as cluster:
        cluster.wait_ready()
        populate(cluster, options.topics)
        timed(cluster, f"scrape of {len(cluster.http(1, '/metrics').text):,} bytes",
              cluster.http, 1, "/metrics")
        before = processor_seconds(cluster)
        for _ in range(100):
            cluster.http(1, "/metrics")
        print(f"CPU per scrape, ms: {(processor_seconds(cluster) - before) * 1000 / 100:.1f}")
        if options.turns > 0:
            time_pages(cluster)
            print(f"load average: {os.getloadavg()[0]:.1f}", flush=True)
            pairs = [{scraped: turn(cluster, scraped) for scraped in (n % 2 == 0, n % 2 == 1)}
                     for n in range(options.turns)]
            for index, what in enumerate(("sends per second", "CPU per send, µs")):
                compare(f"{what}, scraped", [(p[True][index], p[False][index]) for p in pairs])
            print(f"median ratio: {statistics.median(p[True][0] / p[False][0] for p in pairs):.3f}")


if __name__ == "__main__":
    main()
