"""Stock clients at their defaults, all at once, through faults of the leaders' hosts. Needs root.

A fault lasts until every client has recovered, or for `timeout` seconds. So that a stalled producer
does not hide a stalled consumer, each queue gets a probe as soon as it has a leader again. The time
from the fault to its delivery counts as a pause too.
"""

import concurrent.futures
import contextlib
import dataclasses
import itertools
import math
import sys
import time
from pathlib import Path

from tests.integration import remoting
from tests.testkit.cluster import NotInTime, wait_for
from tests.testkit.codes import Request
from tests.testkit.hosts.network import Network
from tests.testkit.scenarios.failover_clients import CONSUMERS, Application
from tests.testkit.scenarios.failover_sites import SITES, START_SECONDS

SEND_SECONDS = 3  # The clients' default timeout.


@dataclasses.dataclass
class Fault:
    kind: str
    start: float
    end: float
    probes: list  # Of (application, measure, body).
    stuck: list  # The (client, measure) that had not recovered when the node returned.
    away: tuple = (0, 0)  # From just before the node failed, until it returned.
    pauses: dict = dataclasses.field(default_factory=dict)  # Seconds, by client and measure.


@dataclasses.dataclass
class Outcome:
    faults: list
    histories: dict  # By client,
    findings: dict  # as are the results of History.audit().

    def found(self, *kinds):
        return {(client, kind): (len(audit[kind]), audit[kind][:3])
                for client, audit in self.findings.items() for kind in kinds or audit
                if audit[kind]}

    def doubled(self):
        """What was stored twice, except for sends that their client retries because a fault took
        the response. Transactions and the Java client's sends with a key have no such excuse."""
        def retried(client, body):
            history, (stream, number) = self.histories[client], body.split(":")
            began = history.began[stream][int(number)]
            retries = stream == "plain" or (stream == "keyed" and not client.startswith("java"))
            return retries and any(
                began < fault.away[1] and history.sent.get(body, math.inf) > fault.away[0]
                for fault in self.faults)

        return [(client, body) for client, audit in self.findings.items()
                for body in audit["stored twice"] if not retried(client, body)]


def wait_none(remaining, seconds):
    """Returns what remains after that time."""
    with contextlib.suppress(NotInTime):
        wait_for("", lambda: not remaining(), seconds)
        return []
    return remaining()


def missing(probes):
    return [(each.name, measure) for each, measure, body in probes if body not in each.got]


