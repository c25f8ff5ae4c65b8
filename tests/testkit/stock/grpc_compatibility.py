"""The gRPC section of docs/reference/compatibility.md."""

from tests.testkit.stock.grpc_sdks import SDKS

# Matrix.check() in test_grpc.py covers all of these.
FEATURES = ("normal, FIFO, delayed and transactional messages", "recall of a delayed message",
            "orphaned transactions: commit and rollback", "simple consumer, also in a FIFO group",
            "push consumer, also in a FIFO group", "retry, then a dead letter",
            "ids, tags, keys and properties", "credentials", "client listings")

HEAD = """
## gRPC SDKs

See [grpc.md](grpc.md). Java and Go are tested over TLS, the others in cleartext.
`tests/run --long` repeats this without credentials.

"""

FAILOVER = """

Each SDK has failover limits of its own:

- **Java** takes several addresses and reconnects to another. Its three send attempts follow
  each other at once, so a send can still fail during an election.
- **Python** takes several addresses but sorts them, so all its clients prefer the same node.
  After a lost connection, it may not reopen its Telemetry stream for ten minutes or more. Until
  then that producer gets no transaction checks.
- **Node.js** hangs at startup with several addresses, so it needs a load balancer. It does not
  retry a half message. It also rejects a gRPC message above 4 MiB, so keep bodies a little
  below that.
- **Go** takes several addresses and reconnects to another. It reopens a lost Telemetry stream only
  every five minutes, also after a planned restart. Until then that producer gets no transaction
  checks: its undecided transactions wait without using attempts, or another producer gets them."""


def grpc_section(noted):
    words = ["yes" if ["grpc", sdk] in noted else "not tested" for sdk in SDKS]
    rows = [["", *SDKS.values()], ["---"] * (len(SDKS) + 1),
            *([feature, *words] for feature in FEATURES)]
    return HEAD + "\n".join(f"| {' | '.join(row)} |" for row in rows) + FAILOVER
