"""Seeded request sequences for test_differential.py, and what is observed of each response.

Few names are used, so requests repeat, meet things that do not exist yet, and meet things that were
deleted and created again while their client stayed connected.
"""

import collections
import json
import random
import re
import time

from tests.integration.remoting import messages, send_fields
from tests.testkit.clients.operations import call, end, heartbeat, pop, send_half
from tests.testkit.cluster import wait_for
from tests.testkit.codes import Request

Step = collections.namedtuple("Step", "action topic group queue number tag key")
WEIGHTS = {
    "create_topic": 4,
    "delete_topic": 1,
    "create_group": 2,
    "delete_group": 1,
    "produce": 12,
    "transaction": 2,
    "pull": 8,
    "commit": 5,
    "offset": 4,
    "bounds": 2,
    "search": 2,
    "lock": 3,
    "unlock": 2,
    "join": 2,
    "leave": 1,
    "members": 2,
    "topic_config": 2,
    "group_config": 1,
    "topic_stats": 1,
    "reset": 1,
    "pop_all": 2,
}
STATE = ("topic_config", "bounds", "offset", "pull", "members", "group_config")
BODY_MAX = 4 * 1024 * 1024


def steps(seed, count):
    """`count` random steps, then steps that read all the state back."""
    draw = random.Random(seed)
    topics, groups = ([f"{kind}{seed}_{i}" for i in range(2)] for kind in "TG")
    for i, action in enumerate(draw.choices(list(WEIGHTS), list(WEIGHTS.values()), k=count)):
        yield Step(
            action,
            draw.choice(topics),
            draw.choice(groups),
            draw.choice((0, 0, 0, 1, 2)),
            draw.randrange(4),
            draw.choice("ab"),
            f"K{seed}_{i}",
        )
    yield from (
        Step(action, topic, group, queue, 0, "a", "")
        for action in STATE
        for topic in topics
        for group in groups
        for queue in (0, 1)
    )


def corner_steps():
    return (Step("corner", f"C{i}", f"C{i}", 0, 1, name, f"C{i}") for i, name in enumerate(CORNERS))


