"""The cases of the gRPC differential test. Each runs on both sides and yields (name, result).

A case works on topics and groups of its own, so the cases of one phase run at the same time.
"""

import gzip
import hashlib
import random
import time

from rocketmq.grpc_protocol import definition_pb2 as pb

from tests.interop.grpc.protocol_tests import handle_of
from tests.interop.grpc.sides import BROKERS, PATIENCE, READ, WRITE, bodies, name_of
from tests.testkit.cluster import wait_for
from tests.testkit.codes import Request
from tests.testkit.tier import by_tier

A, B = BROKERS
HOUR = 3600


def at(seconds):
    return {"seconds": int(time.time()) + seconds}


def attempts(messages):
    return sorted((m.body.decode(), m.system_properties.delivery_attempt) for m in messages)


def invalid_messages(side):
    peer = side.prepare("invalid")
    for name, fields in {
        "a plain message": {},
        "an empty body": {"body": b""},
        "a body of 4 MiB": {"body": bytes(4 << 20)},
        "a body above 4 MiB": {"body": bytes((4 << 20) + 1)},
        "no message id": {"message_id": ""},
        "128 properties": {"properties": {f"p{i}": "v" for i in range(128)}},
        "129 properties": {"properties": {f"p{i}": "v" for i in range(129)}},
        "17 KiB of properties": {"properties": {"p": "v" * 17 * 1024}},
        "40 KiB of properties": {"properties": {"p": "v" * 40 * 1024}},
        "a reserved property": {"properties": {"TAGS": "v"}},
        "an empty property": {"properties": {"p": ""}},
        "a tab in a property": {"properties": {"p": "a\tb"}},
        "a separator in a property": {"properties": {"p": "a\1b"}},
        "a blank tag": {"tag": " "},
        "a bar in a tag": {"tag": "a|b"},
        "a tab in a tag": {"tag": "a\tb"},
        "a blank key": {"keys": [" "]},
        "a tab in a key": {"keys": ["a\tb"]},
        "a topic that does not exist": {"topic": {"name": "absent"}},
        "a topic with a space": {"topic": {"name": "a b"}},
        "a system topic": {"topic": {"name": "rmq_sys_wheel_timer"}},
        "FIFO on a normal topic": {"message_type": pb.FIFO, "message_group": "g"},
        "a delay on a normal topic": {"message_type": pb.DELAY, "delivery_timestamp": at(60)},
        "a half message on a normal topic": {"message_type": pb.TRANSACTION},
    }.items():
        yield f"send {name}", peer.attempt(peer.message(**fields))
    yield "send no message", peer.attempt()
    yield "send two topics", peer.attempt(peer.message(), peer.message(topic={"name": "other"}))


def typed_topics(side):
    fifo, delay = side.prepare("typed-fifo", kind="FIFO"), side.prepare("typed-delay", kind="DELAY")
    yield "send plain on a FIFO topic", fifo.attempt(fifo.message())
    for name, key in (("63 bytes", "k" * 63), ("65 bytes", "k" * 65), ("a tab", "a\tb")):
        yield f"send a FIFO key of {name}", fifo.attempt(
            fifo.message(message_type=pb.FIFO, message_group=key))
    for name, seconds in (("the past", -HOUR), ("23 hours", 23 * HOUR), ("25 hours", 25 * HOUR),
                          ("400 days", 400 * 24 * HOUR)):
        yield f"send a delay to {name}", delay.attempt(
            delay.message(message_type=pb.DELAY, delivery_timestamp=at(seconds)))
    untyped = side.prepare("untyped", kind=None)
    yield "route of a topic without a type", untyped.route()[0]
    yield "send FIFO on a topic without a type", untyped.attempt(
        untyped.message(message_type=pb.FIFO, message_group="g"))


