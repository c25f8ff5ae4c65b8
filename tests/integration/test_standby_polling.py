"""A mirror that polls a raftmq source, where the two sites meet other features."""

import unittest

import released
from backups import send
from mirroring import HOUR_MS, send_timer
from operations import end, send_half
from sites import A, B, TwoSites, delivered, site, wipe
from test_standby_log import waiting_delays
from tier import long_only


class Polling(TwoSites):
    def lose_the_disks(self):
        with self.first.connect(A) as old:
            half = send_half(old, "Pending", "open", b"open")
            send_timer(old, "Pending", "timer", HOUR_MS)
        self.manual.run("start")
        self.wait_row(A, "what waits", lambda row: (row["halves"], row["delays"]) == (1, 1))
        wipe(self.first)
        row = self.wait_row(A, "the alarm", lambda row: "begun anew" in str(row["problems"]) or
                            row["halves"] == 0)
        self.assertEqual((row["halves"], row["delays"]), (1, 1))
        self.second.kill(1)
        self.second.start(1)
        self.second.wait_ready()
        self.assertIn("begun anew", self.manual.run("cutover --yes", (1,)))
        self.manual.run("promote --yes --force")
        with self.second.connect(A) as new:
            end(new, half)
        self.assertEqual(delivered(self.second, "Pending", A), [b"open"])
        self.assertEqual(waiting_delays(self.second, A, "Pending"), 1)

    def test_a_source_that_restarts_with_empty_disks(self):
        self.open_sites(site(nodes=1, groups=1), site(nodes=1, groups=1))
        self.first.create_topic("Pending", 1)
        self.lose_the_disks()

    @long_only
    def test_a_cut_over_from_release_0_3_whose_fence_has_no_owner(self):
        first = site(level=3, nodes=1, groups=1)
        first.broker_program = released.program("raftmq-broker", 3)
        self.open_sites(first, site(nodes=1, groups=1))
        first.create_topic("T", 1)
        send(first, "T", b"kept")
        self.manual.run("start")
        self.manual.run("cutover --yes")
        self.assertEqual(delivered(self.second, "T", A), [b"kept"])

    @long_only
    def test_a_source_of_release_0_3_that_restarts_with_empty_disks(self):
        first = site(level=3, nodes=1, groups=1)
        first.broker_program = released.program("raftmq-broker", 3)
        self.open_sites(first, site(nodes=1, groups=1))
        self.assertIn("feature level 4", self.manual.run("start --standby", (1,)))
        self.first.create_topic("Pending", 1)
        self.lose_the_disks()

    def test_twins_that_are_checked_back_between_the_turns_of_two_groups(self):
        self.open_sites(site(nodes=1, groups=2), site(nodes=1, groups=2))
        self.first.create_topic("Twins", 1)
        self.store_twins(10)
        self.manual.run("start")
        self.manual.run(f"cutover --yes -b {A}")
        self.check_back_twins({A: self.second, B: self.first})
        self.manual.run(f"cutover --yes -b {B}")
        self.check_back_twins({B: self.second})
        self.assert_twins_once()


if __name__ == "__main__":
    unittest.main()
