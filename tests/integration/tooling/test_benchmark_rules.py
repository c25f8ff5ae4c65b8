"""The rules by which tests/bench/compare.py settles, summarizes and publishes. No server runs."""

import dataclasses
import tempfile
import unittest
from pathlib import Path

from tests.bench import report, stock_tables, tables
from tests.bench.pages import pages
from tests.bench.results import Cell, Run, busy, objections, outstanding
from tests.bench.windows import (
    Load,
    Timing,
    Usage,
    Window,
    merge,
    per_message,
    settled,
    spread,
    warm_up,
)
from tests.bench.workloads import APACHE, BASELINE, KAFKA, PUBLISHED, RAFTMQ, WORKLOADS

MACHINE = {"processor": "Z80", "cores": 2, "memoryGiB": 8, "kernel": "6.1", "boot": "first"}


def windows(*rates, failed=0, **usage):
    return [Window(Load(rate, failed, 1, 1000 / (rate or 1), 9), Usage(seconds=5, **usage))
            for rate in rates]


def cell(*rates, failed=0, usage=None, **changes):
    return dataclasses.replace(
        Cell(Timing(), 0.01, [], True, windows(*rates, failed=failed, **usage or {}), 3, 9, 50),
        **changes)


def whole_run():
    return Run(dict(MACHINE), {RAFTMQ: {"commit": "abc123", "digest": "1"}},
               [{"1 writer": 200}, {"1 writer": 300}, {"1 writer": 220}],
               {key: cell(900, 1000, 1200)
                for key in [(name, RAFTMQ) for name in WORKLOADS] + PUBLISHED})


def row(table, beginning):
    [line] = [line for line in table.splitlines() if line.startswith(f"| {beginning} |")]
    return line.strip("| ").split(" | ")