def routes(side):
    yield "route of no topic", side.peer("absent").route()
    for name, topic in {
        "whole": {}, "partial": {"on": [B]}, "mixed": {"kind": "MIXED"},
        "more-read": {"read": 3, "write": 1}, "more-write": {"read": 1, "write": 3},
        "read-only": {"perm": READ}, "write-only": {"perm": WRITE}, "closed": {"perm": 0},
    }.items():
        side.put_topic(f"route-{name}", **topic)
        yield f"route {name}", side.peer(f"route-{name}").route()
    for topic in ("route-whole", "route-partial", "route-write-only", "absent"):
        for orderly in (False, True):
            side.put_group(f"assigned-{orderly}", consumeMessageOrderly=orderly)
            response = side.peer(topic, f"assigned-{orderly}").call("QueryAssignment")
            yield f"assignment of {topic}, orderly {orderly}", (name_of(response.status), sorted(
                (each.message_queue.broker.name, each.message_queue.id)
                for each in response.assignments))


def settings(side):
    side.put_topic("settings")
    side.put_group("settings", consumeMessageOrderly=True, retryMaxTimes=4)
    told = side.peer("settings").subscribe()
    yield "settings of a consumer", (
        told.subscription.fifo, told.subscription.receive_batch_size,
        told.subscription.long_polling_timeout.seconds, told.backoff_policy.max_attempts)
    told = side.peer("settings").declare(
        client_type=pb.PRODUCER, publishing={"topics": [{"name": "settings"}]})
    yield "settings of a producer", (
        told.publishing.max_body_size, told.publishing.validate_message_type,
        told.backoff_policy.max_attempts, told.backoff_policy.WhichOneof("strategy"))


def round_trip(side):
    peer = side.prepare("fields")
    sent = peer.message("héllo".encode(), {"color": "blü"}, tag="tag", keys=["k1", "k2"],
                        born_host="host", born_timestamp={"seconds": 1700000000},
                        trace_context="trace", message_type=pb.NORMAL)
    entry = peer.call("SendMessage", messages=[sent]).entries[0]
    (got,) = peer.collect(1)
    system = got.system_properties
    yield "message id", {entry.message_id, system.message_id} == {
        sent["system_properties"]["message_id"]}
    yield "body", (got.body.decode(), got.topic.name, pb.Encoding.Name(system.body_encoding))
    yield "digest", system.body_digest.checksum == hashlib.md5(got.body).hexdigest().upper()
    yield "properties", dict(got.user_properties)
    yield "system properties", (
        system.tag, sorted(system.keys), system.born_host, system.born_timestamp.seconds,
        system.trace_context, system.delivery_attempt, pb.MessageType.Name(system.message_type),
        system.queue_offset == entry.offset)
    yield "send gzip", peer.attempt(peer.message(gzip.compress(b"packed"), body_encoding=pb.GZIP))
    yield "receive gzip", [
        gzip.decompress(m.body) if m.system_properties.body_encoding == pb.GZIP else m.body
        for m in peer.collect(1)]
    yield "send a batch", peer.attempt(peer.message(b"one"), peer.message(b"two"))
    yield "receive a batch", bodies(peer.drain(2))


def invalid_receives(side):
    peer = side.prepare("receives")
    for name, options in {
        "nothing": {},
        "invisible for 1 s": {"invisible": 1},
        "invisible for 13 hours": {"invisible": 13 * HOUR},
        "invisible for 4 days": {"invisible": 96 * HOUR},
        "with invalid SQL92": {"kind": pb.SQL, "expression": "a >"},
        "with an empty tag filter": {"expression": ""},
        "from no topic": {"message_queue": {"topic": {"name": "absent"}, "broker": {"name": A}}},
        "as a system group": {"group": {"name": "CID_RMQ_SYS_TRANS"}},
        "as a group with a space": {"group": {"name": "a b"}},
    }.items():
        yield f"receive {name}", peer.ask(**options)[0]
    yield "receive without settings", side.peer("receives").ask()[0]


def batches(side):
    peer = side.prepare("batches", on=[A], read=8, write=8)
    for queue in range(8):
        side.store(A, "batches", *(f"{queue}-{i}" for i in range(12)), queue=queue)
    last = side.peer("batches", "batches-probe")
    last.subscribe()
    last.collect(96, brokers=[A])  # Apache indexes a message after it has acknowledged it.
    yield "sizes of batches", [len(peer.ask(A)[1]) for _ in range(4)]


