"""One of the two systems of the gRPC differential test, as its cases see it."""

import json
import time

import grpc
from rocketmq.grpc_protocol import definition_pb2 as pb

from tests.integration.remoting import send_fields
from tests.interop.grpc.protocol_tests import Client, handle_of
from tests.testkit.clients.operations import call
from tests.testkit.cluster import wait_for
from tests.testkit.codes import Request

BROKERS = ("broker-a", "broker-b")
READ, WRITE = 4, 2
PATIENCE = 90  # Seconds that a case waits for something that must happen.


def name_of(status):
    return pb.Code.Name(getattr(status, "code", status))


def bodies(messages):
    return sorted(message.body.decode() for message in messages)


class Peer(Client):
    """A client that does what the proxy expects of an SDK: it names its language and its broker,
    and declares its settings on a Telemetry stream."""

    def __init__(self, side, name, group=None):
        endpoint = side.system.endpoints()
        super().__init__(endpoint, name, side.user)
        self.metadata += [("x-mq-language", "PYTHON"), ("x-mq-client-version", "5.1.2")]
        self.group = {"name": group or name}
        host, port = endpoint.split(":")
        self.access_point = {"scheme": pb.IPv4, "addresses": [{"host": host, "port": int(port)}]}
        self.stream = None
        self.drops_receives = side.drops_receives
        side.peers.append(self)

    def close(self):
        if self.stream is not None:
            self.stream.cancel()
        self.channel.close()

    def call(self, method, timeout=60, **fields):
        if method in ("QueryRoute", "QueryAssignment"):
            fields = {"endpoints": self.access_point, **fields}
        if method not in ("QueryRoute", "SendMessage", "EndTransaction", "RecallMessage"):
            fields = {"group": self.group, **fields}
        return super().call(method, timeout, **fields)

    def message(self, *arguments, **system):
        born = {"born_timestamp": {"seconds": int(time.time())}}
        return super().message(*arguments, **born | system)

    def declare(self, **settings):
        """Returns the server's settings. The stream stays open."""
        self.stream = self.telemetry(
            4 * PATIENCE, access_point=self.access_point, request_timeout={"seconds": 3},
            **settings)
        return next(self.stream).settings

    def subscribe(self, client_type=pb.SIMPLE_CONSUMER):
        return self.declare(client_type=client_type, subscription={
            "group": self.group, "long_polling_timeout": {"seconds": 1},
            "subscriptions": [{"topic": self.name,
                               "expression": {"type": pb.TAG, "expression": "*"}}]})

    def route(self):
        """The status, or each queue's broker, id, permission and message types."""
        response = self.call("QueryRoute")
        return name_of(response.status) if response.status.code != pb.OK else sorted(
            (queue.broker.name, queue.id, pb.Permission.Name(queue.permission),
             " ".join(sorted(map(pb.MessageType.Name, queue.accept_message_types))))
            for queue in response.message_queues)

    def attempt(self, *messages):
        """The status of a send."""
        try:
            return name_of(self.call("SendMessage", messages=messages).status)
        except grpc.RpcError as error:
            return error.code().name

    def ask(self, broker=BROKERS[0], expression="*", kind=pb.TAG, invisible=600, **fields):
        """One receive: its status and its messages."""
        request = {"message_queue": {"topic": self.name, "broker": {"name": broker}, "id": -1},
                   "filter_expression": {"type": kind, "expression": expression},
                   "invisible_duration": {"seconds": invisible}, **fields}
        try:
            frames = list(self.poll(1, **request))
        except grpc.RpcError as error:
            if not self.drops_receives or error.code() != grpc.StatusCode.DEADLINE_EXCEEDED:
                raise
            frames = list(self.poll(1, **request))
        status = next(frame.status for frame in frames if frame.HasField("status"))
        return name_of(status), [frame.message for frame in frames if frame.HasField("message")]

    def round(self, brokers=BROKERS, **options):
        return [message for broker in brokers for message in self.ask(broker, **options)[1]]

    def collect(self, count, **options):
        """Receives until there are so many messages, or patience ends."""
        found, deadline = [], time.monotonic() + PATIENCE
        while len(found) < count and time.monotonic() < deadline:
            found += self.round(**options)
        return found

    def drain(self, count, **options):
        """As collect(), and one more round to see a surplus."""
        return self.collect(count, **options) + self.round(**options)

    def acknowledge(self, message, handle=None):
        entry = {"message_id": message.system_properties.message_id,
                 "receipt_handle": handle_of(message) if handle is None else handle}
        if message.system_properties.lite_topic:
            entry["lite_topic"] = message.system_properties.lite_topic
        return name_of(self.call("AckMessage", entries=[entry]).status)

    def change(self, message, seconds):
        response = self.call(
            "ChangeInvisibleDuration", receipt_handle=handle_of(message),
            message_id=message.system_properties.message_id,
            invisible_duration={"seconds": seconds})
        return name_of(response.status), response.receipt_handle


