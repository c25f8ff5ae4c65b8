"""Two clusters measured in many short turns, for a machine is not the same for long. Who has no turn
stands still, lest its background work slows the other."""

import signal
import statistics

from tests.integration.cluster import wait_for


class Turns:
    """Of two clusters that are ready. Use as a context manager; both go on in the end."""

    def __init__(self, first, second):
        self.clusters = (first, second)

    def __enter__(self):
        self._signal(self.clusters, signal.SIGSTOP)
        return self

    def __exit__(self, *_):
        self._signal(self.clusters, signal.SIGCONT)

    @staticmethod
    def _signal(clusters, number):
        for cluster in clusters:
            for node in cluster.nodes:
                cluster.processes[f"node-{node}"].send_signal(number)

    @staticmethod
    def _led(cluster):
        views = [cluster.status(cluster.wait_leader(group), group) for group in cluster.group_names]
        return all(view and view["role"] == "leader" and view["quorumFresh"] for view in views)

    def turn(self, cluster, measure):
        """What `measure(cluster)` finds while the other one stands still."""
        self._signal([cluster], signal.SIGCONT)
        # Having heard nothing for so long, they may elect anew.
        wait_for("leaders that hear a majority", lambda: self._led(cluster))
        try:
            return measure(cluster)
        finally:
            self._signal([cluster], signal.SIGSTOP)

    def pairs(self, count, measure):
        """[(of the first, of the second)]. Who begins changes: a load warms the next one's processor."""
        found = []
        for number in range(count):
            order = self.clusters if number % 2 == 0 else self.clusters[::-1]
            pair = {cluster: self.turn(cluster, measure) for cluster in order}
            found.append(tuple(pair[cluster] for cluster in self.clusters))
        return found


def compare(what, pairs):
    """A line on figures of the first beside those of the second."""
    first, second = zip(*pairs)
    more = statistics.median(first) / statistics.median(second) - 1
    higher = sum(a > b for a, b in pairs)
    print(f"{what}: {spread(first)}, beside {spread(second)} ({more:+.1%}; higher in {higher} of "
          f"{len(pairs)} turns)", flush=True)


def spread(figures):
    return f"{statistics.median(figures):,.2f} ({min(figures):,.2f} to {max(figures):,.2f})"
