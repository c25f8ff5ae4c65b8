"""The soak's audit and its rule for growth, on journals and series with known faults."""

import unittest

from tests.soak.audit import STUCK_MS, Audit
from tests.soak.growth import keeps_growing


def verdicts(kind, *events):
    """Readers A and B follow the stream s. A number among the events sets the time."""
    audit, now = Audit(), 0
    for event in (f"stream s {kind} A B", *events):
        if isinstance(event, int):
            now = event
        else:
            audit.feed(f"{now + 1} {event}")
    audit.close()
    return dict(audit.findings)


def sent(number, attempts=1, delay=0):
    return f"try s {number} {delay}", f"ack s {number} {attempts} 900"


def got(number, offset, readers="AB", queue="a/0"):
    return [f"got s {number} {reader} done {queue} {offset}" for reader in readers]


class Messages(unittest.TestCase):
    def test_a_redelivery_is_no_double(self):
        self.assertEqual(verdicts("transaction", *sent(0), "commit s 0", *got(0, 0, "AAB")), {})

    def test_an_acknowledged_message_must_arrive_and_a_failed_one_need_not(self):
        self.assertEqual(verdicts("plain", *sent(0)), {"lost": 2})
        self.assertEqual(verdicts("plain", "try s 0 0", "fail s 0 3 timeout"), {})

    def test_a_failed_send_that_one_reader_got_is_owed_to_all(self):
        self.assertEqual(verdicts("plain", "try s 0 0", "fail s 0 1 timeout", *got(0, 0, "A")),
                         {"stuck": 1})

    def test_a_reader_that_went_on_has_skipped(self):
        self.assertEqual(verdicts("plain", *sent(0), *sent(1), *got(0, 0, "A"), *got(1, 1)),
                         {"skipped": 1})

    def test_only_a_retried_send_may_be_stored_twice(self):
        copies = *got(0, 0), *got(0, 0, queue="b/0")
        self.assertEqual(verdicts("plain", *sent(0, attempts=2), *copies), {})
        self.assertEqual(verdicts("plain", *sent(0), *copies), {"doubled": 1})
        self.assertEqual(verdicts("transaction", *sent(0, attempts=2), "commit s 0", *copies),
                         {"doubled": 1})

    def test_a_failed_delivery_must_be_retried(self):
        failed = *sent(0), *got(0, 0, "A"), "got s 0 B later a/0 0"
        self.assertEqual(verdicts("plain", *failed), {"stuck": 1})
        self.assertEqual(verdicts("plain", *failed, "got s 0 B done - 7"), {})

    def test_long_pauses_are_stuck(self):
        self.assertEqual(verdicts("plain", *sent(0), "finished s", STUCK_MS + 1, *got(0, 0)),
                         {"stuck": 2})
        self.assertEqual(verdicts("plain", STUCK_MS + 1, *sent(0), *got(0, 0)), {"stuck": 1})

    def test_rolled_back_undecided_and_recalled_messages_stay_away(self):
        for kind, *outcome in (("transaction", "void s 0"), ("transaction",),
                               ("delayed", "doubt s 0", "void s 0")):
            self.assertEqual(verdicts(kind, *sent(0), *outcome), {})
            self.assertEqual(verdicts(kind, *sent(0), *outcome, *got(0, 0)), {"revived": 1})

    def test_a_delay_is_kept(self):
        self.assertEqual(verdicts("delayed", *sent(0, delay=5000), 5000, *got(0, 0)), {})
        self.assertEqual(verdicts("delayed", *sent(0, delay=5000), *got(0, 0)), {"early": 2})

    def test_order(self):
        both = *sent(0), *sent(1)
        self.assertEqual(verdicts("ordered", *both, *got(0, 0), *got(1, 1), *got(0, 0)), {})
        self.assertEqual(verdicts("ordered", *both, *got(1, 1), *got(0, 0)), {"skipped": 2})
        self.assertEqual(verdicts("ordered", *both, *got(1, 0), *got(0, 1)), {"reordered": 1})

    def test_a_late_reader_finds_all_that_has_not_expired_or_been_deleted(self):
        def late(*events, retention=60000):
            return verdicts("plain", *sent(0), *got(0, 0), 10000, "history L", *events,
                            f"history-end L {retention}")

        self.assertEqual(late(*got(0, 0, "L")), {})
        self.assertEqual(late(), {"lost": 1})
        self.assertEqual(late(retention=5000), {})
        self.assertEqual(late("retired a"), {})
        self.assertEqual(late("deleted s"), {})
        self.assertEqual(late("deleted s", *got(0, 0, "L")), {"revived": 1})


class Growth(unittest.TestCase):
    def test_leaks(self):
        for leak in lambda t: t, lambda t: t // 20 * 20, lambda t: t + t % 7 * 20:
            self.assertTrue(keeps_growing([100 + leak(t) for t in range(100)], 16))

    def test_noise_a_sawtooth_and_a_filled_cache(self):
        for level in lambda t: t / 20, lambda t: t % 10 * 64, lambda t: min(t, 50) * 5:
            self.assertIsNone(keeps_growing([100 + level(t) for t in range(100)], 16))
