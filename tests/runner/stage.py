"""Runs some parts or tests side by side: commands in the pool, and Python tests under pytest."""

import collections

from tests.runner.python_tests import Case
from tests.runner.tally import Result
from tests.testkit.results import Outcome


def still_to_run(pool, cases):
    """A resumed run repeats a module whole, because a server that one of its tests has crashed
    fails only the last test that shares it."""
    by_module = collections.defaultdict(list)
    for case in dict.fromkeys(cases):
        by_module[case.module].append(case)
    return [case for module, each in by_module.items()
            if not pool.passed_before(module, [case.name for case in each]) for case in each]


def run_stage(pool, catalog, names, environment, lanes, alone=False, plain_lanes=1):
    """With `alone`, each Python test gets a process, and so a cluster, of its own."""
    def pytest_jobs(name, cases, workers):
        if alone:
            return [catalog.pytest_job(case.name, [case], 1) for case in cases]
        return [catalog.pytest_job(name, cases, workers)] if cases else []

    by_name = {name: catalog.jobs(name) for name in names}
    pool.title(", ".join(names))
    before = len(pool.tally.results)
    found = [each for some in by_name.values() for each in some]
    jobs = [each for each in found if not isinstance(each, Case)]
    cases = still_to_run(pool, [each for each in found if isinstance(each, Case)])
    exclusive = [case for case in cases if "exclusive" in case.markers]
    plain = [case for case in cases if catalog.is_plain(case)]
    others = [case for case in cases
              if "exclusive" not in case.markers and not catalog.is_plain(case)]
    # pytest's log is named after the first part or test that it runs.
    name = next((name for name, some in by_name.items() if cases and cases[0] in some), "")
    workers = max(1, lanes - sum(job.has_servers for job in jobs))
    jobs += pytest_jobs("pytest/plain", plain, plain_lanes)
    jobs += pytest_jobs(f"pytest/{name}", others, workers)
    # The two runs of pytest take turns, because the plain servers would starve the sanitized ones.
    pool.run(jobs, environment, 1 if plain and not alone else lanes)
    pool.run(pytest_jobs(f"pytest/exclusive/{name}", exclusive, 1), environment, lanes=1)
    if catalog.whole and "interop" in names:
        ended_well = {result.name for result in pool.tally.results[before:]
                      if result.outcome in (Outcome.PASSED, Outcome.LEFT)}
        if all(case.name in ended_well for case in by_name["interop"]):
            pool.run([catalog.compatibility(by_name["interop"])], environment)
        else:
            pool.count(Result("interop", Outcome.SKIPPED, "compatibility.md was not compared, "
                              "because an interop test failed or was skipped"))
