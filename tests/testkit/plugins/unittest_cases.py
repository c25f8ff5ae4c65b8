"""What pytest 7 loses of unittest: subtests, and the cleanups of classes and modules."""

import contextlib
import unittest

import pytest

from tests.testkit import servers
from tests.testkit.tier import LEFT

SKIPS = pytest.StashKey()  # The reasons for which a test skipped subtests.


@pytest.fixture(scope="module", autouse=True)
def _module_cleanups(_isolated_module):
    yield
    unittest.case.doModuleCleanups()


@pytest.fixture(scope="class", autouse=True)
def _failed_class_cleanups(request):
    """A cluster that the tests of a class share reports its crashed servers in such a cleanup."""
    yield
    raise_all([error for _, error, _ in getattr(request.cls, "tearDown_exceptions", ())])


@pytest.fixture(autouse=True)
def _early_failures(request):
    """A test's cleanups run before pytest reports it, but its cluster must keep its logs."""
    item = request.node

    def noting(add):
        def note(*arguments):
            servers.failed_tests.append(item.nodeid)
            add(*arguments)
        return note

    if isinstance(request.instance, unittest.TestCase):
        item.addFailure, item.addError = noting(item.addFailure), noting(item.addError)


@pytest.fixture(autouse=True)
def _subtests(request):
    """Lets a test go on after a subtest. With pytest-subtests, skipped ones can hide a failure."""
    case, failures, skips = request.instance, [], request.node.stash.setdefault(SKIPS, [])

    @contextlib.contextmanager
    def sub_test(*labels, **parameters):
        try:
            yield
        except unittest.SkipTest as skip:
            skips.append(str(skip))
        except Exception as error:
            words = [*map(str, labels), *(f"{key}={each!r}" for key, each in parameters.items())]
            failure = AssertionError(f"subtest {', '.join(words)}: {error}")
            failure.__cause__ = error
            failures.append(failure)
            servers.failed_tests.append(request.node.nodeid)

    if isinstance(case, unittest.TestCase):
        case.subTest = sub_test
        case.addCleanup(raise_all, failures)
    yield
    raise_all(failures)  # The test may have run its cleanups early.


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    """A skip that was raised late could take the place of a failure in the teardown."""
    report = (yield).get_result()
    if report.when == "call" and report.passed and (skips := item.stash.get(SKIPS, None)):
        report.outcome = "skipped"
        report.longrepr = (str(item.path), 0, next((why for why in skips if why != LEFT), LEFT))


def raise_all(errors):
    """Empties the list, so that each is raised once."""
    taken, errors[:] = list(errors), []
    if taken:
        raise taken[0] if len(taken) == 1 else ExceptionGroup("several failures", taken)