class Side:
    """`system` has endpoints(), namesrv, connect(broker), open(address) and shorten_retention().
    `drops_receives`: on rare occasions it never responds to a receive, which is then repeated."""

    def __init__(self, system, user=None, drops_receives=False):
        self.system, self.user, self.peers = system, user, []
        self.drops_receives = drops_receives

    def close(self):
        for peer in self.peers:
            peer.close()

    def on(self, brokers, code, body=b"", **fields):
        for broker in brokers:
            with self.system.connect(broker) as connection:
                call(connection, code, body, **fields)

    def nameserver(self, code, **fields):
        with self.system.open(self.system.namesrv) as connection:
            return call(connection, code, expect=None, **fields)

    def put_topic(self, name, kind="NORMAL", on=BROKERS, read=2, write=2, perm=READ | WRITE):
        attributes = {"attributes": f"+message.type={kind}"} if kind else {}
        self.on(on, Request.UPDATE_AND_CREATE_TOPIC, topic=name, defaultTopic="TBW102",
                readQueueNums=read,
                writeQueueNums=write, perm=perm, topicFilterType="SINGLE_TAG", order=False,
                **attributes)

        def routed():
            text = self.nameserver(Request.GET_ROUTEINFO_BY_TOPIC, topic=name).body.decode()
            queues = json.loads(text[text.index('"queueDatas":') + 13:].split("]")[0] + "]"
                                ) if text else []
            return set(on) <= {each["brokerName"] for each in queues if (
                each["perm"], each["readQueueNums"], each["writeQueueNums"]) == (perm, read, write)}

        wait_for(f"a route to {name}", routed, PATIENCE)
        if perm != 0:
            peer = self.peer(name)
            wait_for(f"a gRPC route to {name}", lambda: set(on) <= {
                queue.broker.name for queue in peer.call("QueryRoute").message_queues}, PATIENCE)

    def put_group(self, name, on=BROKERS, **config):
        self.on(on, Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, {"groupName": name, **config})

    def group(self, name):
        with self.system.connect(BROKERS[0]) as connection:
            return json.loads(call(connection, Request.GET_SUBSCRIPTIONGROUP_CONFIG,
                                   group=name).body)

    def peer(self, name, group=None):
        return Peer(self, name, group)

    def prepare(self, name, group=None, **topic):
        """A topic and a group of one name, and a consumer of both that can send too."""
        self.put_topic(name, **topic)
        self.put_group(name, **(group or {}))
        peer = self.peer(name)
        peer.subscribe()
        return peer

    def store(self, broker, topic, *texts, queue=0):
        """Sends over remoting, to one queue."""
        with self.system.connect(broker) as connection:
            for text in texts:
                connection.send(send_fields(topic, queue, {"UNIQ_KEY": text}), text.encode())

    def stored(self, broker, topic, queues=2):
        with self.system.connect(broker) as connection:
            return sum(int(call(connection, Request.GET_MAX_OFFSET, topic=topic,
                                queueId=queue).fields["offset"])
                       for queue in range(queues))

    def trim(self, broker, topic):
        """Until retention has deleted the topic's first message."""
        self.put_topic("filler", on=[broker])
        self.system.shorten_retention(broker)
        with self.system.connect(broker) as connection:
            for _ in range(35):
                connection.send(send_fields("filler", 0, {}), bytes(4_000_000))
            wait_for("retention", lambda: call(
                connection, Request.GET_MIN_OFFSET, topic=topic, queueId=0).fields["offset"] != "0",
                     180)
