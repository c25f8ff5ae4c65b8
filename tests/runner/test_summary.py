"""tests/run counts each test once, names what failed, and hides no skip."""

import contextlib
import io
import os
import shutil
import tempfile
import types
import unittest
from pathlib import Path

from tests.runner import names, python_tests
from tests.runner.jobs import Job
from tests.runner.pool import Pool
from tests.runner.record import Record
from tests.runner.stage import run_stage, still_to_run
from tests.runner.workshop import CannotRun
from tests.testkit.paths import TESTS
from tests.testkit.results import Outcome

MODULE = '''
import sys
import unittest
import pytest

class Good(unittest.TestCase):
    def test_passes(self): pass
    def test_passes_too(self): pass
'''
LEFT_OUT = '''
    @pytest.mark.long
    def test_long(self): pass
    def test_lacks_a_tool(self): self.skipTest("no tool")

class Unavailable(unittest.TestCase):
    @classmethod
    def setUpClass(cls): raise unittest.SkipTest("no client")
    def test_a(self): pass
'''
SUBTESTS = '''
    def test_fails_thrice(self):
        for each in range(3):
            with self.subTest(each):
                self.fail()
'''
BROKEN_CLASS = '''
class Broken(unittest.TestCase):
    @classmethod
    def setUpClass(cls): raise OSError
    def test_a(self): pass
'''
BROKEN_CLEANUP = '''
    @classmethod
    def setUpClass(cls): cls.addClassCleanup(int, "a server crashed")
'''
SKIPS_THEN_FAILS = '''
    def test_fails_in_the_end(self):
        for each in range(3):
            with self.subTest(each):
                self.skipTest("no tool")
        self.fail()
'''
HANGS = '''
    @pytest.mark.timeout(0.1, func_only=True)
    def test_hangs(self): __import__("time").sleep(600)
'''
DEPENDS = '''
class Shared(unittest.TestCase):
    @classmethod
    def setUpClass(cls): cls.sent = []
    def test_a(self): self.sent.append("order")
    def test_b(self): assert self.sent
'''
SKIPS_TWICE = '''
    def test_skips_twice(self):
        with self.subTest():
            self.skipTest("no tool")
        self.skipTest("no client")
'''
LEAVES_AND_LACKS = '''
    def test_leaves_and_lacks(self):
        for reason in "left to the long tier", "no tool":
            with self.subTest():
                self.skipTest(reason)
'''
OTHER_CLEANUPS = '''
    def test_fails_after_its_cleanups(self):
        self.doCleanups()
        with self.subTest():
            self.fail()

def setUpModule(): unittest.addModuleCleanup(int, "a server crashed")
'''
LOOKS_IN_ITS_CLEANUP = '''
    def test_looks_in_its_cleanup(self):
        from tests.testkit.servers import failed_tests
        self.addCleanup(lambda: print("keeps its logs:", bool(failed_tests)))
'''
DIES = '''
    def test_the_interpreter_dies(self): __import__("os")._exit(3)
'''
EXITS = '''
class Later(unittest.TestCase):
    @classmethod
    def setUpClass(cls): sys.exit()
    def test_a(self): pass
'''


