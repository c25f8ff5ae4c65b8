"""Stock clients at their defaults, all at once, through an operator's planned acts. Needs root.

The acts of a run follow each other on one cluster. Each lasts until all clients send again, and
have consumed what was sent meanwhile.
"""

import collections
import concurrent.futures
import math
import re
import subprocess
import sys
import time
from pathlib import Path
from typing import NamedTuple

from tests.testkit.clients.operations import call, end, send_half
from tests.testkit.cluster import wait_for
from tests.testkit.clusters import released
from tests.testkit.clusters.secured import Signed
from tests.testkit.codes import Request
from tests.testkit.containers.manifests import yaml_documents
from tests.testkit.hosts.network import Network
from tests.testkit.paths import BUILD, ROOT
from tests.testkit.scenarios import failover_sites
from tests.testkit.scenarios.acts_clients import (
    MORE_WAYS,
    UNRESETTABLE,
    AllWays,
    Reset,
    Span,
    stream_of,
)
from tests.testkit.scenarios.acts_table import SILENCES
from tests.testkit.scenarios.failover_run import Run, wait_none

WAYS = {"direct": failover_sites.Direct, "haproxy": failover_sites.BehindHaproxy,
        "floating": failover_sites.Floating, "agent": failover_sites.WithAgent,
        "external": failover_sites.Mapped}
# In their order. The upgrade leads to the build that the others test. The stop comes last on
# its cluster, since what it leaves unacknowledged returns a minute later.
ACTS = ("upgrade", "rewind", "skip", "transfer", "drain", "stop", *SILENCES)
# In these ways a remoting client has one address for a broker group until it refreshes its routes.
# While that node is stopped, a retry can succeed only in another broker group.
ONE_ADDRESS = ("direct", "external")
THIS = "this"
STOPS = 8
TIMEOUT_SECONDS = 120  # For recovering. Java's popped messages alone return after 60 s.
REPLAYED_SENDS = 8  # Of each client's plain stream.
BRISK_SENDS = 12  # So many plain sends in a row, each within a second, show a client's new route.
POLL_SENDS = 130  # Of each client's plain stream. They take longer than a poll of the routes.


class Build(NamedTuple):
    """This tree, or the release with this highest feature level."""

    level: int | None

    @classmethod
    def named(cls, name):
        """THIS, or a release such as "0.7"."""
        return cls(None if name == THIS else int(name.removeprefix("0.")))

    def __str__(self):
        return f"0.{self.level}" if self.level else "this build"

    def previous(self):
        return Build(self.level - 1 if self.level else max(released.COMMITS))

    def programs(self):
        """Builds them, and returns their folder. Never sanitized, as no release is."""
        if self.level is None:
            subprocess.run([ROOT / "deploy/build", "quick", "programs"], check=True)
            return BUILD / "quick/bin"
        names = ["raftmq", "raftmq-broker", "raftmq-nameserver",
                 *(["raftmq-keepalived-check"] if self.level >= 6 else [])]
        return [Path(released.program(name, self.level)).parent for name in names][0]


class Outcome(NamedTuple):
    table: dict  # As in acts_table.py.
    harm: dict  # The lost messages and the stalled streams, by act and client.


