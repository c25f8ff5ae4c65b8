"""A cluster that runs on the files of `cluster init` and `node init`, and an audited load."""

import collections
import json
import os
import re
import threading
import time
from pathlib import Path

from tests.integration.cluster import BINARIES, METADATA_GROUP, Cluster, wait_for
from tests.integration.remoting import AGAIN, RemotingError, messages, pull, send_fields
from tests.testkit.clients.operations import call, end, send_half
from tests.testkit.clusters.secured import Signed, secret_of
from tests.testkit.codes import Request, Response
from tests.testkit.lane import lane

READ, WRITE = 4, 2


class WrittenCluster(Cluster):
    """Each node has a loopback address of its own, and the default ports."""

    def __init__(self, groups=3, founders=3, overrides=None):
        super().__init__(nodes=0, nameservers=0)
        self.founders = range(1, founders + 1)
        self.nameserver_program = os.path.join(BINARIES, "raftmq-nameserver")
        self.files = Path(self.directory, "files")
        self.network = f"127.0.{20 + lane()}"
        self.group_count = groups
        self.overrides = overrides or {}  # Settings above those of the files.

    def host(self, node):
        return f"{self.network}.{node}"

    @property
    def namesrv(self):
        return ";".join(f"{self.host(node)}:9876" for node in (1, 2, 3))

    def write_files(self, cli_program):
        self._spawn("init", [cli_program, "cluster", "init", "-D", self.files,
                             "-g", str(self.group_count), *map(self.host, self.founders)])
        assert self.processes.pop("init").wait() == 0

    def start_nameserver(self, number):
        self._spawn(f"nameserver-{number}", [
            self.nameserver_program, "-c", self.files / self.host(number) / "namesrv.conf",
            "--set", f"kvConfigPath={self.directory}/kv-{number}.json"])

    def __enter__(self):
        self.write_files(self.cli_program)
        for node in self.founders:
            directory = self.files / self.host(node)
            with open(directory / "broker.conf", "a") as file:
                file.write("diskReserveSize=0\ncleanFileForciblyEnable=false\n"
                           "leaderBalanceDelayMs=1000\n")
            if (directory / "namesrv.conf").exists():
                self.start_nameserver(node)
            self.start(node)
        return self

    def node_arguments(self, node):
        return [self.broker_program, "-c", self.files / self.host(node) / "broker.conf",
                "--set", f"storePathRootDir={self.directory}/node-{node}",
                *(f"--set={key}={value}" for key, value in self.overrides.items())]

    def cli(self, *arguments, **options):
        credentials = self.files / self.host(1) / "admin.credentials"
        return super().cli(*map(str, arguments), "--credentials", str(credentials), **options)

    def json(self, *arguments, expect=None):
        """The document on standard output; None if there is none."""
        output = self.cli(*arguments, "-o", "json", expect=expect)
        return json.JSONDecoder().raw_decode(output)[0] if output[0] in "[{" else None

    def groups(self):
        return {row["group"]: row for row in self.json("broker-group", "list") or []}

    def metadata_leader(self):
        return wait_for("the metadata leader",
                        lambda: self.groups().get(METADATA_GROUP, {}).get("leaderId"))

    def wait_well(self):
        def well():
            groups = self.json("cluster", "status")
            return groups and len(groups) == self.group_count and all(
                group["healthy"] and group.get("record", {}).get("sync") == "current"
                and group["record"]["metadataHealth"] == "ok" for group in groups)

        wait_for("a healthy cluster with a current record", well, 60)

    def join(self, node):
        plan = self.json("node", "init", self.host(node), "--from", self.files / self.host(1),
                         "-D", self.files, "--rack", f"r{node}", expect=0)
        assert plan["nodeId"] == node, plan
        self.start(node)

    def add_user(self, user, *grant):
        path = Path(self.directory, f"{user}.credentials")
        path.write_text(f"accessKey={user}\nsecretKey={secret_of(user)}\n")
        self.cli("user", "create", user, "--file", path)
        self.cli("acl", "grant", user, *grant)

    def ask_nameserver(self, code, **fields):
        with self.open(f"{self.host(1)}:9876") as connection:
            frame = connection.invoke(code, fields, expect=None)
        return json.loads(frame.body) if frame.code == 0 else None

    def connect_as_admin(self, address):
        text = (self.files / self.host(1) / "admin.credentials").read_text()
        keys = dict(re.findall(r'(\w+): "(.*)"', text))
        return Signed(address, keys["accessKey"], keys["secretKey"])

    def leader_connection(self, group):
        return self.connect_as_admin(wait_for(f"a route to {group}", lambda: self.routed(group)))

    def routed(self, group):
        """The address of the group's leader, if the nameserver has one."""
        brokers = self.ask_nameserver(Request.GET_BROKER_CLUSTER_INFO)["brokerAddrTable"]
        return brokers.get(group, {}).get("brokerAddrs", {}).get("0")


