"""CI divides the process tests between two builds, and loses none."""

import types

from tests.runner import names, tiers
from tests.runner.parts import Parts
from tests.runner.python_tests import Case
from tests.runner.stage import run_stage


def test_each_subject_has_a_sanitized_module():
    modules = set(names.modules("integration"))
    assert tiers.SANITIZED_IN_CI <= modules
    assert set(map(names.subjects_of, tiers.SANITIZED_IN_CI)) == set(
        map(names.subjects_of, modules))


def test_each_case_runs_once_and_the_long_tier_sanitizes_all():
    cases = [Case(f"integration/test_{module}.py::test_x", frozenset(markers))
             for module, *markers in (["disk"], ["pop"], ["tls", "quick"], ["demo", "exclusive"])]
    for tier, first in (tiers.Tier.CI, "quick"), (tiers.Tier.LONG, "dev"):
        catalog = Parts(None, tier, False, False)
        catalog.jobs = lambda _: cases
        ran = []
        pool = types.SimpleNamespace(
            title=str, passed_before=lambda *_: False, tally=types.SimpleNamespace(results=[]),
            run=lambda jobs, *_, ran=ran, **__: ran.extend(jobs))
        run_stage(pool, catalog, ["integration"], {}, 2)
        assert [(name, job.environment["RAFTMQ_BIN"].split("/")[-2])
                for job in ran for name in job.tests] == [
            (case.name, "dev" if index else first) for index, case in enumerate(cases)]