def priorities(side):
    peer = side.prepare("ranked", kind="PRIORITY", on=[A], read=4, write=4)
    yield "route of a priority topic", peer.route()
    yield "send plain on a priority topic", peer.attempt(peer.message())
    for number, priority in enumerate((0, 3, 1, 99, 2)):
        peer.send(b"%d" % number, message_type=pb.PRIORITY, priority=priority)
    probe = side.peer("ranked", "ranked-probe")
    probe.subscribe()
    probe.collect(5, brokers=[A])
    yield "order by priority", [
        (m.body.decode(), m.system_properties.priority, m.system_properties.queue_id,
         pb.MessageType.Name(m.system_properties.message_type))
        for m in peer.collect(5, brokers=[A])]
    plain = side.prepare("unranked", on=[A])
    yield "send a priority on a normal topic", plain.attempt(
        plain.message(message_type=pb.PRIORITY, priority=1))
    side.put_group("ranked", on=[A], attributes={"+priority.factor": "70"})
    side.put_group("ranked", on=[A], retryMaxTimes=3)
    yield "attributes after another change", side.group("ranked")["attributes"]
    side.put_group("ranked", on=[A], attributes={"-priority.factor": ""})
    yield "attributes after a removal", side.group("ranked")["attributes"]


def lite_topics(side):
    side.put_topic("chats", kind="LITE", on=[A])
    side.put_group("chats",
                   attributes={"+lite.bind.topic": "chats", "+lite.sub.model": "Exclusive"})
    first, second = side.peer("chats"), side.peer("chats")
    second.metadata = [(key, "second" if key == "x-mq-client-id" else value)
                       for key, value in second.metadata]
    told = first.subscribe(pb.LITE_PUSH_CONSUMER).subscription
    second.subscribe(pb.LITE_PUSH_CONSUMER)
    yield "settings of a lite consumer", (told.lite_subscription_quota, told.max_lite_topic_size)
    yield "route of a lite topic", first.route()
    for name, text in ("a space", "a b"), ("65 bytes", "n" * 65):
        yield f"send a lite topic with {name}", first.attempt(
            first.message(message_type=pb.LITE, lite_topic=text))
    for body in "a0", "b0", "a1", "a2":
        first.send(body.encode(), message_type=pb.LITE, lite_topic=body[0])
    probe = side.peer("chats", "chats-probe")
    probe.subscribe()
    yield "lite messages for an ordinary group", bodies(probe.collect(4, brokers=[A]))

    def sync(peer, action, name, **fields):
        return name_of(peer.call("SyncLiteSubscription", action=action, lite_topic_set=[name],
                                 **fields).status)

    def seen(messages):
        return [(m.body.decode(), m.system_properties.lite_topic) for m in messages]

    yield "subscribe to a lite topic", sync(first, pb.PARTIAL_ADD, "a")
    batch = first.collect(3, brokers=[A])
    yield "lite batch", seen(batch)
    first.send(b"a3", message_type=pb.LITE, lite_topic="a")
    yield "lite topic with open deliveries", first.ask()[0]
    yield "lite acks", [first.acknowledge(message) for message in batch + batch[:1]]
    batch = first.collect(1, brokers=[A])
    yield "lite topic goes on", (seen(batch), first.acknowledge(batch[0]))
    yield "evict from the start", sync(second, pb.PARTIAL_ADD, "a",
                                       offset_option={"policy": pb.OffsetOption.MIN})
    yield "notice of an eviction", next(
        command.notify_unsubscribe_lite_command.lite_topic for command in first.stream
        if command.HasField("notify_unsubscribe_lite_command"))
    yield "the new owner's batch", (seen(second.collect(4, brokers=[A])), first.ask()[0])