class Session:
    """Carries steps out against one broker. Each action returns what is to be compared."""

    def __init__(self, connection, broker):
        self.connection, self.broker = connection, broker
        self.locked = []
        self.joined = []
        self.deleted = set()

    def ask(self, code, step, body=b"", **fields):
        return call(
            self.connection,
            code,
            body,
            expect=None,
            **{"topic": step.topic, "consumerGroup": step.group, "queueId": step.queue, **fields},
        )

    def number(self, code, step, **fields):
        frame = self.ask(code, step, **fields)
        return frame.code, frame.fields.get("offset")

    def document(self, code, step, keys, **fields):
        frame = self.ask(code, step, **fields)
        return frame.code or [json.loads(frame.body)[key] for key in keys]

    def size(self, step):
        return int(self.number(Request.GET_MAX_OFFSET, step)[1])

    def exists(self, step):
        return self.ask(Request.GET_TOPIC_CONFIG, step).code == 0

    def create_topic(self, step, **fields):
        return self.ask(
            Request.UPDATE_AND_CREATE_TOPIC,
            step,
            **{
                "defaultTopic": "TBW102",
                "readQueueNums": 2,
                "writeQueueNums": 2,
                "order": False,
                "perm": 6 if step.number else {"a": 4, "b": 2}[step.tag],
                "topicFilterType": "SINGLE_TAG",
                **fields,
            },
        ).code

    def delete_topic(self, step):
        """Members and readers that outlive their topic are left to CORNERS."""
        self.deleted.add(step.topic)
        self.unlock_all()
        while self.joined:
            self.leave(self.joined.pop())
        return self.ask(Request.DELETE_TOPIC_IN_BROKER, step).code

    def create_group(self, step):
        return self.ask(
            Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP,
            step,
            {
                "groupName": step.group,
                "consumeEnable": step.number > 0,
                "retryMaxTimes": step.number,
            },
        ).code

    def delete_group(self, step):
        self.unlock_all()
        return self.ask(Request.DELETE_SUBSCRIPTIONGROUP, step, groupName=step.group,
                        cleanOffset=step.tag == "a").code

    def produce(self, step):
        """See "rejected first send" for what is left out."""
        return self.send(step) if step.queue < 2 or self.exists(step) else None

    def send(self, step, body=None, **properties):
        fields = send_fields(
            step.topic, step.queue, {"TAGS": step.tag, "UNIQ_KEY": step.key, **properties}
        )
        frame = self.connection.invoke(Request.SEND_MESSAGE_V2, {**fields, "d": "2"}, body
                                       or step.key.encode(), None)
        if frame.code:
            return frame.code
        offset = int(frame.fields["queueOffset"])
        wait_for("Apache's index", lambda: self.size(step) > offset)
        return frame.fields["queueId"], offset

    def transaction(self, step):
        step = step._replace(queue=0, number=1)
        self.create_topic(step)
        size, commit = self.size(step), step.tag == "a"
        half = send_half(self.connection, step.topic, step.key, step.key.encode())
        codes = [
            end(self.connection, {**half, "producerGroup": group}, commit, expect=None).code
            for group in ("Other", "P")
        ]
        wait_for("the outcome", lambda: self.size(step) == size + commit)
        return codes

    def pull(self, step, **fields):
        if step.topic in self.deleted and step.number > 0:
            step = step._replace(group="TOOLS_CONSUMER")
        frame = self.ask(
            Request.PULL_MESSAGE,
            step,
            **{
                "queueOffset": step.number,
                "maxMsgNums": 32,
                "sysFlag": 4,
                "commitOffset": 0,
                "suspendTimeoutMillis": 0,
                "subscription": "*" if step.tag == "a" else "b",
                "subVersion": 0,
                "expressionType": "TAG",
                **fields,
            },
        )
        return (
            frame.code,
            *map(frame.fields.get, ("nextBeginOffset", "minOffset", "maxOffset")),
            [
                (m.queue_offset, m.body[:20], m.sys_flag, m.properties.get("TAGS"))
                for m in messages(frame.body)
            ],
        )

    def commit(self, step):
        step = step._replace(queue=step.queue % 2)
        self.group_config(step)  # Creates the group; see "commit without a group".
        if step.topic in self.deleted and any(step.group == at.group for at in self.joined):
            return None  # See "commit in a re-created topic".
        return self.ask(Request.UPDATE_CONSUMER_OFFSET, step,
                        commitOffset=min(step.number, self.size(step))).code

    def offset(self, step):
        return self.number(Request.QUERY_CONSUMER_OFFSET, step, setZeroIfNotFound=step.tag == "b"
                           and self.size(step) > 0)

    def bounds(self, step):
        return self.number(Request.GET_MIN_OFFSET, step), self.number(Request.GET_MAX_OFFSET, step)

    def search(self, step):
        return self.number(
            Request.SEARCH_OFFSET_BY_TIMESTAMP,
            step,
            timestamp=step.number % 2 * 2**42,
            boundaryType="lower" if step.tag == "a" else "upper",
        )

    def lock(self, step):
        """Locks of missing or deleted things differ for good, so they are left to CORNERS."""
        if step.queue > 1 or not self.exists(step):
            return None
        self.locked.append(step)
        return self.lease(step, Request.LOCK_BATCH_MQ)

    def unlock_all(self):
        while self.locked:
            self.unlock(self.locked.pop())

    def lease(self, step, code):
        frame = self.ask(
            code,
            step,
            {
                "consumerGroup": step.group,
                "clientId": step.tag,
                "mqSet": [{"topic": step.topic, "brokerName": self.broker, "queueId": step.queue}],
            },
        )
        return frame.code, frame.body.count(b"queueId")

    def unlock(self, step):
        return self.lease(step, Request.UNLOCK_BATCH_MQ)

    def join(self, step):
        self.joined.append(step)
        return heartbeat(
            self.connection, step.group, step.topic, consumeType="CONSUME_ACTIVELY"
        ).code

    def leave(self, step):
        return self.ask(Request.UNREGISTER_CLIENT, step, clientID="client").code

    def members(self, step):
        return self.document(Request.GET_CONSUMER_LIST_BY_GROUP, step, ["consumerIdList"])

    def topic_config(self, step):
        return self.document(Request.GET_TOPIC_CONFIG, step,
                             ["readQueueNums", "writeQueueNums", "perm", "order"])

    def group_config(self, step):
        return self.document(
            Request.GET_SUBSCRIPTIONGROUP_CONFIG,
            step,
            ["consumeEnable", "retryMaxTimes", "retryQueueNums", "groupRetryPolicy"],
            group=step.group,
        )

    def topic_stats(self, step):
        frame = self.ask(Request.GET_TOPIC_STATS_INFO, step)
        return frame.code, sorted(re.findall(rb'"m..Offset":\d+', frame.body))

    def reset(self, step):
        """With a group of its own, since the brokers differ in when a reset has been seen."""
        step = step._replace(group=step.key, queue=0, tag="a")
        if step.number:
            self.create_group(step)
        code = self.ask(
            Request.INVOKE_BROKER_TO_RESET_OFFSET, step, group=step.group,
            timestamp=-(step.number % 2), isForce=True
        ).code
        return code, self.offset(step)

    def pop_all(self, step):
        """A new group pops queue 0 and acknowledges, in order or not."""
        self.create_topic(step._replace(number=1))
        seen = []

        def drained():
            while found := pop(
                self.connection,
                step.key,
                step.topic,
                self.broker,
                order=step.tag == "a",
                maxMsgNums=step.number + 1,
            ):
                seen.extend(
                    (m.queue_offset, m.retries,
                     call(self.connection, Request.ACK_MESSAGE, **m.receipt).code)
                    for m in found
                )
            return len(seen) >= self.size(step._replace(queue=0))

        # A busy Apache broker can respond with nothing although the queue has more.
        wait_for("all messages of the queue", drained)
        return seen

    def corner(self, step):
        """Default bounds and corner cases, each on a topic and a group of its own."""
        name, step = step.tag, step._replace(tag="a")
        self.create_topic(step)
        self.create_group(step)
        self.send(step)
        return CORNERS[name](self, step)

    def commit_twice(self, step, offsets):
        return [self.ask(Request.UPDATE_CONSUMER_OFFSET, step, commitOffset=n).code
                for n in offsets], self.offset(step)

    def end_twice(self, step):
        half = send_half(self.connection, step.topic, "again" + step.key)
        end(self.connection, half)
        end(self.connection, half)
        return self.send(step)

    def ack_twice(self, step):
        receipt = pop(self.connection, step.group, step.topic, self.broker)[0].receipt
        return [call(self.connection, Request.ACK_MESSAGE, expect=None, **receipt).code
                for _ in range(2)]

    def pop_in_order(self, step, acknowledged, later):
        """Message 0 expires after others of its batch were acknowledged, or new ones have come."""

        def take(**fields):
            return pop(self.connection, step.group, step.topic, self.broker, order=True,
                       maxMsgNums=32, **fields)

        def batch(size):
            wait_for("the index", lambda: self.size(step) == size)
            return wait_for("a batch", lambda: take(attemptId=f"size {size} at {time.time()}"))

        for _ in range(acknowledged):
            self.send(step)
        first, *rest = batch(1 + acknowledged)
        for message in rest:
            call(self.connection, Request.ACK_MESSAGE, **message.receipt)
        for _ in range(later):
            self.send(step)
        call(self.connection, Request.CHANGE_MESSAGE_INVISIBLETIME, invisibleTime=1,
             **first.receipt)
        return [message.queue_offset for message in batch(1 + acknowledged + later)]

    def pop_all_queues(self, step):
        self.send(step._replace(queue=1))
        wait_for("the index", lambda: self.size(step) + self.size(step._replace(queue=1)) == 2)
        frame = pop(self.connection, step.group, step.topic, queueId=-1, maxMsgNums=32)[0].frame
        lists = frame.fields["startOffsetInfo"], frame.fields["msgOffsetInfo"]
        return [sorted(each.split(";")) for each in lists]

    def pop_nothing(self, step):
        step = step._replace(queue=1)
        pop(self.connection, step.group, step.topic, queueId=1, initMode=1)
        return self.number(Request.QUERY_CONSUMER_OFFSET, step, setZeroIfNotFound=False)

    def outlive_topic(self, step, commits=False):
        heartbeat(self.connection, step.group, step.topic, consumeType="CONSUME_ACTIVELY")
        wait_for("the index", lambda: self.size(step) == 1)
        self.commit(step)
        self.ask(Request.DELETE_TOPIC_IN_BROKER, step)
        self.create_topic(step)
        self.send(step)
        wait_for("the index", lambda: self.size(step) == 1)
        return self.ask(Request.UPDATE_CONSUMER_OFFSET, step,
                        commitOffset=1).code if commits else self.pull(step)[:2]

    def recall_twice(self, step):
        fields = send_fields(step.topic, 0, {"UNIQ_KEY": "A" * 32, "TIMER_DELAY_SEC": "600"})
        handle = self.connection.invoke(Request.SEND_MESSAGE_V2, fields,
                                        b"later").fields["recallHandle"]
        return [self.ask(Request.RECALL_MESSAGE, step, producerGroup="P", recallHandle=handle).code
                for _ in range(2)]


