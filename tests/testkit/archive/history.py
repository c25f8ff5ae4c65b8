"""A small topic that must outlive a busy one in the same log."""

import json
import os
import shutil

from tests.integration.remoting import messages, read_queue
from tests.testkit.clients.operations import call
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.web import send
from tests.testkit.codes import Request
from tests.testkit.sizes import MIB, SEGMENT
from tests.testkit.tier import by_tier

A = "broker-a"
BULK, SMALL = bytes(MIB), 10000  # The small topic has 1 % of the traffic.
SEGMENTS = by_tier(4, 12)
FAILED, USAGE, NOT_FOUND = 1, 2, 3


def body_of(number):
    return f"{number:08}".encode().ljust(SMALL, b".")


class History:
    """What holds with and without an archive."""

    def open(self, **settings):
        self.cluster = self.enterContext(
            Cluster(secured=True, http=True, settings={"checkpointIntervalMs": 200, **settings}))
        self.cluster.wait_ready()
        self.positions = []

    def fill(self, segments):
        with self.cluster.connect(A) as connection:
            for _ in range(segments * 64):
                send(connection, "Bulk", BULK)
                number = len(self.positions)
                self.positions.append(send(connection, "Audit", body_of(number),
                                           KEYS=f"k{number} all"))

    def statuses(self):
        cluster = self.cluster
        return [cluster.status(node, A) or {} for node in cluster.nodes if cluster.running(node)]

    def wait_trimmed(self, segments):
        wait_for("the log to be trimmed", lambda: all(
            status.get("logFirstPosition", 0) >= segments * SEGMENT for status in self.statuses()),
            90)

    def usage(self, topic):
        rows = json.loads(self.cluster.cli("topic", "usage", topic, "-o", "json"))
        return next(row for row in rows if row["broker"] == A)

    def check_audit(self, node):
        with self.cluster.connect(A, node) as connection:
            def read():
                found = read_queue(connection, "Audit", 0)
                return found if len(found) >= len(self.positions) else None

            found = wait_for("the whole topic", read)
            self.assertEqual(list(dict.fromkeys(message.body for message in found)),
                             [body_of(number) for number in range(len(self.positions))])
            viewed = messages(call(connection, Request.VIEW_MESSAGE_BY_ID,
                                   offset=self.positions[7]).body)
            self.assertEqual([message.body for message in viewed], [body_of(7)])
            keyed = messages(call(connection, Request.QUERY_MESSAGE, topic="Audit", key="k9").body)
            self.assertEqual({message.body for message in keyed}, {body_of(9)})
            offset = int(call(connection, Request.SEARCH_OFFSET_BY_TIMESTAMP, topic="Audit",
                              queueId=0, timestamp=found[20].store_ms).fields["offset"])
            self.assertEqual(offset, [m.store_ms for m in found].index(found[20].store_ms))

    def fill_with_a_failover(self):
        cluster = self.cluster
        self.fill(2)
        leader = cluster.wait_leader(A)
        cluster.kill(leader)
        cluster.wait_leader(A)
        self.fill(SEGMENTS - 2)
        self.wait_trimmed(SEGMENTS - 1)
        return leader

    def replace(self, node):
        """It resyncs from the others."""
        shutil.rmtree(os.path.join(self.cluster.directory, f"node-{node}", A))
        self.cluster.start(node)

        def equal():
            found = [self.cluster.status(n, A, hash_too=True) or {} for n in self.cluster.nodes]
            return len({(s.get("appliedIndex"), s.get("stateHash")) for s in found}) == 1

        wait_for("equal states", equal, 90)
        self.cluster.wait_ready(90)
