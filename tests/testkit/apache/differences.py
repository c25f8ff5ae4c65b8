"""The intended differences from Apache RocketMQ 5.3.3, for docs/reference/compatibility.md."""

import collections

# `observed` is what test_differential.py sees: the case, Apache's result, raftmq's result.
Difference = collections.namedtuple("Difference", "case apache raftmq reason observed")

INTENDED = [
    Difference(
        "END_TRANSACTION is repeated",
        "delivers twice",
        "delivers once",
        "A transaction has one outcome",
        ("repeated commit", ("0", 3), ("0", 2)),
    ),
    Difference(
        "A popped message is acknowledged again",
        "SUCCESS",
        "NO_MESSAGE",
        "The consumer learns that its handle is stale",
        ("repeated ack", [0, 0], [0, 208]),
    ),
    Difference(
        "An ordered pop expires after later messages of its batch were acknowledged",
        "delivers them again",
        "delivers only the unacknowledged",
        "An acknowledgement is final",
        ("ordered pop after acks", [0, 1, 2], [0]),
    ),
    Difference(
        "A running consumer pulls a re-created topic at its old offset",
        "continues there",
        "PULL_OFFSET_MOVED to 0",
        "It would skip the new topic's first messages",
        ("pull in a re-created topic", (19, "1"), (21, "0")),
    ),
    Difference(
        "A pull consumer commits in a re-created topic before it pulls",
        "stored",
        "SYSTEM_ERROR",
        "The offset may be the old topic's",
        ("commit in a re-created topic", 0, 1),
    ),
    Difference(
        "An offset beyond the queue's end is committed",
        "stored",
        "ignored",
        "It would skip messages of a re-created topic",
        ("commit beyond the end", ([0, 0], (0, "9")), ([0, 0], (0, "1"))),
    ),
    Difference(
        "An offset of an unknown group is committed",
        "SUBSCRIPTION_GROUP_NOT_EXIST",
        "stored",
        "Existing programs commit without creating a group",
        ("commit without a group", 26, 0),
    ),
    Difference(
        "The first send to a topic names an invalid queue",
        "creates the topic",
        "creates nothing",
        "A rejected request changes nothing",
        ("rejected first send", (29, True), (29, False)),
    ),
    Difference(
        "A new group asks for its offset in an empty queue",
        "QUERY_NOT_FOUND",
        "0",
        "The group cannot miss the first messages",
        ("offset of an empty queue", (22, None), (0, "0")),
    ),
    Difference(
        "A queue that does not exist is locked",
        "granted",
        "not granted",
        "Locks are replicated state of a queue",
        ("lock without a queue", (0, 1), (0, 0)),
    ),
    Difference(
        "A group that holds locks is deleted",
        "locks stay",
        "locks are released",
        "Deletion leaves no state behind",
        ("lock after deletion", (0, 0), (0, 1)),
    ),
]
