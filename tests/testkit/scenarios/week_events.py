"""The ordinary events of a service's week, and the audit of each.

An event returns the most checks that a correct rule needs for one of its transactions. It ends
when all of them are resolved, so that the next one does not change their fate.
"""

import contextlib
import dataclasses
import math
import signal
import time

from tests.testkit.cluster import NotInTime
from tests.testkit.scenarios.week_service import (
    COMMITTED,
    ORDINARY,
    RARE,
    THROWS,
    TOPICS,
    UNCOMMITTED,
)

# In the first three, the second instance has sent only to the busy topic.
EVENTS = ("kill", "restart", "freeze", "redeploy", "crash", "outage")
OPEN = 12
MIXED = [(topic, fate) for topic in TOPICS for fate in (UNCOMMITTED, COMMITTED)] * (OPEN // 4)
OUTAGE_SECONDS = 70
CHECK_INTERVAL = 30  # Seconds, the default of both systems.
ROLLBACK_CHECKS = 2  # The provisional rollback, and its confirmation.
SEND_ATTEMPTS = 3  # Each may leave a half message, which has checks of its own.


@dataclasses.dataclass
class Outcome:
    """One event on one system. The lists hold transactions."""

    began: float
    allowed_checks: int = 0
    undecided: set = dataclasses.field(default_factory=set)
    blame: set = dataclasses.field(default_factory=set)
    all: list = dataclasses.field(default_factory=list)
    committed: list = dataclasses.field(default_factory=list)

    @property
    def lost(self):
        return [each for each in self.committed if not each.places]

    @property
    def revived(self):
        return [each for each in self.all if each.places and each not in self.committed]

    @property
    def doubled(self):
        return [each for each in self.all if len(each.places) > 1]

    @property
    def stranded(self):
        return [each for each in self.all if each.id in self.undecided or not each.was_told]

    @property
    def overchecked(self):
        """Only the background traffic sends while brokers are down, so only it has retries."""
        return [each for each in self.all if len(each.of("checked"))
                > self.allowed_checks * (SEND_ATTEMPTS if each.fate == ORDINARY else 1)]

    @property
    def most_checks(self):
        return max(len(each.of("checked")) for each in self.all)

    @property
    def slowest(self):
        return max((each for each in self.committed if each.places), key=lambda each: each.wait)


class Week:
    def __init__(self, system, service):
        self.system, self.service = system, service
        self.first = self.second = None  # The instances. Events befall the first.
        self.undecided = set()  # Ids that expired, or were still pending at a deadline.

    def run(self, events):
        """Returns the Outcome of each event."""
        self.begin()
        outcomes = {}
        for name in events:
            self.wait_normal()
            self.say(name)
            # The first event also answers for the payments before it.
            outcome = outcomes[name] = Outcome(time.time() if outcomes else 0.0)
            outcome.allowed_checks = getattr(self, name)()
            self.wait_resolved(outcome)
        self.end(outcome)
        committed = self.service.committed()
        for each in self.service.transactions():
            outcome = next(one for one in reversed(outcomes.values()) if one.began <= each.began)
            outcome.all.append(each)
            if each.id in committed:
                outcome.committed.append(each)
        assert sum(len(one.committed) for one in outcomes.values()) == len(committed)
        for outcome in outcomes.values():
            outcome.undecided = self.undecided
        return outcomes

    def say(self, text):
        print(f"{time.strftime('%T')} {self.system.name}: {text}\n", end="", flush=True)

    def begin(self):
        self.system.prepare()
        self.service.start_database()
        self.service.create_tables()
        self.service.start_recipient()
        self.first, self.second = self.service.start_instance(), self.service.start_instance()

    def wait_normal(self):
        """Both instances work, and the brokers know them: a client registers only every 30 s."""
        self.first = self.first or self.service.start_instance()
        for name in (self.first, self.second):
            self.service.wait_serving(name)
            pid = self.service.processes[name].pid
            self.service.wait(f"{name} to register",
                              lambda pid=pid: self.system.knows_producer(pid))

    def wait_resolved(self, outcome):
        """Missing the deadline is a result, which the audit counts."""
        def unresolved():
            found = {each.id for each in self.service.transactions(outcome.began)
                     if each.began <= now
                     and (not each.was_told or each.seems_committed and not each.places)}
            return found or self.system.undecided("pending") - self.undecided

        now = time.time()
        try:
            self.service.wait("every outcome", lambda: not unresolved())
        except NotInTime:
            self.say("some transactions are not resolved in time")
            pending = self.system.undecided("pending")
            self.service.read_journal()  # The traffic since then may just be in flight.
            self.undecided |= pending - {each.id for each in self.service.transactions(now)}
        self.undecided |= self.system.undecided("expired")
        outcome.blame |= self.system.blame()

    def end(self, last):
        """The audit needs a consumer that has seen everything, a late second copy too."""
        running = set(filter(None, (self.first, self.second)))
        for name in running:
            self.service.command(name, "rest")
        self.service.wait("the traffic to end", lambda: self.service.noted["resting"] == running)
        self.wait_resolved(last)
        self.service.wait("the consumer to catch up", lambda: self.system.places() <= {
            place for each in self.service.transactions() for place in each.places})

    def kill(self):
        """The survivor, which has sent only to the busy topic, must roll the rare ones back."""
        self.service.stage(self.first, *[(RARE, UNCOMMITTED)] * OPEN)
        self.service.kill(self.first)
        self.first = None
        return ROLLBACK_CHECKS

    def restart(self):
        """The sender lives on, but no broker has seen it send to the rare topic."""
        self.service.stage(self.first, *[(RARE, THROWS)] * OPEN)
        self.system.restart_brokers()
        return 2 * ROLLBACK_CHECKS  # A change of leader may lose the response to either.

    def freeze(self):
        """The frozen sender stays connected. When it thaws, it reports the commits late."""
        held = self.service.stage(self.first, *[(RARE, COMMITTED)] * OPEN)
        sender = self.service.processes[self.first]
        sender.send_signal(signal.SIGSTOP)
        with contextlib.suppress(NotInTime):
            self.service.wait("the deliveries", lambda: all(each.places for each in held))
        stuck = {each.id for each in held if not each.places}
        self.undecided |= stuck  # The thaw would hide them.
        sender.send_signal(signal.SIGCONT)
        self.service.release(self.first, held)
        self.service.wait_serving(self.first)  # It has then read the checks in its sockets.
        return 2  # One to the sender, and one to the healthy instance.

    def redeploy(self):
        """Each instance in turn gets a successor, and then SIGTERM with transactions open."""
        self.first = self.replace(self.first)
        self.second = self.replace(self.second)
        return ROLLBACK_CHECKS + 1  # One may go to the instance that stops next.

    def replace(self, old):
        new = self.service.start_instance()
        self.service.wait_serving(new)
        self.service.stage(old, *MIXED)
        self.service.stop(old)
        return new

    def crash(self):
        """A supervisor restarts the instance at once."""
        self.service.stage(self.first, *MIXED)
        self.service.kill(self.first)
        self.first = self.service.start_instance()
        return ROLLBACK_CHECKS

    def outage(self):
        """The database stops under open transactions, and both instances keep sending."""
        held = self.service.stage(self.first, *MIXED)
        began = time.monotonic()
        self.service.stop("database")
        self.service.release(self.first, held)
        self.service.wait("the outage to last", lambda: time.monotonic() - began > OUTAGE_SECONDS)
        self.service.start_database()
        assert any(line.detail == "UNKNOWN" for each in held for line in each.of("checked"))
        return math.ceil((time.monotonic() - began) / CHECK_INTERVAL) + ROLLBACK_CHECKS
