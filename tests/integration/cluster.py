"""Clusters of real processes on loopback: started, killed, restarted and asked by tests.

Ports come from the kernel's free ones, data lives in a temporary directory, and only processes
that were started here are ever ended, by pid.
"""

import contextlib
import functools
import json
import os
import shutil
import signal
import subprocess
import tempfile
import time

from tests.integration.ports import port_run
from tests.integration.remoting import Connection
from tests.testkit import servers

BINARIES = os.environ.get("RAFTMQ_BIN", os.path.join(
    os.path.dirname(os.path.abspath(__file__)), "..", "..", "build", "quick", "bin"))
STATUS = 7100
TRANSFER = 7101
TOPOLOGY = 7170
METADATA_GROUP = "raftmq.metadata"
FEATURE_LEVEL = 9  # The highest that this build supports.


class NotInTime(AssertionError):
    """A condition did not come true before its deadline."""


def wait_for(what, condition, seconds=30.0):
    """Poll until `condition()` is true (and return that) or fail with what was waited for."""
    began = time.monotonic()
    deadline = began + seconds
    last_error = None
    while time.monotonic() < deadline:
        try:
            value = condition()
            if value:
                return value
        except (OSError, ConnectionError) as error:
            last_error = error
        # Most conditions connect to several servers: what takes long is asked about less often.
        time.sleep(min(0.01 + (time.monotonic() - began) / 20, 0.05))
    raise NotInTime(f"not within {seconds} s: {what} ({last_error})")


@functools.cache
def settings_help(program):
    return subprocess.run([program, "--settings"], capture_output=True, text=True,
                          check=True).stdout


def has_record(program):
    """Whether a broker program knows the cluster record. Earlier releases reject its settings."""
    return "metadataPortOffset" in settings_help(program)