class Load(threading.Thread):
    """Sends, commits, rolls back and consumes in queue 0 of each broker group in a topic's route.

    It repeats what a stock client repeats. A lost connection is a failure unless `killing` is set.
    """

    def __init__(self, cluster, user, topic, group):
        super().__init__(daemon=True)
        self.cluster, self.user, self.topic, self.group = cluster, user, topic, group
        self.sending = self.consuming = True
        self.killing = False
        self.failures = []
        self.acknowledged = {}  # The broker group of each body that must arrive.
        self.rolled_back = set()
        self.received = collections.Counter()
        self.offsets = collections.Counter()
        self.connections = {}
        self.stale = False

    def forget_kill(self):
        """Call this when the cluster has recovered. Idle connections may still be dead."""
        self.stale = True
        wait_for("new connections", lambda: not self.stale, 70)
        self.killing = False

    def on(self, broker, action, *arguments):
        deadline = time.monotonic() + 60
        while time.monotonic() < deadline:
            address = self.cluster.routed(broker)
            try:
                if address is not None:
                    if address not in self.connections:
                        self.connections[address] = Signed(address, self.user)
                    return action(self.connections[address], *arguments)
            except RemotingError as error:
                if error.code not in AGAIN:
                    raise
            except OSError:
                if not self.killing:
                    raise
                if address in self.connections:
                    self.connections.pop(address).close()
            time.sleep(0.05)
        raise TimeoutError(broker)

    def produce(self, broker, number):
        plain, key = f"plain-{broker}-{number}", f"txn-{broker}-{number}"
        self.on(broker, Signed.send, send_fields(self.topic, 0, {}), plain.encode())
        self.acknowledged[plain] = broker
        half = self.on(broker, send_half, self.topic, key, key.encode())
        self.on(broker, end, half, number % 4 != 0)
        if number % 4 != 0:
            self.acknowledged[key] = broker
        else:
            self.rolled_back.add(key)

    def consume(self, connection, broker):
        frame = pull(connection, self.topic, 0, self.offsets[broker], group=self.group)
        if frame.code not in (Response.SUCCESS, Response.PULL_NOT_FOUND,
                              Response.PULL_RETRY_IMMEDIATELY):
            raise RemotingError(frame.code, frame.remark)
        self.received.update(message.body.decode() for message in messages(frame.body))
        self.offsets[broker] = int(frame.fields["nextBeginOffset"])
        call(connection, Request.UPDATE_CONSUMER_OFFSET, consumerGroup=self.group, topic=self.topic,
             queueId=0, commitOffset=self.offsets[broker])

    def turn(self, number):
        for queues in self.cluster.ask_nameserver(Request.GET_ROUTEINFO_BY_TOPIC,
                                                  topic=self.topic)["queueDatas"]:
            broker = queues["brokerName"]
            if self.sending and queues["perm"] & WRITE and queues["writeQueueNums"] > 0:
                self.produce(broker, number)
            pending = any(place == broker and body not in self.received
                          for body, place in self.acknowledged.items())
            if pending and queues["perm"] & READ:
                self.on(broker, self.consume, broker)

    def run(self):
        number = 0
        while self.consuming:
            number += 1
            if self.stale:
                self.disconnect()
            try:
                self.turn(number)
            except (OSError, RemotingError, TypeError) as error:
                self.failures.append(repr(error))
            time.sleep(0.05)
        self.disconnect()

    def disconnect(self):
        while self.connections:
            self.connections.popitem()[1].close()
        self.stale = False

    def stop(self):
        self.consuming = False
        self.join()
