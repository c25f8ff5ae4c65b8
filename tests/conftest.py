"""The fixtures that every test may ask for, and the plugins that every run loads."""

import contextlib

import pytest

from tests.testkit.cluster import Cluster

pytest_plugins = [f"tests.testkit.plugins.{name}"
                  for name in ("isolation", "reporting", "unittest_cases")]


@pytest.fixture
def start_cluster():
    """A function that takes the options of Cluster, and returns one that is ready. It is stopped
    after the test, which fails if a server has crashed."""
    with contextlib.ExitStack() as stack:
        def start(**options):
            cluster = stack.enter_context(Cluster(**options))
            cluster.wait_ready()
            return cluster

        yield start


@pytest.fixture
def cluster(start_cluster):
    """The default cluster: three nodes, three broker groups, secured."""
    return start_cluster(secured=True)
