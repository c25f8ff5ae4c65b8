"""A cluster whose ports are spaced like those of a default configuration, so it has VIP ports."""

from cluster import METADATA_GROUP, Cluster
from ports import port_run

STEP = 10


class SpacedCluster(Cluster):
    def __init__(self, settings=None):
        super().__init__(settings={"portStep": STEP, **(settings or {})})
        self.node_ports = {n: port_run(STEP * self.group_count) + 2 for n in self.nodes}

    def address(self, node, group):
        if group == METADATA_GROUP:
            return super().address(node, group)
        return f"127.0.0.1:{self.node_ports[node] + STEP * self.group_names.index(group)}"