def filters(side):
    draw = random.Random(1)
    side.put_topic("filters")
    sent = [(str(i), draw.choice("abc"), draw.randrange(10)) for i in range(by_tier(40, 400))]
    sender = side.peer("filters")
    for body, tag, number in sent:
        sender.send(body.encode(), {"n": str(number)}, tag=tag)
    for name, kind, expression, wanted in (
            ("tag", pb.TAG, "a", lambda tag, _: tag == "a"),
            ("tags", pb.TAG, "a || c", lambda tag, _: tag != "b"),
            ("sql", pb.SQL, "n > 6 AND TAGS <> 'b'", lambda tag, n: n > 6 and tag != "b")):
        peer = side.peer("filters", f"filters-{name}")
        peer.subscribe()
        count = sum(wanted(tag, number) for _, tag, number in sent)
        yield f"filter by {name}", bodies(peer.drain(count, kind=kind, expression=expression))


def acknowledgements(side):
    peer = side.prepare("acks", on=[A], read=1, write=1)
    side.store(A, "acks", "acked", "changed")
    got = {m.body.decode(): m for m in peer.collect(2, brokers=[A])}
    yield "ack", peer.acknowledge(got["acked"])
    yield "ack again", peer.acknowledge(got["acked"])
    yield "ack with a malformed handle", peer.acknowledge(got["acked"], "nonsense")
    yield "ack without a handle", peer.acknowledge(got["acked"], "")
    yield "change to 13 hours", peer.change(got["changed"], 13 * HOUR)[0]


def redelivery(side):
    peer = side.prepare("redelivery", on=[A], read=1, write=1)
    side.store(A, "redelivery", "again")
    (first,) = peer.collect(1, brokers=[A], invisible=10)
    yield "delivery after the invisible time", attempts(peer.collect(1, brokers=[A]))
    yield "ack after another delivery", peer.acknowledge(first)
    yield "change after another delivery", peer.change(first, 60)[0]


def late_ack(side):
    peer = side.prepare("late-ack", on=[A])
    side.store(A, "late-ack", "late")
    (message,) = peer.collect(1, brokers=[A], invisible=10)
    over = time.time() + 11
    wait_for("the end of the invisible time", lambda: time.time() > over)
    yield "ack after the invisible time", peer.acknowledge(message)


def change_invisibility(side):
    peer = side.prepare("change", on=[A], read=1, write=1)
    side.store(A, "change", "sooner", "later")
    got = {m.body.decode(): m for m in peer.collect(2, brokers=[A])}
    status, handle = peer.change(got["later"], 900)
    yield "change", (status, handle != handle_of(got["later"]), peer.change(got["sooner"], 1)[0])
    yield "delivery after a change", attempts(peer.drain(1, brokers=[A]))
    yield "ack with the changed handle", peer.acknowledge(got["later"], handle)


def dead_letters(side):
    peer = side.prepare("doomed", {"retryMaxTimes": 2}, on=[A])
    side.store(A, "doomed", "poison")
    seen = []

    def buried():
        for message in peer.round([A]):
            seen.append(message.system_properties.delivery_attempt)
            peer.change(message, 1)
        route = side.nameserver(Request.GET_ROUTEINFO_BY_TOPIC, topic="%DLQ%doomed")
        return route.code == 0 and side.stored(A, "%DLQ%doomed", 1)

    yield "dead letters", wait_for("a dead letter", buried, 2 * PATIENCE)
    yield "attempts before a dead letter", seen


def delays(side):
    peer = side.prepare("delays", kind="DELAY")
    due = at(31)
    recalled = peer.send(b"recalled", message_type=pb.DELAY, delivery_timestamp=at(30))
    peer.send(b"due", message_type=pb.DELAY, delivery_timestamp=due)
    for name, handle in (("", recalled.recall_handle), (" again", recalled.recall_handle),
                         (" with a malformed handle", "nonsense")):
        yield f"recall{name}", name_of(peer.call("RecallMessage", recall_handle=handle).status)
    found = peer.collect(1)
    yield "a delay is kept", time.time() >= due["seconds"] - 1  # Apache's precision is a second.
    yield "delayed messages", [
        (m.body.decode(), m.system_properties.delivery_timestamp.seconds == due["seconds"],
         pb.MessageType.Name(m.system_properties.message_type)) for m in found + peer.round()]