class Summary(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.printed = self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.pool = Pool(self.folder / "logs")
        self.environment = os.environ | {"RAFTMQ_LONG": ""}

    def cases(self, more):
        (self.folder / "integration").mkdir(exist_ok=True)
        (self.folder / "integration/test_x.py").write_text(MODULE + more)
        for name in "conftest.py", "pytest.ini":
            shutil.copy(TESTS / name, self.folder)
        return python_tests.collect(["integration/test_x"], self.folder)

    def pytest_job(self, name, cases, workers, *options):
        return python_tests.job(name, cases, workers, *options, folder=self.folder)

    def module(self, more, *options):
        return self.pytest_job("pytest", self.cases(more), 1, *options)

    def count_stage(self, parts, page_status=0, **options):
        catalog = types.SimpleNamespace(
            whole=True, jobs=parts.get, pytest_job=self.pytest_job,
            is_plain=lambda _: False,
            compatibility=lambda _: shell("interop", f"exit {page_status}"))
        run_stage(self.pool, catalog, list(parts), self.environment, 2, **options)
        return self.counts()

    def counts(self):
        """Passed, failed, skipped and left."""
        return [len(self.pool.tally.having(outcome)) for outcome in Outcome]

    def count(self, *jobs):
        self.pool.run(jobs, self.environment)
        return self.counts()

    def test_skipped_tests_do_not_pass(self):
        self.assertEqual(self.count(self.module(LEFT_OUT), shell("model", "echo no spin; exit 77")),
                         [2, 0, 3, 1])
        summary = self.pool.tally.summary("run")
        self.assertIn("SKIP model: no spin\n", summary)
        self.assertIn("SKIP integration/test_x.Unavailable.test_a: no client\n", summary)
        self.assertTrue(summary.endswith("\n2 passed, 0 failed, 3 skipped"), summary)

    def test_in_ci_a_skip_is_a_failure(self):
        self.pool.strict = True
        self.assertEqual(self.count(self.module(LEFT_OUT), shell("model", "exit 77")), [2, 3, 0, 1])

    def test_failing_subtests_are_one_failure(self):
        self.assertEqual(self.count(self.module(SUBTESTS)), [2, 1, 0, 0])

    def test_the_end_names_all_that_failed(self):
        self.count(self.module(SUBTESTS), shell("lint", "true"),
                   shell("faults", "echo seed 7; false"))
        summary = self.pool.tally.summary("run")
        self.assertRegex(summary, "FAIL integration/test_x.Good.test_fails_thrice\n(    .*\n|\n)+"
                                  "  To repeat it: run integration/test_x.Good.test_fails_thrice\n")
        self.assertIn("FAIL faults\n    seed 7\n    (exit status 1)\n", summary)
        self.assertNotIn("lint", summary)

    def test_a_broken_class_takes_nothing_from_the_passed(self):
        self.assertEqual(self.count(self.module(BROKEN_CLASS)), [2, 1, 0, 0])

    def test_a_failure_after_the_last_test_of_a_class_counts(self):
        self.assertEqual(self.count(self.module(BROKEN_CLEANUP)), [1, 1, 0, 0])

    def test_a_module_that_dies_or_has_no_such_test_fails(self):
        self.assertEqual(self.count(self.module(DIES)), [2, 1, 0, 0])
        self.assertRaisesRegex(CannotRun, "No module named", self.cases, "import nothing")
        self.assertRaisesRegex(CannotRun, "has no test", self.cases, "del Good")
        typo = python_tests.Case("integration/test_x.py::Typo", frozenset())
        self.assertEqual(self.count(self.pytest_job("pytest", [typo], 1)), [2, 2, 0, 0])

    def test_skipped_subtests_hide_no_failure(self):
        self.assertEqual(self.count(self.module(SKIPS_THEN_FAILS)), [2, 1, 0, 0])

    def test_skips_hide_neither_a_crash_nor_a_missing_tool(self):
        module = self.module(LEAVES_AND_LACKS + SKIPS_TWICE + BROKEN_CLEANUP)
        self.assertEqual(self.count(module), [2, 1, 1, 0])

    def test_early_cleanups_and_those_of_a_module_lose_no_failure(self):
        self.assertEqual(self.count(self.module(OTHER_CLEANUPS)), [1, 2, 0, 0])

    def test_a_cluster_in_a_cleanup_knows_that_its_test_failed(self):
        for failure in "self.fail()", "raise OSError", "with self.subTest(): self.fail()":
            self.count(self.module(f"{LOOKS_IN_ITS_CLEANUP}        {failure}\n"))
        self.assertEqual(["keeps its logs: True" in result.detail
                          for result in self.pool.tally.having(Outcome.FAILED)], [True] * 3)

    def test_a_crash_is_not_forgotten_if_only_the_last_test_is_repeated(self):
        self.pool = Pool(self.folder / "logs", Record(self.folder / "long", True))
        cases = self.cases(BROKEN_CLEANUP)
        self.count_stage({"integration": cases})
        self.assertEqual(self.count_stage({"last": self.cases("")[-1:]}), [2, 1, 0, 0])
        self.assertEqual(still_to_run(self.pool, cases), cases)

    def test_a_python_test_that_hangs_is_ended(self):
        self.assertEqual(self.count(self.module(HANGS)), [2, 1, 0, 0])

    def test_tests_share_their_class_unless_they_run_alone(self):
        parts = {"integration": self.cases(DEPENDS)[2:]}
        self.assertEqual(self.count_stage(parts), [2, 0, 0, 0])
        self.assertEqual(self.count_stage(parts, alone=True), [3, 1, 0, 0])

    def test_a_resumed_run_repeats_a_module_of_which_a_test_failed(self):
        for more, repeated in ("", False), (SUBTESTS, True):
            cases = self.cases(more)
            self.pool = Pool(self.folder / "logs", Record(self.folder / "long", True))
            self.count_stage({"integration": cases})
            self.assertEqual(still_to_run(self.pool, cases), cases if repeated else [])

    def test_a_module_that_exits_early_fails(self):
        self.assertEqual(self.count(self.module(EXITS)), [2, 1, 0, 0])

    def test_a_c_case_that_its_program_does_not_list_fails(self):
        job = shell("unit/x", "echo '[ RUN      ] listed'")
        for job.case, counts in ("listed", [1, 0, 0, 0]), ("list", [1, 1, 0, 0]):
            self.assertEqual(self.count(job), counts)

    def test_a_job_that_hangs_is_ended(self):
        job = shell("unit/x", "sleep 600")
        job.timeout = 0.1
        self.assertEqual(self.count(job), [0, 1, 0, 0])

    def test_a_failure_is_printed_before_its_module_ends(self):
        signal = self.folder / "printed"
        waits = SUBTESTS + f'''
    def test_waits(self):
        while not __import__("os").path.exists({str(signal)!r}): __import__("time").sleep(0.01)
'''
        self.pool.say = lambda text: "FAIL" in text and signal.touch()
        job = self.module(waits)
        job.timeout = 60
        self.assertEqual(self.count(job), [3, 1, 0, 0])

    def test_the_compatibility_page_is_compared_despite_other_skips(self):
        parts = {"interop": self.cases(""), "model": [shell("model", "exit 77")]}
        self.assertEqual(self.count_stage(parts, page_status=1), [2, 1, 1, 0])

    def test_a_page_that_cannot_be_compared_is_skipped(self):
        self.assertEqual(self.count_stage({"interop": self.cases(LEFT_OUT)}), [2, 0, 3, 1])

    def test_a_resumed_run_repeats_only_what_did_not_pass(self):
        ran = self.folder / "ran"
        jobs = [shell(name, f"echo {name} >>{ran}; exit {status}")
                for name, status in (("good", 0), ("bad", 1), ("lacking", 77))]
        for resume in False, True:
            self.pool = Pool(self.folder / "logs", Record(self.folder / "long", resume))
            self.assertEqual(self.count(*jobs), [1, 1, 1, 0])
        self.assertCountEqual(ran.read_text().split(), ["good", *2 * ["bad", "lacking"]])

    def test_a_test_may_be_named_by_its_file(self):
        for given, name in (("./tests/unit/base/test_buf.c", "unit/base/buf"), ("unit/", "unit"),
                            ("tests/integration/test_tls.py", "integration/test_tls"),
                            ("test_tls.Tls", "integration/test_tls.Tls"),
                            ("test_tls.py::Tls::test_a", "integration/test_tls.Tls.test_a"),
                            ("integration/test_twins", "integration/transactions/test_twins")):
            self.assertEqual(names.canonical(given), name)

    def test_a_feature_is_found_by_its_name(self):
        self.assertIn("tests/integration/test_letters.py", names.find("Dead letters"))
        self.assertIn("tests/unit/admin/cluster/test_dead_letters.c", names.find("dead-letter"))
        self.assertIn("tests/unit/broker/core/produce/test_recall.c", names.find("recalling"))
        self.assertLess({"integration/standby/test_standby", "interop/standby/test_promotion"},
                        set(names.modules_named("standby")))


def shell(name, script):
    return Job(name, ["sh", "-c", script])