class Settling(unittest.TestCase):
    def warm(self, rates, jvm=False):
        taken, steady = warm_up(iter(windows(*rates)).__next__, tables.rate, Timing(), jvm)
        return len(taken), steady

    def test_the_last_three_windows_agree_within_a_tenth(self):
        for rates, expected in {(100, 110, 105): True, (1, 100, 110, 105): True, (100, 100): False,
                                (100, 111, 105): False, (100, 108, 116): False,
                                (0, 0, 0): False}.items():
            self.assertEqual(settled(windows(*rates), tables.rate), expected, rates)

    def test_a_jvm_that_still_compiles_has_not_settled(self):
        self.assertFalse(settled(windows(100, 100, 100, compilers=1), tables.rate))
        self.assertTrue(settled(windows(100, 100, 100, compilers=0.1), tables.rate))

    def test_a_steadily_slow_jvm_gets_its_minimum(self):
        rates = [10] * 7 + [50] * 20
        self.assertEqual(self.warm(rates), (3, True))
        self.assertEqual(self.warm(rates, jvm=True), (10, True))

    def test_the_warm_up_is_bounded(self):
        for jvm in (False, True):
            self.assertEqual(self.warm([10, 20] * 50, jvm),
                             (Timing().warm_up(jvm)[1] // Timing().window, False))


class Statistics(unittest.TestCase):
    def test_spread(self):
        self.assertEqual(spread(windows(30, 10, 1000, 20), tables.rate), (25, 10, 1000))

    def test_cost_is_weighted_by_messages(self):
        self.assertEqual(per_message(windows(0, 400, driver=1), lambda usage: usage.driver), 0.001)

    def test_drivers_add_their_rates_and_keep_the_highest_latency(self):
        self.assertEqual(merge([Load(10, 1, 2, 7, 8), Load(20, 2, 3, 4, 9)]), Load(30, 3, 3, 7, 9))

    def test_numbers_have_three_digits(self):
        self.assertEqual([report.number(value) for value in (123456, 99.96, 12.34, 0.5, 0)],
                         ["123,000", "100", "12.3", "0.5", "0"])


class Publishing(unittest.TestCase):
    def test_each_sign_of_a_busy_machine_counts(self):
        spike = windows(*[1] * 9) + windows(1, foreign=1.5)
        self.assertEqual(busy(cell(1, usage={"foreign": 0.1, "stolen": 0.1}), 2), [])
        for sign, measured in {"before the start": cell(1, busy_before=0.5),
                               "foreign CPU (": cell(1, usage={"foreign": 0.5}),
                               "in one window": cell(windows=spike),
                               "stolen": cell(1, usage={"stolen": 2})}.items():
            [found] = busy(measured, 2)
            self.assertIn(sign, found)

    def test_shortened_missing_and_uncommitted_are_refused(self):
        run = whole_run()
        self.assertEqual(objections(run), [])
        run.cells["txn", RAFTMQ] = cell(1, timing=Timing(measure=29))
        del run.cells["idle1", RAFTMQ]
        run.programs[RAFTMQ]["commit"] = None
        for reason in ("txn/raftmq3: shortened", "idle1/raftmq3: not measured", "uncommitted"):
            self.assertIn(reason, "\n".join(objections(run)))

    def test_a_run_continues_only_on_its_machine_and_with_its_programs(self):
        run = whole_run()
        run.resume(Run(MACHINE, {RAFTMQ: {"digest": "1"}, BASELINE: {"digest": "2"}}))
        for other in (Run(MACHINE | {"boot": "second"}, {}),
                      Run(MACHINE, {RAFTMQ: {"digest": "3"}}),
                      Run(MACHINE, {BASELINE: {"digest": "3"}})):
            self.assertRaises(ValueError, run.resume, other)

    def test_a_build_and_its_baseline_are_measured_again_together(self):
        run = whole_run()
        run.cells["txn", BASELINE] = cell(900, disturbed=True)
        run.cells["txn", APACHE] = cell(900)
        pair = [("txn", RAFTMQ), ("txn", BASELINE)]
        rest = [("txn", APACHE), ("sync", RAFTMQ), ("sync", KAFKA)]
        self.assertEqual(outstanding(run, pair + rest), [*pair, ("sync", KAFKA)])
        self.assertEqual(outstanding(run, pair[:1]), [])

    def test_a_disturbed_cell_is_repeated_once_and_then_marked(self):
        run = whole_run()
        run.cells["sync", KAFKA] = cell(900, disturbed=True, repeated=True)
        self.assertEqual(outstanding(run, [("sync", KAFKA)]), [])
        self.assertEqual(objections(run), [])
        self.assertIn("900§", row(tables.throughput(run), "send, 64 × 1"))

    def test_the_file_keeps_everything(self):
        path = Path(self.enterContext(tempfile.TemporaryDirectory()), "results.json")
        whole_run().save(path)
        self.assertEqual(Run.read(path), whole_run())


class Tables(unittest.TestCase):
    def test_ratios_and_marks(self):
        run = whole_run()
        self.assertNotRegex(tables.throughput(run), "[†‡]")
        run.cells["sync", APACHE] = cell(400, settled=False)
        run.cells["sync", KAFKA] = cell(5000, failed=2)
        table = tables.throughput(run)
        self.assertEqual(row(table, "send, 64 × 1")[1:], ["1,000", "5,000‡", "400†", "2.50†"])
        self.assertEqual(row(table, "send, 8 × 128")[2], "–")
        self.assertRegex(table, "\n† The load .* ‡ Some requests")

    def test_details(self):
        run = whole_run()
        run.cells["sync", RAFTMQ] = cell(500, 1000, 1500, usage={
            "server_user": 0.05, "server_kernel": 0.1, "driver": 0.01, "written_bytes": 35e6})
        self.assertEqual(row(tables.details(run), "send, 64 × 1")[2:],
                         ["1,000", "500", "1,500", "0.33", "10", "20", "2", "7", "0"])
        self.assertEqual(row(tables.disk(run), "1 writer")[1:], ["220", "200", "300"])

    def test_the_gate_judges_beyond_noise_and_is_not_published(self):
        run = whole_run()
        for name, rates in {"sync": (1100, 1150, 1300), "txn": (7770, 7770), "batch": (10, 20),
                            "latency": (7770, 7770)}.items():
            run.cells[name, BASELINE] = cell(*rates)
        self.assertEqual([row(tables.gate(run), name)[-1]
                          for name in ("sync", "txn", "batch", "latency")],
                         ["within noise", "WORSE", "better", "WORSE"])
        self.assertEqual(pages(run), pages(whole_run()))

    def test_stock_clients_are_judged_flat_out_and_at_their_pace(self):
        run = whole_run()
        for system, rate, seconds in ((RAFTMQ, 4000, 2), (BASELINE, 2000, 5), (APACHE, 8000, 3)):
            run.cells["stock", system] = cell(
                rate, paced=windows(1000, 1000, server_user=seconds, flushes=10000),
                usage={"server_user": 4}, busiest_share=0.5, private_megabytes=70)
        self.assertEqual(row(stock_tables.headline(run), "RocketMQ, one broker")[2:],
                         ["8,000", "1", "50", "70"])
        del run.cells["idle1", RAFTMQ]
        self.assertIn("idle1/raftmq3: not measured", objections(run))
        paced = stock_tables.paced(run, of_headline=True)
        self.assertEqual(row(paced, "Transactions | RocketMQ, one broker")[2:7],
                         ["1, 1", "0, 0", "0.60", "0.0", "2.0"])
        self.assertEqual([row(tables.gate(run), f"stock | {unit}")[-2:]
                          for unit in ("per s", "cores, paced")],
                         [["2.00", "better"], ["0.40", "better"]])

    def test_only_the_text_between_markers_changes(self):
        text = "a\n<!-- one -->\nold\n<!-- end -->\nb\n<!-- two -->\n<!-- end -->\n"
        self.assertEqual(report.fill(text, "one", "\\1\n"), text.replace("old\n", "\n\\1\n\n"))
        self.assertRaises(ValueError, report.fill, text.replace("<!-- end -->\nb", ""), "one", "")

    def test_a_missing_marker_changes_no_page(self):
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        text = "<!-- one -->\n<!-- end -->\n"
        for page in "ab":
            (root / page).write_text(text)
        with self.assertRaises(ValueError):
            report.write({"a": {"one": "new"}, "b": {"two": "new"}}, root)
        self.assertEqual((root / "a").read_text(), text)
        report.write({"a": {"one": "new"}}, root)
        self.assertIn("new", (root / "a").read_text())
