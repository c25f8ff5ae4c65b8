"""`raftmq dev --container` in the real image under Podman, with stock clients outside it."""

import http.client
import re
import shutil
import subprocess
import unittest
from pathlib import Path
from types import SimpleNamespace

import pytest

from tests.interop.agent import Agent, java, java_built
from tests.testkit.cluster import wait_for
from tests.testkit.containers.container_tools import ROOT, run
from tests.testkit.containers.podman_host import PodmanHost
from tests.testkit.hosts.network import Network, entered
from tests.testkit.stock.grpc_sdks import QUICK_JVM, Sdk, require
from tests.testkit.stock.probes import probe, repeat_if_cold

PORTS = NAMESERVER, BROKER, GRPC, CONSOLE = 9876, 10911, 8081, 8080
COMMAND = "raftmq", "raftmq", "dev", "--container"
QUICK_CHECKS = "-eRAFTMQ_TRANSACTION_TIME_OUT=1000", "-eRAFTMQ_TRANSACTION_CHECK_INTERVAL=1000"
JAVA = "5.3.3"


@pytest.mark.long
@unittest.skipUnless(java_built(JAVA), f"rocketmq-client {JAVA} is not available")
class OneContainer(unittest.TestCase):
    def setUp(self) -> None:
        require("java")
        network = self.enterContext(Network())
        laptop = PodmanHost(network)
        self.directory, self.host, self.podman = network.directory, laptop.host, laptop.podman
        self.enterContext(self.host.entered())

    def start(self, *arguments: str) -> None:
        self.podman("run", "--detach", "--pull=never", "--name=mq", *QUICK_CHECKS, *arguments)
        self.wait_printed("\nReady.")
        self.ports = {port: int(self.podman("port", "mq", str(port)).rpartition(":")[2])
                      for port in PORTS}
        self.cluster = SimpleNamespace(directory=self.directory,
                                       namesrv=f"127.0.0.1:{self.ports[NAMESERVER]}",
                                       grpc=f"127.0.0.1:{self.ports[GRPC]}")

    def start_on_random_ports(self, *options: str) -> None:
        """The common Testcontainers recipe for Apache's image."""
        self.start(*(f"-p{port}" for port in PORTS), *COMMAND, *options)
        with java(JAVA, self.cluster) as client:
            self.warm_up(client)
            for key, value in (("brokerIP1", "localhost"), ("listenPort", self.ports[BROKER]),
                               ("brokerPermission", 6)):
                self.assertIn("update broker config success", client.mqadmin(
                    "updateBrokerConfig", "-n", self.cluster.namesrv,
                    "-b", f"127.0.0.1:{self.ports[BROKER]}", "-k", key, "-v", value))

    def warm_up(self, client: Agent) -> None:
        """A JVM loads its network classes within the timeout of its first request."""
        client.mqadmin("topicList", "-n", self.cluster.namesrv)

    def wait_printed(self, text: str) -> None:
        wait_for(repr(text), lambda: text in self.podman("logs", "mq"), 60)

    def create_topic(self, topic: str) -> str:
        self.podman("exec", "mq", "raftmq", "topic", "create", topic)
        return topic

    def check_java(self, topic: str) -> None:
        with java(JAVA, self.cluster) as client:
            self.warm_up(client)
            client("consumer", topic, topic, "*")
            client("txproducer", f"{topic}-senders")
            client("decide", "checked", "commit")
            repeat_if_cold(client, "half", topic, "tag", "committed", "commit")
            client("half", topic, "tag", "checked", "unknown")
            wait_for("Java's messages",
                     lambda: client.seen("committed") and client.seen("checked"), 90)

    def check_go(self, topic: str) -> None:
        with probe(self.cluster, topic, "go") as client:
            client("transaction", "committed")
            client("transaction", "checked")
            wait_for("Go's messages",
                     lambda: set(client("received").split()) == {"committed", "checked"}, 90)

    def check_grpc(self, topic: str) -> None:
        with Sdk("java", self.directory) as sdk:
            sdk.run("connect", self.cluster.grpc, 20)
            sdk.run("simple", topic, topic)
            sdk.run("producer", topic)
            sdk.run("send", topic, "commit")
            sdk.run("send", topic, "orphan-commit")
            sdk.wait_received(topic, ["commit", "orphan-commit"])

    def check_clients(self) -> None:
        """Each commits one transaction itself, and one by check-back."""
        self.check_java(self.create_topic("Java"))
        self.check_go(self.create_topic("Go"))
        self.check_grpc(self.create_topic("Grpc"))
        console = http.client.HTTPConnection("127.0.0.1", self.ports[CONSOLE], timeout=30)
        self.addCleanup(console.close)
        console.request("GET", "/api/v1/topic/list")
        self.assertIn(b"Grpc", console.getresponse().read())

    def test_the_line_of_the_readme_serves_the_host_and_other_containers(self) -> None:
        self.start(*(f"-p{port}:{port}" for port in PORTS), *COMMAND)
        self.assertIn("production", self.podman("logs", "mq"))
        self.check_clients()
        address = self.podman("inspect", "--format={{.NetworkSettings.IPAddress}}", "mq")
        self.podman("run", "--detach", "--pull=never", "--name=shop", "raftmq", "sleep", "inf")
        topics = self.create_topic("JavaBeside"), self.create_topic("GrpcBeside")
        with entered(int(self.podman("inspect", "--format={{.State.Pid}}", "shop"))):
            self.cluster.namesrv, self.cluster.grpc = f"{address}:{NAMESERVER}", f"{address}:{GRPC}"
            self.check_java(topics[0])
            self.check_grpc(topics[1])

    def test_random_ports(self) -> None:
        self.start_on_random_ports()
        self.check_clients()
        self.podman("stop", "mq")
        self.assertEqual(self.podman("wait", "mq"), "0")

    def test_three_nodes_on_random_ports_lose_their_leader(self) -> None:
        self.start_on_random_ports("--nodes", "3")
        self.check_java(self.create_topic("Before"))
        self.podman("kill", "--signal=USR1", "mq")
        self.wait_printed("fault: killing node-")
        self.wait_printed("restarted")
        self.check_clients()
        self.assertIn("body of checked", self.host.run(
            "raftmq", "message", "tail", "Before", "-n", self.cluster.namesrv))