class Run:
    def __init__(self, site, applications, timeout):
        self.site = site
        self.applications = applications
        self.timeout = timeout
        self.numbers = itertools.count()

    def _streams(self, application, _group):
        """Those whose topics are on that broker group."""
        return list(application.topics)

    def _create(self, application):
        for stream, topic in application.topics.items():
            self.site.create(topic, stream == "keyed")

    def _probe_group(self, group):
        probes = [(each, stream, f"probe:{next(self.numbers)}")
                  for each in self.applications for stream in self._streams(each, group)]

        def stored():
            with self.site.connect(self.site.leader(group)[1], 3) as leader:
                return all(leader.invoke(Request.SEND_MESSAGE_V2,
                                         remoting.send_fields(each.topics[stream], 0, {}),
                                         body.encode(), expect=None).code == 0
                           for each, stream, body in probes)

        wait_for(f"a send to {group}", stored, START_SECONDS)
        return [(each, CONSUMERS[stream], body) for each, stream, body in probes]

    def _probe(self):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            return list(itertools.chain(*pool.map(self._probe_group, self.site.groups)))

    def _stalled(self, since):
        return [(each.name, stream) for each in self.applications for stream in each.stalled(since)]

    def _launched(self, application):
        """On a busy machine, a cold SDK can miss its own deadline for starting."""
        if application.process is None or application.process.poll() is not None:
            application.launch(self.site.application_host, self.site.address_for(application.name))
        return application.state == "ready"

    def start(self):
        self.site.start()
        for each in self.applications:
            self._create(each)
        for each in self.applications:
            wait_for(each.name, lambda each=each: self._launched(each), START_SECONDS)
        # A new consumer group skips what was sent before its first request.
        deadline = time.monotonic() + START_SECONDS
        while True:
            probes = self._probe()
            if not wait_none(lambda probes=probes: missing(probes), 5):
                break
            assert time.monotonic() < deadline, missing(probes)
        for each in self.applications:
            each.advance()
        stalled = wait_none(lambda: self._stalled(0), self.timeout)
        assert not stalled, (stalled, [[*each.failed.values()][:1] for each in self.applications])

    def restart(self):
        """A rolling restart of all nodes."""
        start = time.monotonic()
        for node in self.site.nodes:
            self.site.restart(node)
        end = time.monotonic()
        return Fault("restart", start, end, [], wait_none(lambda: self._stalled(end), self.timeout))

    def fault(self, kind, number):
        if kind == "restart":
            return self.restart()
        node = self.site.victim(number)
        before = time.monotonic()
        with self.site.fault(kind, node):
            start = time.monotonic()
            probes = self._probe()
            stuck = wait_none(lambda: missing(probes) + self._stalled(start), self.timeout)
            lifted = time.monotonic()
        wait_none(lambda: self._stalled(lifted), self.timeout)
        end = time.monotonic()
        print(f"{kind} {node.name}: away for {lifted - start:.1f} s, "
              f"back in {end - lifted:.1f} s", *sorted(set(stuck)), file=sys.stderr)
        return Fault(kind, start, end, probes, stuck, (before, lifted))

    def _stored(self, application, groups=None):
        for group in groups or self.site.groups:
            with self.site.connect(self.site.leader(group)[1]) as leader:
                for stream in self._streams(application, group):
                    queue = remoting.read_queue(leader, application.topics[stream], 0)
                    yield from (each.body.decode() for each in queue)

    def finish(self, faults):
        for each in self.applications:
            each.advance()
        wait_none(lambda: [each for each in self.applications
                           if each.state != "stopped" or each.undelivered()], 2 * self.timeout)
        for fault in faults:
            fault.pauses = {each.name: each.pauses(fault.start, fault.end)
                            for each in self.applications}
            for each, measure, body in fault.probes:
                pauses = fault.pauses[each.name]
                pauses[measure] = max(pauses[measure], each.got.get(body, math.inf) - fault.start)
        return Outcome(faults, {each.name: each for each in self.applications},
                       {each.name: each.audit(self._stored(each)) for each in self.applications})


def explain_doubles(outcome, directory):
    """Prints what the hosts logged while each such send was under way, before their logs go."""
    def stamp(monotonic):
        wall = monotonic + time.time() - time.monotonic()
        return time.strftime("%FT%T", time.gmtime(wall)) + f"{wall % 1:.3f}"[1:]

    for client, body in outcome.doubled():
        history, (stream, number) = outcome.histories[client], body.split(":")
        began = history.began[stream][int(number)]
        ended = history.sent.get(body, began + SEND_SECONDS)
        since, until = stamp(began - 1), stamp(ended + 1)
        print(f"{client} stored {body} twice, from {stamp(began)} to {stamp(ended)}:", *sorted(
            f"{line} ({log.stem})" for log in Path(directory).glob("*.log")
            for line in log.read_text(errors="replace").splitlines() if since <= line <= until),
            sep="\n  ", file=sys.stderr)


def run(mode, kinds, count, clients=None, timeout=120, rest=0):
    """`count` faults of each kind on a site of SITES. The kind "restart" is a rolling restart.
    The cluster rests for `rest` seconds before the first fault, and after each but a kill."""
    applications = [Application(name) for name in SITES[mode].clients
                    if clients is None or name in clients]
    with Network() as network:
        current = Run(SITES[mode](network), applications, timeout)
        current.start()
        plan = [kind for kind in kinds for _ in range(count)]
        faults = []
        for number, kind in enumerate(plan):
            time.sleep(rest if not faults or faults[-1].kind != "kill" else 0)
            faults.append(current.fault(kind, number))
        outcome = current.finish(faults)
        explain_doubles(outcome, network.directory)
        return outcome
