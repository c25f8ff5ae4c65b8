"""Stock clients that send and consume in all their ways, and their books. See acts_run.py."""

import collections
import dataclasses
import math
from typing import NamedTuple

from tests.testkit.scenarios.failover_clients import CONSUMERS, KEYS, Application

# How each client consumes the plain messages, besides with its push consumer.
MORE_WAYS = {"java-4.9.8": ("broadcast", "lite", "pull"),
             "java-5.5.0": ("broadcast", "lite", "pull", "pop"),
             "go": ("broadcast", "pull"),
             "grpc-java": ("simple",)}
UNRESETTABLE = "broadcast"  # Its offsets are in the client.
POPPING = {"java-5.5.0": ("pop",), "grpc-java": ("simple", *CONSUMERS.values())}
STREAMS = tuple(CONSUMERS)


def stream_of(body):
    return body.partition(":")[0]


@dataclasses.dataclass(frozen=True)
class Reset:
    """Of all consumer groups, in monotonic seconds."""

    began: float
    ended: float
    target: float  # The time that it goes back to; math.inf for the end of the queues.


@dataclasses.dataclass(frozen=True)
class Span:
    """The sends that began in this time count for one act, as do the repeats that arrived."""

    start: float
    end: float
    reset: Reset | None = None


class Owed(NamedTuple):
    way: str
    body: str
    since: float  # An earlier delivery does not count.


class Book:
    """What one client was told and given, with the deliveries of each way of consuming."""

    def __init__(self, history, more_ways, popping=()):
        self.history = history
        self.popping = popping
        self.ways = {stream: (way, *(more_ways if stream == "plain" else ()))
                     for stream, way in CONSUMERS.items()}
        self.deliveries = collections.defaultdict(list)  # The times, by way and body.
        self.checks = collections.Counter()

    def _begun(self, start, end):
        return [f"{stream}:{number}" for stream, times in self.history.began.items()
                for number, began in enumerate(times[:]) if start <= began < end]

    def _acknowledged(self, start, end):
        return [(way, body) for body in self._begun(start, end) if body in self.history.sent
                for way in self.ways[stream_of(body)]]

    def _passed(self, reset, start):
        """What a reset may have skipped or replayed, of the sends since `start`."""
        return {(way, body) for way, body in self._acknowledged(start, reset.ended)
                if way != UNRESETTABLE}

    def owed(self, span):
        """A list of Owed: the first deliveries, and the replay after a reset."""
        reset = span.reset
        skipped = self._passed(reset, span.start) if reset and reset.target == math.inf else ()
        replay = self._passed(reset, reset.target) if reset else ()
        return [*(Owed(*each, 0) for each in self._acknowledged(span.start, span.end)
                  if each not in skipped), *(Owed(*each, reset.began) for each in replay)]

    def arrival(self, owed):
        times = self.deliveries.get((owed.way, owed.body), ())
        return next((at for at in times if at >= owed.since), math.inf)

    def lost(self, span):
        return [f"{owed.body} ({owed.way})" for owed in self.owed(span)
                if self.arrival(owed) == math.inf]

    def _repeats(self, span):
        """Without the one that a reset asks for."""
        asked = self._passed(span.reset, span.reset.target) if span.reset else ()
        return sum(max(0, sum(span.start <= at < span.end for at in times[1:]) - (key in asked))
                   for key, times in list(self.deliveries.items()))

    def _moved(self, span, queues):
        """The keys that have a message in another queue than their previous one."""
        last, moved, within = {}, set(), set(self._begun(span.start, span.end))
        for number in range(len(self.history.began["keyed"])):
            body, key = f"keyed:{number}", number % KEYS
            if body in queues:
                if last.get(key, queues[body]) != queues[body] and body in within:
                    moved.add(key)
                last[key] = queues[body]
        return len(moved)

    def _waits(self, span):
        """A wait for a check-back is counted as that. A popping consumer waits until any later
        message arrives: whether an act hides a single one for its invisible time is chance."""
        later = collections.defaultdict(lambda: math.inf)
        for owed in sorted(self.owed(span), key=lambda owed: -self.history.sent[owed.body]):
            arrival, key = self.arrival(owed), (owed.way, owed.since)
            if owed.way in self.popping:
                arrival = later[key] = min(arrival, later[key])
            if owed.body not in self.checks:
                yield arrival - max(owed.since, self.history.sent[owed.body])

    def figures(self, span, queues):
        """By the measures of acts_table.py. `queues` has the queue of each stored body."""
        bodies = self._begun(span.start, span.end)
        pauses = self.history.pauses(span.start, span.end)
        return {
            **{f"failed {stream}": sum(body in self.history.failed for body in bodies
                                       if stream_of(body) == stream) for stream in STREAMS},
            "check-backs": sum(self.checks[body] for body in bodies),
            "repeats": self._repeats(span),
            "moved keys": self._moved(span, queues),
            "send pause": max(pauses[stream] for stream in STREAMS),
            "delivery pause": max([0, *self._waits(span)])}


class AllWays(Application):
    """An Application with the consumers of MORE_WAYS, each in the consumer group PLAIN_TOPIC-WAY.

    Its transactions have a topic and a consumer of their own. They work for 80 ms and pause for
    10 ms, so that an act nearly always meets an open one. The other streams pause for 250 ms.
    `got` has what all ways have consumed."""

    def __init__(self, name):
        super().__init__(name)
        plain = self.topics["plain"]
        self.began["transaction"] = []
        self.topics["transaction"] = plain.replace("plain", "transaction")
        self.environment = {"LOAD_TRANSACTIONS": self.topics["transaction"],
                            "LOAD_WAYS": " ".join(["commit", *MORE_WAYS[name]])}
        self.book = Book(self, MORE_WAYS[name], POPPING.get(name, ()))
        # The consumer group and the topic of each way.
        self.consumers = {way: (f"{plain}-{way}", plain) for way in MORE_WAYS[name]} | {
            CONSUMERS[stream]: (topic, topic) for stream, topic in self.topics.items()}

    def note(self, now, event, body, *more):
        if event == "checked":
            self.book.checks[body] += 1
        elif event == "got":
            self.book.deliveries[more[0], body].append(now)
            (ways,) = (ways for ways in self.book.ways.values() if more[0] in ways)
            if not all((way, body) in self.book.deliveries for way in ways):
                return
        super().note(now, event, body, *more)
