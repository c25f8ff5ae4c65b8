"""Applications that run in the background as stock clients do, only with shorter periods."""

import itertools
import json
import threading
from concurrent.futures import ThreadPoolExecutor

from tests.integration.remoting import message_position, messages, send_fields
from tests.testkit.clients.operations import call
from tests.testkit.clusters.secured import Signed
from tests.testkit.codes import Request, Response

PERIOD = 0.3
BROADCASTING = {"messageModel": "BROADCASTING"}
KEYS = itertools.count()


class Stage(threading.Thread):
    """Takes the steps of all applications side by side, so that the syncs which one waits for do
    not make the others look absent. Use it as a context manager."""

    def __init__(self, cluster):
        super().__init__()
        self.cluster = cluster
        self.applications = []
        self.stopping = threading.Event()
        self.error = None
        self.find_leaders()

    def find_leaders(self):
        self.leaders = {group: self.cluster.address(self.cluster.wait_leader(group), group)
                        for group in self.cluster.group_names}

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        self.join()
        for application in list(self.applications):
            application.stop()
        if self.error:
            raise self.error

    def step(self, application):
        """Leaves out an application that the test is using."""
        if application.lock.acquire(blocking=False):
            try:
                if application in self.applications:
                    application.step()
            finally:
                application.lock.release()

    def run(self):
        try:
            with ThreadPoolExecutor(16) as threads:
                while not self.stopping.wait(PERIOD):
                    self.find_leaders()
                    list(threads.map(self.step, list(self.applications)))
        except Exception as error:  # noqa: BLE001
            self.error = error


class Application:
    """It has a connection to each leader, and runs `action` with itself at each step."""

    def __init__(self, stage, action=None, user="admin", secret=None):
        self.stage, self.action, self.user, self.secret = stage, action, user, secret
        self.connections = {}
        self.addresses = set()  # Of all that it has had.
        self.brokers = stage.cluster.group_names
        self.lock = threading.RLock()
        self.step()
        stage.applications.append(self)

    def at(self, broker):
        address = self.stage.leaders.get(broker, broker)
        if self.connections.get(broker, (None,))[0] != address:
            self.disconnect(broker)
            connection = Signed(address, self.user, self.secret)
            self.connections[broker] = (address, connection)
            self.addresses.add("{}:{}".format(*connection.socket.getsockname()))
        return self.connections[broker][1]

    def disconnect(self, broker):
        if broker in self.connections:
            self.connections.pop(broker)[1].close()

    def stop(self):
        with self.lock:
            self.stage.applications.remove(self)
            for broker in list(self.connections):
                self.disconnect(broker)

    def step(self):
        if self.action:
            self.action(self)

    def try_send(self, topic, broker="broker-a", body=b"x", **properties):
        return self.at(broker).invoke(Request.SEND_MESSAGE_V2, send_fields(topic, 0, properties),
                                      body, expect=None)

    def send(self, topic, count=1, broker="broker-a", queue=0, **properties):
        with self.lock:
            for _ in range(count):
                self.at(broker).send(send_fields(topic, queue, properties), b"x")


class Producer(Application):
    """Of transactions. It ignores checks."""

    def __init__(self, stage, group, client, action=None):
        self.group, self.client = group, client
        super().__init__(stage, action)

    def step(self):
        for broker in self.brokers:
            call(self.at(broker), Request.HEART_BEAT, {"clientID": self.client,
                                                       "producerDataSet": [
                                                           {"groupName": self.group}]})
        super().step()

    def transact(self, topic, *decisions, broker="broker-a", **properties):
        key = f"K{next(KEYS)}"
        fields = send_fields(topic, 0, {"UNIQ_KEY": key, "TRAN_MSG": "true", "PGROUP": self.group,
                                        **properties}, self.group)
        with self.lock:
            sent = self.at(broker).send({**fields, "f": "4"}, b"x").fields
            for decision in decisions:
                call(self.at(broker), Request.END_TRANSACTION, expect=None,
                     producerGroup=self.group, msgId=key,
                     commitOrRollback=8 if decision == "commit" else 12,
                     tranStateTableOffset=sent["queueOffset"],
                     fromTransactionCheck=decision == "checked rollback",
                     commitLogOffset=message_position(sent["msgId"]))


