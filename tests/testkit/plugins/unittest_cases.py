"""Two things that pytest 7 loses of a unittest.TestCase: its subtests, and its class's cleanups."""

import contextlib
import unittest

import pytest


@pytest.fixture(scope="class", autouse=True)
def _failed_class_cleanups(request):
    """A cluster that the tests of a class share reports its crashed servers in such a cleanup."""
    yield
    raise_all([error for _, error, _ in getattr(request.cls, "tearDown_exceptions", ())])


@pytest.fixture(autouse=True)
def _subtests(request):
    """Lets a test go on after a subtest. With pytest-subtests, skipped ones can hide a failure."""
    case, failures, skips = request.instance, [], []

    @contextlib.contextmanager
    def sub_test(*labels, **parameters):
        try:
            yield
        except unittest.SkipTest as skip:
            skips.append(skip)
        except Exception as error:
            words = [*map(str, labels), *(f"{key}={each!r}" for key, each in parameters.items())]
            failure = AssertionError(f"subtest {', '.join(words)}: {error}")
            failure.__cause__ = error
            failures.append(failure)

    if isinstance(case, unittest.TestCase):
        case.subTest = sub_test
        case.addCleanup(lambda: raise_all(failures or skips[:1]))


def raise_all(errors):
    if errors:
        raise errors[0] if len(errors) == 1 else ExceptionGroup("several failures", errors)
