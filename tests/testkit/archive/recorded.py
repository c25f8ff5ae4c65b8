"""How a recorded archive lists its contents, for the recorder and for the test that reads it."""

import json

from tests.testkit.archive import backups

A = "broker-a"


def described(found):
    return [[m.queue_offset, m.store_ms, m.born_ms, m.body.decode(), m.properties] for m in found]


def unfinished(cluster):
    """The spared messages, the records of losses, and the lag that an offset reset has left."""
    return {"spared": described(backups.read(cluster, "Pay")),
            "losses": json.loads(cluster.cli("loss", "list", "-ojson")),
            "lag": json.loads(cluster.cli("group", "describe", "auditor", "-ojson"))["lag"]}