def respond(producer, denied, commits):
    """One that commits does so only after the other has denied, whoever is asked first. A recheck
    saves the wait for the check that would confirm the rollback."""
    connection = producer.at("broker-a")
    while connection.unasked:
        check = connection.unasked.pop().fields
        position = check["commitLogOffset"]
        if commits and position not in denied:
            continue
        call(connection, Request.END_TRANSACTION, expect=None, producerGroup=producer.group,
             commitLogOffset=position,
             commitOrRollback=8 if commits else 12, fromTransactionCheck=True,
             tranStateTableOffset=check["tranStateTableOffset"])
        if not commits:
            denied.add(position)
            call(connection, Request.RAFTMQ_TXN_SETTLE, expect=None, position=position,
                 action="recheck")


class Consumer(Application):
    """A push consumer of the given queues of broker-a, or of other `brokers`. At each step it
    consumes up to `speed` messages of each queue; with `in_turn`, only of the first that has any.
    """

    retry_level = 18

    def __init__(self, stage, group, topic, client="one", queues=(0,), tags="*", speed=32,
                 in_turn=False, orderly=False, fails=False, commits=True, brokers=("broker-a",),
                 kind="TAG", **announced):
        self.group, self.topic, self.client, self.tags, self.kind = group, topic, client, tags, kind
        self.speed, self.in_turn, self.orderly, self.fails = speed, in_turn, orderly, fails
        self.commits, self.announced = commits, announced
        self.offsets = {(broker, queue): 0 for broker in brokers for queue in queues}
        super().__init__(stage)

    def step(self):
        for broker in self.brokers:
            connection = self.at(broker)
            call(connection, Request.HEART_BEAT, {"clientID": self.client, "consumerDataSet": [{
                "groupName": self.group, "consumeType": "CONSUME_PASSIVELY",
                "messageModel": "CLUSTERING", **self.announced, "subscriptionDataSet": [{
                    "topic": self.topic, "subString": self.tags, "subVersion": 1,
                    "expressionType": self.kind}]}]})
        speed = self.speed
        for broker, queue in self.offsets:
            if self.consume(broker, queue, speed) and self.in_turn:
                speed = 0

    def consume(self, broker, queue, speed):
        connection, offset = self.at(broker), self.offsets[broker, queue]
        place = {"consumerGroup": self.group, "topic": self.topic, "queueId": queue}
        if self.orderly:
            call(connection, Request.LOCK_BATCH_MQ, {
                "consumerGroup": self.group, "clientId": self.client, "mqSet": [
                    {"topic": self.topic, "brokerName": broker, "queueId": queue}]}, expect=None)
        frame = call(connection, Request.PULL_MESSAGE, expect=None, **place, queueOffset=offset,
                     sysFlag=0, maxMsgNums=speed or 1, subVersion=1, expressionType=self.kind)
        if speed and frame.code in (Response.SUCCESS, Response.PULL_RETRY_IMMEDIATELY,
                                    Response.PULL_OFFSET_MOVED):
            self.offsets[broker, queue] = int(frame.fields["nextBeginOffset"])
        for message in messages(frame.body) if self.fails else ():
            call(connection, Request.CONSUMER_SEND_MSG_BACK, expect=None, offset=message.position,
                 group=self.group, delayLevel=self.retry_level, originTopic=self.topic)
        if self.commits:
            call(connection, Request.UPDATE_CONSUMER_OFFSET, expect=None, **place,
                 commitOffset=self.offsets[broker, queue])
        return frame.code == 0


def findings(cluster, **options):
    """Those about applications."""
    printed = cluster.cli("doctor", "-o", "json", expect=None, **options)
    rows, _ = json.JSONDecoder().raw_decode(printed[printed.index("["):])
    return [row for row in rows if row["check"] == "application"]