CORNERS = {
    "largest body": lambda s, step: s.send(step, bytes(BODY_MAX)),
    "body too large": lambda s, step: s.send(step, bytes(BODY_MAX + 1)),
    "properties too large": lambda s, step: s.send(step, big="x" * 32768),
    "delay too long": lambda s, step: s.send(step, TIMER_DELAY_SEC=400 * 86400),
    "longest topic": lambda s, step: s.create_topic(step._replace(topic=step.key.ljust(127, "x"))),
    "topic too long": lambda s, step: s.create_topic(step._replace(topic="x" * 128)),
    "bad topic": lambda s, step: s.send(step._replace(topic="a b")),
    "system topic": lambda s, step: s.send(step._replace(topic="SCHEDULE_TOPIC_XXXX")),
    "batch queue": lambda s, step: s.create_topic(
        step._replace(topic="B" + step.key), attributes="+queue.type=BatchCQ"
    ),
    "large pull": lambda s, step: (
        [s.send(step) for _ in range(40)][-1],
        s.pull(step, maxMsgNums=100)[:2],
    ),
    "negative pull": lambda s, step: s.pull(step, queueOffset=-1),
    "pull without heartbeat": lambda s, step: s.pull(step, sysFlag=0),
    "large pop": lambda s, step: (
        s.ask(
            Request.POP_MESSAGE,
            step,
            maxMsgNums=33,
            invisibleTime=9999,
            pollTime=0,
            initMode=0,
            bornTime=int(time.time() * 1000),
        ).code
    ),
    "commit beyond the end": lambda s, step: s.commit_twice(step, (1, 9)),
    "push consumer goes back": lambda s, step: (
        heartbeat(s.connection, step.group, step.topic).code,
        s.commit_twice(step, (1, 0)),
    ),
    "lock without a queue": lambda s, step: s.lease(step._replace(queue=7), Request.LOCK_BATCH_MQ),
    "lock after deletion": lambda s, step: (
        s.lease(step, Request.LOCK_BATCH_MQ),
        s.delete_group(step),
        s.lease(step._replace(tag="b"), Request.LOCK_BATCH_MQ),
    )[-1],
    "offset of an empty queue": lambda s,
    step: s.number(Request.QUERY_CONSUMER_OFFSET, step._replace(queue=1)),
    "commit without a group": lambda s, step: (
        s.ask(Request.UPDATE_CONSUMER_OFFSET, step._replace(group="No"), commitOffset=1).code
    ),
    "rejected first send": lambda s, step: (
        s.send(step._replace(topic="No", queue=2)),
        s.exists(step._replace(topic="No")),
    ),
    "repeated commit": Session.end_twice,
    "repeated ack": Session.ack_twice,
    "ordered pop after acks": lambda s, step: s.pop_in_order(step, 2, 0),
    "ordered pop with new messages": lambda s, step: s.pop_in_order(step, 0, 2),
    "pop of two queues": Session.pop_all_queues,
    "offset after an empty pop": Session.pop_nothing,
    "pull in a re-created topic": Session.outlive_topic,
    "commit in a re-created topic": lambda s, step: s.outlive_topic(step, commits=True),
    "repeated recall": Session.recall_twice,
    "mode of a new group": lambda s, step: s.ask(
        Request.SET_MESSAGE_REQUEST_MODE, step,
        {"topic": step.topic, "consumerGroup": "New" + step.key, "mode": "POP"}
    ).code,
    "unknown message type": lambda s, step: (
        s.create_topic(step._replace(topic="M" + step.key), attributes="+message.type=BOGUS") != 0,
        s.exists(step._replace(topic="M" + step.key)),
    ),
    "unknown request": lambda s, step: s.ask(9999, step).code,
}