class ActsRun(Run):
    """The acts aim at the node that serves the first broker group. Transactions go to this group
    alone, so that no retry can avoid it, unless they are `spread` over all groups."""

    def __init__(self, site, applications, programs, spread):
        super().__init__(site, applications, TIMEOUT_SECONDS)
        self.programs = programs
        self.spread = spread
        self.group = site.groups[0]
        self.watched = {}  # By act: the part of its Span that its figures are of.
        self.starved = []  # The (client, stream) that stood still in that part of the last act.

    def _streams(self, application, group):
        return [stream for stream in application.topics
                if stream != "transaction" or self.spread or group == self.group]

    def _create(self, application):
        cli, topics = self.site.client.cli, application.topics
        for stream in "plain", "keyed":
            self.site.create(topics[stream], stream == "keyed")
        cli("topic", "create", topics["transaction"], "-q", "1",
            *([] if self.spread else ["-b", self.group]))
        if isinstance(self.site, failover_sites.OneHostEach):
            cli("topic", "create", topics["keyed"], "--order")
            # An orderly consumer stops pulling where it has lost its lock, but this one goes on.
            cli("topic", "create", topics["transaction"], "--order", "-q", "8")
        for way in "commit", *MORE_WAYS[application.name]:
            cli("group", "create", application.consumers[way][0])
        for group in self.site.groups if "pop" in application.consumers else ():
            with self._as_administrator(group) as broker:
                call(broker, Request.SET_MESSAGE_REQUEST_MODE, {
                    "consumerGroup": application.consumers["pop"][0], "topic": topics["plain"],
                    "mode": "POP", "popShareQueueNum": 0})

    def _as_administrator(self, group):
        keys = yaml_documents(Path(self.site.network.credentials).read_text())[0]
        address = self.site.leader(group)[1]
        with self.site.client.entered():
            return Signed(address, keys["accessKey"], keys["secretKey"])

    def _await_senders(self):
        now = time.monotonic()
        return wait_none(lambda: self._stalled(now), self.timeout)

    def _await_consumers(self, span, seconds=None):
        owed = [(each.book, owed) for each in self.applications for owed in each.book.owed(span)]

        def remaining():
            owed[:] = [(book, one) for book, one in owed if book.arrival(one) == math.inf]
            return owed

        wait_none(remaining, seconds or self.timeout)

    def _reset(self, target, *options):
        began = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda pair: self.site.client.cli("offset", "reset", "-g", pair[0],
                                                            "-T", pair[1], *options),
                          [pair for each in self.applications
                           for way, pair in each.consumers.items() if way != UNRESETTABLE]))
        return Reset(began, time.monotonic(), target)

    # The acts. Those that reset offsets return their Reset.

    def upgrade(self):
        """As the guide describes it."""
        for node in self.site.nodes:
            node.install(self.programs)
            self.site.restart_nameserver(node)
        self.restart()

    def rewind(self):
        target, wall_ms = time.monotonic(), int(time.time() * 1000)
        wait_for("messages to replay", lambda: all(
            each.began["plain"][-REPLAYED_SENDS:][0] > target for each in self.applications),
            self.timeout)
        return self._reset(target, "--time", str(wall_ms))

    def skip(self):
        return self._reset(math.inf, "--latest")

    def transfer(self):
        """Away from the preferred node, and back."""
        self.site.client.cli("leader", "transfer", self.group)
        self._await_senders()
        self.site.client.cli("leader", "transfer", "--undo")
        self.site.wait_healthy()

    def drain(self):
        self.site.restart(self.site.victim(0))

    def stop(self):
        """SIGTERM without a drain, and a start. As on any busy cluster, some transaction stays
        open meanwhile, so the node takes its full time to stop."""
        topic = self.applications[0].topics["transaction"]
        for number in range(STOPS):
            with self.site.connect(self.site.leader(self.group)[1]) as broker:
                half = send_half(broker, topic, f"open-{number}")
            self.site.restart_undrained(self.site.victim(0))
            with self.site.connect(self.site.leader(self.group)[1]) as broker:
                end(broker, half, commit=False, expect=None)
            if self._await_senders():
                break

    def _lacks_new_route(self, since):
        def is_brisk(each):
            last = list(enumerate(each.began["plain"][:-1]))[-BRISK_SENDS:]
            return all(since < began > each.sent.get(f"plain:{number}", math.inf) - 1
                       for number, began in last)

        return [each for each in self.applications if not is_brisk(each)]

    def _await_poll(self):
        """Returns the clients that do not get that far."""
        ends = {each: len(each.began["plain"]) + POLL_SENDS for each in self.applications}
        return wait_none(lambda: [each for each in ends if len(each.began["plain"]) < ends[each]],
                         self.timeout / 2)

    def _silence(self, act, restarted):
        """No build can spare clients the time until their next route, so the figures are of the
        time after that. Only the other broker groups take messages then."""
        with self.site.fault("silent", self.site.nodes[0]):
            for node in restarted:
                self.site.restart_nameserver(node, self.site.groups[1:])
            silent = time.monotonic()
            wait_none(lambda: self._lacks_new_route(silent), self.timeout)
            self._await_poll()  # Each of Java's consumers polls at its own time.
            start = time.monotonic()
            self.starved = [(each.name, "plain") for each in self._await_poll()]
            self.watched[act] = Span(start, time.monotonic())
            self._await_consumers(self.watched[act], self.timeout / 4)

    def silence(self):
        """All hosts of a broker group fall silent, and return. Two of the topics are ordered."""
        self._silence("silence", [])

    def amnesia(self):
        """The same, and the other nameservers restart meanwhile."""
        self._silence("amnesia", self.site.nodes[1:])

    def perform(self, act, start):
        """Returns the act's Span, and the (client, stream) that do not send again."""
        self.starved = []
        reset = getattr(self, act)()
        stalled = self._await_senders() + self.starved
        # Twice, so that no consumer is still catching up when the next act begins.
        for _ in range(2):
            span = Span(start, time.monotonic(), reset)
            self._await_consumers(span)
        return span, stalled

    def perform_all(self, acts, label):
        spans, harm, start = {}, {}, time.monotonic()
        for act in acts:
            spans[act], stalled = self.perform(act, start)
            harm |= {(act, name): [f"{stream} sends have stalled"] for name, stream in stalled}
            print(f"{label}: {act} took {spans[act].end - start:.0f} s", file=sys.stderr)
            start = spans[act].end
        for each in self.applications:
            each.advance()
        wait_none(lambda: [each for each in self.applications if each.state != "stopped"],
                  self.timeout)
        self._await_consumers(spans[acts[-1]])  # Some of its sends were still under way.
        table = {}
        queues = {each: {body: group for group in self.site.groups
                         for body in self._stored(each, [group])} for each in self.applications}
        for act, span in spans.items():
            for each in self.applications:
                table[act, each.name] = each.book.figures(self.watched.get(act, span), queues[each])
                if lost := each.book.lost(span):
                    harm.setdefault((act, each.name), []).append(f"{len(lost)} lost: {lost[:5]}")
        return Outcome(table, harm)


