"""A pulling consumer that keeps its position as Java's push consumer does."""

import re
import time

from tests.integration.remoting import messages
from tests.testkit.clients.operations import call, heartbeat
from tests.testkit.codes import Request, Response

COMMIT, SUSPEND, LITE = 1, 2, 16


class Running:
    """It outlives its connections. `got` has the bodies that it was given."""

    def __init__(self, group, topic, offset=0, model="CLUSTERING", client="client", lite=False):
        self.group, self.topic, self.model, self.client = group, topic, model, client
        self.position = offset
        self.flags = SUSPEND | (LITE if lite else COMMIT if model == "CLUSTERING" else 0)
        self.got = []

    def pull(self, connection):
        commits = self.model == "CLUSTERING"
        frame = call(connection, Request.PULL_MESSAGE, expect=None, consumerGroup=self.group,
                     topic=self.topic, queueId=0, queueOffset=self.position, maxMsgNums=32,
                     sysFlag=self.flags, commitOffset=self.position, suspendTimeoutMillis=1,
                     subVersion=0, expressionType="TAG")
        if frame.code == Response.SYSTEM_BUSY:
            return frame.code
        assert frame.code in (
            Response.SUCCESS, Response.PULL_NOT_FOUND, Response.PULL_RETRY_IMMEDIATELY,
            Response.PULL_OFFSET_MOVED), (frame.code, frame.remark)
        assert commits or frame.code != Response.PULL_OFFSET_MOVED, (
            "a broadcasting client would not follow")
        self.got += [message.body for message in messages(frame.body)]
        self.position = int(frame.fields["nextBeginOffset"])
        return frame.code

    def pull_until_served(self, connection):
        """The broker is busy for as long as it takes to log a correction of the position."""
        deadline = time.monotonic() + 30
        while (code := self.pull(connection)) == Response.SYSTEM_BUSY:
            assert time.monotonic() < deadline, f"the broker stays busy for {self.group}"
            time.sleep(0.01)
        return code

    def follow_resets(self, connection):
        """A broadcaster is told of a reset by a request. Its topic must have one queue."""
        for frame in list(connection.unasked):
            if (frame.code == Request.RESET_CONSUMER_CLIENT_OFFSET
                    and frame.fields["group"] == self.group):
                connection.unasked.remove(frame)
                self.position = int(re.search(rb"\}:(\d+)", frame.body)[1])

    def catch_up(self, connection):
        """Announces itself, reports its progress, and reads to the end. Returns the new bodies."""
        before = len(self.got)
        heartbeat(connection, self.group, self.topic, client=self.client, messageModel=self.model)
        self.follow_resets(connection)
        if self.model == "CLUSTERING":
            call(connection, Request.UPDATE_CONSUMER_OFFSET, consumerGroup=self.group,
                 topic=self.topic, queueId=0, commitOffset=self.position, expect=None)
        for _ in range(100):
            if self.pull_until_served(connection) == Response.PULL_NOT_FOUND:
                return self.got[before:]
        raise AssertionError(f"{self.group} does not reach the end")


def numbered(name, count):
    return [f"{name}-{number}".encode() for number in range(count)]