def transactions(side):
    peer = side.prepare("txn", kind="TRANSACTION")
    producer = side.peer("txn")
    producer.declare(client_type=pb.PRODUCER, publishing={"topics": [producer.name]})

    def half(body, recovery=600):
        return producer.send(body, message_type=pb.TRANSACTION,
                             orphaned_transaction_recovery_duration={"seconds": recovery})

    committed, discarded = half(b"committed"), half(b"discarded")
    yield "commit", name_of(producer.end(committed, pb.COMMIT))
    yield "roll back", name_of(producer.end(discarded, pb.ROLLBACK))
    yield "commit again", name_of(producer.end(committed, pb.COMMIT))
    yield "commit after a rollback", name_of(producer.end(discarded, pb.COMMIT))
    yield "commit without an id", name_of(producer.end(committed, pb.COMMIT, transaction_id=""))
    yield "commit an unknown id", name_of(producer.end(committed, pb.COMMIT, transaction_id="x"))
    orphan = half(b"orphan", 1)
    check = next(command.recover_orphaned_transaction_command for command in producer.stream
                 if command.HasField("recover_orphaned_transaction_command"))
    yield "check-back", (check.message.body.decode(), check.message.topic.name,
                         check.message.system_properties.message_id == orphan.message_id)
    yield "commit by check-back", name_of(producer.end(
        orphan, pb.COMMIT, transaction_id=check.transaction_id, source=pb.SOURCE_SERVER_CHECK))
    yield "committed messages", sorted(set(bodies(peer.collect(2))))


def ordered(side, name, count, **group):
    peer = side.prepare(name, {"consumeMessageOrderly": True, **group}, kind="FIFO", on=[A],
                        read=1, write=1)
    for number in range(count):
        peer.send(b"%d" % number, message_type=pb.FIFO, message_group="key")
    probe = side.peer(name, f"{name}-probe")
    probe.subscribe()
    probe.collect(count, brokers=[A])
    return peer


def fifo_blocks(side):
    peer = ordered(side, "fifo-blocks", 4)
    first = peer.collect(2, brokers=[A], batch_size=2)
    yield "FIFO batch", [(m.body.decode(), m.system_properties.message_group) for m in first]
    yield "FIFO queue with open deliveries", peer.ask()[0]
    yield "FIFO ack of the second", (peer.acknowledge(first[1]), peer.ask()[0])
    yield "FIFO forward to the dead letters", name_of(peer.call(
        "ForwardMessageToDeadLetterQueue", receipt_handle=handle_of(first[0]),
        message_id=first[0].system_properties.message_id).status)
    yield "FIFO queue goes on", attempts(peer.collect(2, brokers=[A]))


def fifo_repeats_its_head(side):
    peer = ordered(side, "fifo-head", 3)
    for message in peer.collect(3, brokers=[A], invisible=10)[1:]:
        peer.acknowledge(message)
    yield "FIFO head expires after the others were acknowledged", bodies(
        peer.collect(1, brokers=[A]))


def fifo_joins_new_messages(side):
    peer = ordered(side, "fifo-join", 3)
    peer.collect(1, brokers=[A], invisible=10, batch_size=1)
    yield "FIFO head expires before new messages", attempts(peer.collect(1, brokers=[A]))


def permissions(side):
    for name, perm in (("read-only", READ), ("write-only", WRITE), ("closed", 0)):
        peer = side.prepare(f"perm-{name}", perm=perm)
        yield f"send to a {name} topic", peer.attempt(peer.message())
        yield f"receive from a {name} topic", peer.ask()[0]
    yield "receive as a disabled group", side.prepare("disabled", {"consumeEnable": False}).ask()[0]


def partial_permissions(side):
    side.put_topic("half-open", on=[A], perm=READ)
    peer = side.prepare("half-open", on=[B])
    statuses = {peer.attempt(peer.message()) for _ in range(8)}
    yield "sends to a topic that one broker may write", (
        sorted(statuses), wait_for("the index", lambda: side.stored(B, "half-open") == 8),
        side.stored(A, "half-open"))


def partial_topic(side):
    peer = side.prepare("partial", on=[B])
    for number in range(6):
        peer.send(b"%d" % number)
    yield "messages of a topic on one broker", bodies(peer.drain(6, brokers=[B]))
    yield "receive from a broker without the topic", peer.ask(A)[0]
    side.put_topic("partial", on=[A])
    side.store(A, "partial", "new")
    yield "messages after the topic has spread", bodies(peer.drain(1))