def _run(way, acts, label, applications, first, programs):
    with Network() as network:
        silent = acts[0] in SILENCES
        site = (failover_sites.OneHostEach if silent else WAYS[way])(network)
        for host in network.router, *site.nodes:
            host.install(first)
        site.client.install(programs)  # The CLI and the agent.
        current = ActsRun(site, applications, programs,
                          silent or (way in ONE_ADDRESS and "stop" in acts))
        began = time.monotonic()
        current.start()
        print(f"{label}: the start took {time.monotonic() - began:.0f} s", file=sys.stderr)
        outcome = current.perform_all(acts, label)
        for each in applications:
            errors = collections.Counter(f"{stream_of(body)} {re.sub('[0-9]+', 'N', error)[:150]}"
                                         for body, error in each.failed.items())
            for error, count in errors.most_common(3):
                print(f"{label}: {each.name} failed {count} times: {error}", file=sys.stderr)
        return outcome


def run(way, acts, builds):
    """Returns an Outcome for each build. They run side by side, and so share the machine's noise.
    With the act "upgrade", a cluster begins as the release before its build."""
    # Only a stop needs spread transactions, and only a silence another cluster.
    for apart in SILENCES, ("stop",) if way in ONE_ADDRESS else ():
        own, others = ([act for act in acts if (act in apart) == side] for side in (True, False))
        if own and others:
            return [Outcome(first.table | last.table, first.harm | last.harm) for first, last in
                    zip(run(way, others, builds), run(way, own, builds), strict=True)]
    runs = [(f"{way}, {build}", [AllWays(name) for name in MORE_WAYS],
             (build.previous() if "upgrade" in acts else build).programs(), build.programs())
            for build in builds]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        return list(pool.map(lambda each: _run(way, acts, *each), runs))
