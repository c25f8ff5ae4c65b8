"""Half messages that are sent exactly once. Those of operations.py are retried, as by a client."""

from tests.integration.remoting import message_position, send_fields
from tests.testkit.codes import Request

HALF = {"TRAN_MSG": "true", "PGROUP": "P"}


def send_half(connection, key, topic="T"):
    """A half message; returns what END_TRANSACTION needs."""
    frame = connection.invoke(Request.SEND_MESSAGE_V2,
                              send_fields(topic, 0, {**HALF, "UNIQ_KEY": key}), key.encode())
    return {
        "producerGroup": "P",
        "tranStateTableOffset": frame.fields["queueOffset"],
        "commitLogOffset": str(message_position(frame.fields["msgId"])),
        "msgId": key,
    }


def decide(connection, half, decision, expect=0):
    return connection.invoke(Request.END_TRANSACTION, {**half, "commitOrRollback": str(decision)},
                             expect=expect)
