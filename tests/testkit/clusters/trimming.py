"""Makes retention trim all that a broker group's log holds now."""

from tests.integration.remoting import pull, send_fields
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.filling import STEADY
from tests.testkit.sizes import SEGMENT

SHORT_RETENTION = {**STEADY, "fileReservedTimeMs": "2s"}
SPARING = {**SHORT_RETENTION, "unfinishedReservedTimeMs": "30d"}
BODY = bytes(2_000_000)


def fill_two_segments(connection):
    """Sends to the topic Chatty, and returns the offset of the first message."""
    return min(int(connection.send(send_fields("Chatty", 0, {}), BODY).fields["queueOffset"])
               for _ in range(2 * (SEGMENT // len(BODY)) + 2))


def wait_trimmed(connection, offset):
    wait_for("the trim", lambda: offset < int(
        pull(connection, "Chatty", 0, 0, count=1).fields["minOffset"]), 120)


def outlast_retention(cluster, group="broker-a"):
    with cluster.open(cluster.address(cluster.wait_leader(group), group), 60) as connection:
        wait_trimmed(connection, fill_two_segments(connection))
