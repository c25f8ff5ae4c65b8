"""Evidence that a broker has taken a periodic decision, for tests that expect nothing to happen."""

from tests.testkit.cluster import wait_for

TIMERS_PER_SECOND = 20  # At most.


def wait_rounds(cluster, kind, count, nodes=None, group="broker-a"):
    """Until the running nodes together have ended `count` more of the status's `rounds`.

    A leader's rounds of "retention", and those of "name", are a second apart. "timers" covers
    delays, check-backs and the watch on the clocks."""
    def read():
        found = {node: cluster.status(node, group) for node in nodes or cluster.nodes}
        return {node: status["rounds"][kind] for node, status in found.items() if status}

    before = {}

    def reached():
        return sum(now - before.setdefault(node, now) for node, now in read().items()) >= count

    wait_for(f"{count} rounds of {kind}", reached, 60 + count)