class Cluster:
    """Nameservers and nodes. Use as a context manager. Groups by number, or a list of names.
    `spare_groups` leaves ports for groups that are added later."""

    starting = ()  # Nodes that wait_ready() has yet to wait for.
    probation = False  # Most tests kill leaders at will, and then expect them to lead again.

    def __init__(self, nodes=3, groups=3, nameservers=1, settings=None, spare_groups=0):
        self.directory = tempfile.mkdtemp(prefix="raftmq-test-")
        self.settings = settings or {}
        self.node_settings = {}  # By node, above the others.
        self.nameserver_settings = {}
        self.broker_program = os.path.join(BINARIES, "raftmq-broker")
        self.nameserver_program = os.path.join(BINARIES, "raftmq-nameserver")
        self.cli_program = os.path.join(BINARIES, "raftmq")
        self.tls = None  # An ssl.SSLContext to connect with.
        if isinstance(groups, int):
            groups = [f"broker-{chr(ord('a') + i)}" for i in range(groups)]
        self.group_names = groups
        self.group_count = len(groups)
        self.processes = {}
        self.servers = []  # Every process ever started, for the check at the end.
        self.logs = []
        self.failures_before = len(servers.failed_tests)
        # A node's groups listen one above the other, so each node needs a run of free ports.
        self.nameserver_ports = [port_run(1) for _ in range(nameservers)]
        # It holds the client ports, the Raft ports, and then the two of the metadata group.
        self.raft_offset = self.group_count + spare_groups
        self.metadata_offset = 2 * self.raft_offset
        self.run_length = self.metadata_offset + self.raft_offset + 1
        self.node_ports = {n: port_run(self.run_length) for n in range(1, nodes + 1)}

    @property
    def namesrv(self):
        return ";".join(f"127.0.0.1:{port}" for port in self.nameserver_ports)

    @property
    def nodes(self):
        return sorted(self.node_ports)

    def address(self, node, group):
        """Client address of a group's replica on a node."""
        index = self.metadata_offset if group == METADATA_GROUP else self.group_names.index(group)
        return f"127.0.0.1:{self.node_ports[node] + index}"

    def __enter__(self):
        for number in range(len(self.nameserver_ports)):
            self.start_nameserver(number)
        for node in self.nodes:
            self.start(node)
        self.starting = [node for node in self.nodes
                         if "groups" not in self.node_settings.get(node, {})]
        return self

    def __exit__(self, failed, *_):
        faults = []
        for name in list(self.processes):
            try:
                self._end(name, signal.SIGTERM)
            except NotInTime as hung:
                faults.append(str(hung))
        faults += servers.faults(self.servers)
        if failed or faults or len(servers.failed_tests) > self.failures_before:
            print(f"\nlogs are kept in {self.directory}")
            for log in sorted(os.listdir(self.directory)):
                if log.endswith(".log"):
                    with open(os.path.join(self.directory, log), errors="replace") as text:
                        print(f"--- {log}\n  " + "  ".join(text.readlines()[-20:]))
        else:
            shutil.rmtree(self.directory, ignore_errors=True)
        if faults:
            raise servers.Crash("\n".join(faults))

    def _spawn(self, name, arguments, environment=None):
        if (not self.probation and self.broker_program in arguments and
                "leaderProbationMaxMs" in settings_help(self.broker_program)):
            arguments = [*arguments, "--set", "leaderProbationMaxMs=0"]
        self.processes[name] = servers.Server(
            name, arguments, os.path.join(self.directory, f"{name}.log"), env=environment)
        self.servers.append(self.processes[name])

    def _end(self, name, how):
        process = self.processes.pop(name, None)
        if process is None:
            return None
        process.send_signal(how)
        try:
            return process.wait(timeout=20)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
            raise NotInTime(f"{name} did not stop within 20 s") from None

    def start_nameserver(self, number):
        port = self.nameserver_ports[number]
        kv_file = os.path.join(self.directory, f"kv-{number}.json")
        self._spawn(
            f"nameserver-{number}",
            [self.nameserver_program, "-p", str(port), "--set",
             "bindAddress=127.0.0.1", "--set", f"kvConfigPath={kv_file}",
             *(f"--set={key}={value}" for key, value in self.nameserver_settings.items())],
        )

    def restart_nameserver(self, number):
        self._end(f"nameserver-{number}", signal.SIGTERM)
        self.start_nameserver(number)

    def node_arguments(self, node):
        members = ";".join(
            f"{n}@127.0.0.1:{port}:{port + self.raft_offset}"
            for n, port in self.node_ports.items()
            if self.node_settings.get(n, {}).get("groups") != ""
        )
        settings = {
            "nodeId": node,
            "nodes": members,
            "groups": ";".join(self.group_names),
            "portStep": 1,
            "brokerClusterName": "TestCluster",
            "namesrvAddr": self.namesrv,
            "storePathRootDir": os.path.join(self.directory, f"node-{node}"),
            "diskReserveSize": 0,
            "cleanFileForciblyEnable": "false",  # Whatever else fills the disk of this machine.
            **({"metadataPortOffset": self.metadata_offset}
               if has_record(self.broker_program) else {}),
            **self.settings,
            **self.node_settings.get(node, {}),
        }
        arguments = [self.broker_program]
        for key, value in settings.items():
            arguments += ["--set", f"{key}={value}"]
        return arguments

    def start(self, node):
        self._spawn(f"node-{node}", self.node_arguments(node))

    def add_node(self):
        """Start one more node; the others are not told of it. Returns its number."""
        node = max(self.nodes) + 1
        self.node_ports[node] = port_run(self.run_length)
        self.start(node)
        return node

    def join_node(self, **settings):
        """Start a node that knows only itself and has no groups. Returns its number."""
        node = max(self.nodes) + 1
        port = self.node_ports[node] = port_run(self.run_length)
        self.node_settings[node] = {
            "nodes": f"{node}@127.0.0.1:{port}:{port + self.raft_offset}", "groups": "", **settings}
        self.start(node)
        return node

    def cli(self, *arguments, expect=0, timeout=120, notes=False):
        """Run the admin CLI; returns what it printed. Notes after a successful JSON are left out
        unless they are asked for."""
        done = subprocess.run(
            [self.cli_program, *arguments, "-n", self.namesrv],
            stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=timeout, check=False,
        )
        servers.check_command(done)
        if expect is not None and done.returncode != expect:
            raise AssertionError(f"raftmq {' '.join(arguments)}: {done.returncode}\n"
                                 f"{done.stdout}{done.stderr}")
        is_json = done.returncode == 0 and done.stdout.startswith(("[", "{"))
        return done.stdout if is_json and not notes else done.stdout + done.stderr

    def cli_when_well(self, *arguments):
        """The same, again while it is refused because some replica is not well and caught up: on a
        busy machine one may just be behind."""
        def done():
            try:
                return self.cli(*arguments) or "done"
            except AssertionError as refused:
                if "healthy and caught up" not in str(refused):
                    raise
                return None

        return wait_for(f"raftmq {' '.join(arguments)}", done)

    def kill(self, node):
        """kill -9."""
        self._end(f"node-{node}", signal.SIGKILL)

    def stop(self, node):
        """An orderly stop; returns the exit status."""
        return self._end(f"node-{node}", signal.SIGTERM)

    def expect_failure(self, node):
        """The node's current process may exit with an error status."""
        self.processes[f"node-{node}"].expect_failure()

    def running(self, node):
        process = self.processes.get(f"node-{node}")
        return process is not None and process.poll() is None

    def log(self, node):
        with open(os.path.join(self.directory, f"node-{node}.log"), errors="replace") as text:
            return text.read()

    def status(self, node, group, hash_too=False):
        """What a replica says of itself; None if it does not answer."""
        try:
            with self.open(self.address(node, group), timeout=2.0) as connection:
                fields = {"hash": "true"} if hash_too else {}
                return json.loads(connection.invoke(STATUS, fields).body)
        except OSError:
            return None

    def leader(self, group):
        """The node that leads a group and serves, or None."""
        for node in self.nodes:
            if self.running(node):
                status = self.status(node, group)
                if status is not None and status["role"] == "leader":
                    return node
        return None

    def wait_leader(self, group, other_than=None, seconds=30.0):
        def led():
            node = self.leader(group)
            return node if node is not None and node != other_than else None

        return wait_for(f"a leader of {group}", led, seconds)

    def listens(self, node, group):
        with self.open(self.address(node, group)) as connection:
            connection.invoke(STATUS, expect=None)  # A replica that is not open listens too.
            return True

    def wait_first_start(self):
        """A majority can be ready before the last node listens. Some tests start a node that
        never does, so this is no assertion."""
        nodes, self.starting = self.starting, ()
        with contextlib.suppress(NotInTime):
            wait_for("all nodes to listen", lambda: all(
                self.listens(node, group) for node in nodes if self.running(node)
                for group in self.group_names), 10.0)

    def wait_ready(self, seconds=30.0):
        """All groups are led, and by their preferred nodes if those run, and routed."""
        balanced = self.settings.get("leaderBalanceDelayMs") != 0
        self.wait_first_start()

        def ready():
            for index, group in enumerate(self.group_names):
                leader = self.leader(group)
                preferred = self.nodes[index % len(self.nodes)]
                if leader is None:
                    return False
                if balanced and self.running(preferred) and leader != preferred:
                    return False
                if self.routed_leader(group) != self.address(leader, group):
                    return False
            return True

        wait_for("all groups led and routed", ready, seconds)

    def wait_spread(self, seconds=30.0):
        """Until each group is led by another node, as it is a moment after all nodes are there."""
        def spread():
            leaders = [self.leader(group) for group in self.group_names]
            return None not in leaders and len(set(leaders)) == len(leaders)

        wait_for("leaders on all nodes", spread, seconds)

    def routed_leader(self, group, number=0):
        """Whom a nameserver names as master of a group."""
        with self.open(f"127.0.0.1:{self.nameserver_ports[number]}") as connection:
            info = json.loads(connection.invoke(106).body)
        broker = info["brokerAddrTable"].get(group)
        return broker and broker["brokerAddrs"].get("0")

    def open(self, address, timeout=5.0):
        return Connection(address, timeout, self.tls)

    def connect(self, group, node=None):
        """A connection to a group's replica; by default to its leader."""
        if node is None:
            node = self.wait_leader(group)
        return self.open(self.address(node, group))

    def create_topic(self, topic, queues=4):
        """Create a topic on all groups and wait until the nameserver routes it."""
        fields = {
            "topic": topic, "defaultTopic": "TBW102", "readQueueNums": str(queues),
            "writeQueueNums": str(queues), "perm": "6", "topicFilterType": "SINGLE_TAG",
            "order": "false",
        }
        for group in self.group_names:
            with self.connect(group) as connection:
                connection.invoke(17, fields)

        def routed():
            with self.open(f"127.0.0.1:{self.nameserver_ports[0]}") as connection:
                frame = connection.invoke(105, {"topic": topic}, expect=None)
            return frame.code == 0 and (
                len(json.loads(frame.body)["queueDatas"]) == len(self.group_names))

        wait_for(f"a route to {topic}", routed)

    def transfer(self, group, target=0):
        node = self.wait_leader(group)
        with self.connect(group, node) as connection:
            return connection.invoke(TRANSFER, {"target": str(target)})