@pytest.mark.long
class Health(unittest.TestCase):
    def test_with_a_mounted_file_and_topics_and_beside_other_commands(self) -> None:
        network = self.enterContext(Network())
        laptop = PodmanHost(network)
        file = Path(network.directory, "broker.conf")
        file.write_text("brokerName=shop\n")
        start = "run", "--detach", "--pull=never", "--read-only", "--cap-drop=all"
        laptop.podman(*start, "--name=mq", f"-v{file}:/etc/raftmq/broker.conf",
                      "-eRAFTMQ_DEV_TOPICS=Orders:fifo", *COMMAND)
        wait_for("health", lambda: laptop.host.attempt(
            "podman", "healthcheck", "run", "mq").returncode == 0, 60)
        self.assertIn("shop", laptop.podman("exec", "mq", "raftmq", "topic", "describe", "Orders"))
        for command in [], ["raftmq-nameserver"]:
            laptop.podman("healthcheck", "run", laptop.podman(*start, "raftmq", *command))


@pytest.mark.long
@unittest.skipUnless(shutil.which("mvn"), "Maven is not available")
class TestcontainersExample(unittest.TestCase):
    def setUp(self) -> None:
        network = self.enterContext(Network())
        self.folder = Path(network.directory, "example")
        shutil.copytree(ROOT / "deploy/examples/testcontainers", self.folder,
                        ignore=shutil.ignore_patterns("target"))
        self.maven = ["mvn", "-B", "-f", self.folder, "test"]
        run(*self.maven, "-Dgroups=none")  # Fetches everything, as the host below is offline.
        laptop = PodmanHost(network)
        self.host = laptop.host
        # Ryuk and the start-up checks would pull images.
        self.host.environment |= {
            "DOCKER_HOST": laptop.serve(), "MAVEN_OPTS": " ".join(QUICK_JVM),
            "TESTCONTAINERS_RYUK_DISABLED": "true", "TESTCONTAINERS_CHECKS_DISABLE": "true"}

    def assert_maven_prints(self, pattern: str, *options: str) -> None:
        done = subprocess.run(
            [*self.host.prefix, *self.maven, "--offline", *options,
             f"-DargLine={' '.join(QUICK_JVM)} -Duser.home={self.folder}"],
            env=self.host.environment, capture_output=True, text=True, timeout=600, check=False)
        self.assertTrue(re.search(pattern, done.stdout), done.stdout + done.stderr)

    def test_it_passes(self) -> None:
        self.assert_maven_prints("Tests run: 3, Failures: 0, Errors: 0, Skipped: 0")

    def test_only_the_dropped_commit_shows_a_wrong_checker(self) -> None:
        listener = self.folder / "src/main/java/shop/Checkout.java"
        rollback = "LocalTransactionState.ROLLBACK_MESSAGE"
        listener.write_text(listener.read_text().replace(f"decide(message, {rollback})", rollback))
        self.assert_maven_prints(
            r"(?s)shipsAfterADroppedCommit.*expected: <\[book\]> but was: <\[\]>"
            ".*Tests run: 2, Failures: 0, Errors: 1", "-Dtest=CheckoutTest#*Paid*+*Dropped*")
