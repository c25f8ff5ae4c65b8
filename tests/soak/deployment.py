"""The soak's two sites, on the files that `cluster init` writes."""

import contextlib
import http.client
import json
import re
import shutil
import signal
from pathlib import Path

from tests.testkit.clients.operations import call
from tests.testkit.cluster import FEATURE_LEVEL, wait_for
from tests.testkit.clusters import released
from tests.testkit.clusters.secured import Signed
from tests.testkit.clusters.written import WrittenCluster
from tests.testkit.codes import Request
from tests.testkit.lane import lane

GROUPS = "broker-a", "broker-b"
RELEASED_LEVEL = 3
SECONDS = 180


class Site(WrittenCluster):
    """It begins as one node. `settings` are added to its broker.conf."""

    nameservers = (1,)

    def __init__(self, settings: dict[str, object]) -> None:
        super().__init__(groups=len(GROUPS), founders=1)
        self.settings = settings

    @property
    def namesrv(self) -> str:
        return ";".join(f"{self.host(number)}:9876" for number in self.nameservers)

    @property
    def first_files(self) -> Path:
        return self.files / self.host(1)

    def write_files(self, cli_program: str) -> None:
        super().write_files(cli_program)
        path = self.first_files / "broker.conf"
        settings = {**self.settings, "namesrvAddr": self.namesrv}
        kept = [line for line in path.read_text().splitlines()
                if line.partition("=")[0] not in settings]
        path.write_text("\n".join([*kept, *(f"{k}={v}" for k, v in settings.items()), ""]))

    def start_nameserver(self, number: int) -> None:
        self._spawn(f"nameserver-{number}", [
            self.nameserver_program, "-c", self.first_files / "namesrv.conf",
            "--set", f"bindAddress={self.host(number)}",
            "--set", f"kvConfigPath={self.directory}/kv-{number}.json"])

    def end(self, name: str, how: signal.Signals) -> None:
        status = self._end(name, how)
        expected = 0 if how == signal.SIGTERM else -how
        assert status == expected, f"{name} ended with status {status} after {how.name}"

    def check_alive(self) -> None:
        for name, process in list(self.processes.items()):
            assert process.poll() is None, f"{name} ended by itself: status {process.returncode}"

    def wait_level(self, level: int) -> None:
        def reached() -> bool:
            self.check_alive()
            groups = self.json("cluster", "status") or []
            return len(groups) == self.group_count and all(
                group["healthy"] and group.get("featureLevel") == level for group in groups)

        wait_for(f"a healthy cluster at level {level}", reached, SECONDS)

    def wait_recovered(self) -> None:
        self.wait_level(FEATURE_LEVEL)
        self.wait_well()

    @property
    def running_nodes(self) -> list[int]:
        return [int(name[5:]) for name in self.processes if name.startswith("node-")]

    def history_read_bytes(self) -> float:
        """What the running nodes have loaded from the archive."""
        total = 0.0
        for node in self.running_nodes:
            with contextlib.closing(http.client.HTTPConnection(self.host(node), 10915, 30)) as web:
                web.request("GET", "/metrics")
                total += sum(map(float, re.findall(r"^raftmq_history_read_bytes_total\S* (\S+)",
                                                   web.getresponse().read().decode(), re.M)))
        return total

    def operate(self, *words: object, grace: int = 5) -> None:
        """The clients poll their routes every 2 s."""
        self.cli(*words, "--yes", "--grace", grace, "--within", SECONDS, timeout=SECONDS + 30)


class FirstSite(Site):
    """It begins with release 0.3."""

    nameservers = (1, 2, 3)

    def __init__(self, settings: dict[str, object]) -> None:
        old = [released.program(name, RELEASED_LEVEL)
               for name in ("raftmq-broker", "raftmq-nameserver", "raftmq")]
        super().__init__(settings)
        self.current = self.broker_program, self.nameserver_program, self.cli_program
        self.broker_program, self.nameserver_program, self.cli_program = old

    def begin(self) -> None:
        for number in self.nameservers[1:]:
            self.start_nameserver(number)
        self.wait_level(RELEASED_LEVEL)

    def upgrade(self) -> None:
        self.broker_program, self.nameserver_program, self.cli_program = self.current
        for number in self.nameservers:
            self.end(f"nameserver-{number}", signal.SIGTERM)
            self.start_nameserver(number)
        self.end("node-1", signal.SIGTERM)
        self.start(1)
        self.wait_recovered()

    def grow(self) -> None:
        """Node 4 stays empty, as the target of moves."""
        for node in (2, 3):
            self.join(node)
        self.wait_joined(3)
        self.operate("cluster", "rebalance", "--replicas", 3)
        self.join(4)
        self.wait_joined(4)
        self.wait_recovered()

    def wait_joined(self, count: int) -> None:
        wait_for(f"{count} nodes", lambda: [
            row["state"] for row in self.json("node", "list", "--record") or []
        ] == ["active"] * count, SECONDS)

    def wait_routes(self, number: int) -> None:
        """A late reader would miss the queues of a broker group that has yet to register."""
        def registered() -> bool:
            with self.open(f"{self.host(number)}:9876") as nameserver:
                frame = call(nameserver, Request.GET_ROUTEINFO_BY_TOPIC, expect=None, topic="Plain")
            return frame.code == 0 and len(json.loads(frame.body)["queueDatas"]) == self.group_count

        wait_for(f"the routes of nameserver {number}", registered, SECONDS)

    def set_pop_mode(self, group: str, topic: str) -> None:
        credentials = (self.first_files / "admin.credentials").read_text()
        (secret,) = re.findall(r'secretKey: "(.*)"', credentials)
        for broker in GROUPS:
            with Signed(self.routed(broker), "admin", secret) as connection:
                call(connection, Request.SET_MESSAGE_REQUEST_MODE,
                     {"topic": topic, "consumerGroup": group, "mode": "POP"})


class Standby(Site):
    """With the first site's cluster key, it takes over that site's routes at a cut-over."""

    def __init__(self, source: FirstSite) -> None:
        super().__init__(source.settings)
        self.source = source
        self.network = f"127.0.{30 + lane()}"

    def write_files(self, cli_program: str) -> None:
        super().write_files(cli_program)
        shutil.copy(self.source.first_files / "cluster.key", self.first_files)

    def follow(self) -> None:
        self.wait_recovered()
        self.cli("migrate", "start", "--standby", "--source", self.source.namesrv,
                 "--source-credentials", self.source.first_files / "admin.credentials")
        wait_for("the standby's verified copy", lambda: [
            bool(row.get("verifiedIndex")) for row in self.json("migrate", "status") or []
        ] == [True] * len(GROUPS), SECONDS)

    def cut_over(self) -> None:
        self.cli("migrate", "cutover", "--yes", "--pause", 3, timeout=SECONDS)
        # Whatever clients get from now on is the standby's.
        for node in self.source.running_nodes:
            self.source.end(f"node-{node}", signal.SIGTERM)