def partial_group(side):
    side.put_topic("lopsided")
    side.put_group("lopsided", on=[B])
    side.put_group("one-sided", on=[A])
    side.put_group("one-sided", on=[B], consumeEnable=False)
    for broker in BROKERS:
        side.store(broker, "lopsided", broker)
    peer, limited = side.peer("lopsided"), side.peer("lopsided", "one-sided")
    peer.subscribe()
    limited.subscribe()
    yield "messages of a group that one broker knows", bodies(peer.drain(2))
    yield "messages of a group that one broker disables", bodies(limited.drain(1))


def fewer_queues(side):
    peer = side.prepare("shrinks", read=8, write=8)
    peer.send()  # The server now has the old route.
    peer.acknowledge(*peer.collect(1))  # raftmq routes a removed queue until it has been read.
    side.put_topic("shrinks", read=1, write=1)
    wait_for("the new route", lambda: len(peer.route()) == 2, PATIENCE)
    yield "sends after queues were removed", {peer.attempt(peer.message()) for _ in range(16)}


def deleted_topic(side):
    peer = side.prepare("reborn", on=[A], read=1, write=1)
    side.store(A, "reborn", "old-0", "old-1")
    for message in peer.collect(2, brokers=[A]):
        peer.acknowledge(message)
    side.on([A], Request.DELETE_TOPIC_IN_BROKER, topic="reborn")
    side.nameserver(Request.DELETE_TOPIC_IN_NAMESRV, topic="reborn")
    yield "route of a deleted topic", wait_for(
        "no route", lambda: isinstance(found := peer.route(), str) and found, PATIENCE)
    side.put_topic("reborn", on=[A], read=1, write=1)
    side.store(A, "reborn", "new-0", "new-1", "new-2")
    yield "messages of a re-created topic", bodies(peer.drain(3, brokers=[A]))


def retention(side):
    peer = side.prepare("trimmed", on=[A], read=1, write=1)
    yield "receive before retention", peer.ask()[0]
    side.store(A, "trimmed", "deleted")
    side.trim(A, "trimmed")
    side.store(A, "trimmed", *(f"kept-{i}" for i in range(10)))
    yield "messages for a consumer that was away", bodies(peer.drain(10, brokers=[A]))
    late = side.peer("trimmed", "newcomer")
    late.subscribe()
    yield "messages for a new group after retention", bodies(late.round([A]))
    side.store(A, "trimmed", "next")
    yield "messages for that group from then on", bodies(late.drain(1, brokers=[A]))


def wiped_broker(side):
    peer = side.prepare("wiped")
    peer.send()
    wait_for("the index", lambda: sum(side.stored(broker, "wiped") for broker in BROKERS))
    before = side.stored(A, "wiped")
    side.nameserver(Request.WIPE_WRITE_PERM_OF_BROKER, brokerName=A)
    yield "route after wipeWritePerm", wait_for("the new route", lambda: (
        found := peer.route())[0][2] == "READ" and found, PATIENCE)
    statuses = {peer.attempt(peer.message()) for _ in range(8)}
    yield "sends after wipeWritePerm", (sorted(statuses), side.stored(A, "wiped") - before)
    side.nameserver(Request.ADD_WRITE_PERM_OF_BROKER, brokerName=A)
    wait_for("a send to that broker",
             lambda: peer.send() and side.stored(A, "wiped") > before, PATIENCE)


# Retention trims every topic of a broker, and a new topic would undo wipeWritePerm.
PHASES = [
    [invalid_messages, typed_topics, routes, settings, round_trip, invalid_receives, batches,
     filters, acknowledgements, redelivery, late_ack, change_invisibility, dead_letters, delays,
     transactions, fifo_blocks, fifo_repeats_its_head, fifo_joins_new_messages, permissions,
     partial_permissions, partial_topic, partial_group, fewer_queues, deleted_topic,
     priorities, lite_topics],
    [retention],
    [wiped_broker],
]
