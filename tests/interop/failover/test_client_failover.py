"""Stock clients through killed, silent and frozen hosts. RAFTMQ_FAULTS overrides their number."""

import math
import os
import unittest

import pytest

from tests.testkit.scenarios.failover_clients import GRPC, REMOTING, History
from tests.testkit.scenarios.failover_report import records_of, report
from tests.testkit.scenarios.failover_run import Fault, Outcome, run
from tests.testkit.scenarios.failover_sites import FAULTS

pytestmark = pytest.mark.exclusive


@pytest.mark.ci
class Audit(unittest.TestCase):
    def test_each_finding_and_pause_is_reported(self):
        history = History(["keyed"])
        for number in range(9):
            history.note(number, "sending", f"keyed:{number}")
            history.note(number + 0.5, "failed" if number == 2 else "sent", f"keyed:{number}", "no")
        for number in 6, 0, 1, 1, 3, 4, 7, 8:
            history.note(10, "got", f"keyed:{number}")
        self.assertEqual(history.audit(f"keyed:{n}" for n in (0, 7, 1, 3, 3, 5, 6, 8)), {
            "failed": ["keyed:2 no"], "lost": ["keyed:4", "keyed:5"], "stored twice": ["keyed:3"],
            "out of order": ["keyed:0", "keyed:1"]})
        self.assertEqual(history.pauses(1.2, 4), {"keyed": 6.5, "orderly": 8.5})
        self.assertEqual(history.pauses(4, 6), {"keyed": 0.5, "orderly": math.inf})
        self.assertEqual(history.stalled(0), ["keyed"])

    def test_a_gap_ends_with_any_delivery_to_the_push_consumer(self):
        history = History(["plain", "keyed"])
        for now, body in (1, "plain:0"), (3, "keyed:0"), (6, "plain:2"), (30, "plain:1"):
            history.note(now, "got", body)
        self.assertEqual([history.gap(2, 5), history.gap(2, 7), history.gap(31, 33)], [4, 24, 2])

    def test_the_report_has_the_usual_and_the_worst_pause(self):
        client, history = REMOTING[0], History(["plain"])
        history.note(0, "sent", "plain:0")
        faults = [Fault(kind, 0, 1, [], [(client, "push")] if push > 75 else [],
                        pauses={client: {"push": push, "orderly": 2}})
                  for kind, push in (("kill", 1), ("kill", 2.5), ("silent", 76))]
        outcome = Outcome(faults, {client: history}, {client: history.audit([])})
        text = report([*records_of("floating", outcome)])
        self.assertIn("| Java: consumers | 2.5 (over 76) |", text)
        self.assertIn("| 3 s | 2 of 3 (66 %) | 2 of 2 (100 %) | 0 of 1 (0 %) |", text)
        self.assertIn("NOT clean", text)


@pytest.mark.long
class Faults(unittest.TestCase):
    maxDiff = None

    def test_with_the_agent_no_client_notices(self):
        outcome = run("agent", FAULTS, int(os.environ.get("RAFTMQ_FAULTS", "20")))
        self.assertEqual(outcome.found(), {})
        self.assertEqual([fault.stuck for fault in outcome.faults if fault.stuck], [])

    def test_grpc_sdks_recover_from_each_silent_node_alone(self):
        outcome = run("direct", ["silent"], int(os.environ.get("RAFTMQ_FAULTS", "3")), GRPC)
        self.assertEqual(outcome.found("lost", "out of order"), {})
        self.assertEqual([fault.stuck for fault in outcome.faults if fault.stuck], [])


@pytest.mark.long
class FloatingAddresses(unittest.TestCase):
    maxDiff = None

    def check_faults(self, mode):
        outcome = run(mode, [*FAULTS, "partition"], int(os.environ.get("RAFTMQ_FAULTS", "3")),
                      REMOTING + GRPC)
        self.assertEqual((outcome.found("lost", "out of order"), outcome.doubled()), ({}, []))
        self.assertEqual([fault.stuck for fault in outcome.faults if fault.stuck], [])

    def test_faults_with_one_address(self):
        self.check_faults("floating")

    def test_faults_with_one_for_each_group(self):
        self.check_faults("floating-each")

    def test_a_rolling_restart_fails_no_send(self):
        for mode in "floating", "floating-each":
            with self.subTest(mode):
                self.assertEqual(run(mode, ["restart"], 1, REMOTING + GRPC).found(), {})
