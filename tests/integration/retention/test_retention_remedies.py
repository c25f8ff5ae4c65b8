"""Remedies and reloads say which retention is in force, and the printed command frees the disk."""

import re
import signal
import unittest
from pathlib import Path
from typing import Any

import pytest

from tests.integration.remoting import send_fields
from tests.testkit.cli.findings import of_doctor, wait_findings
from tests.testkit.cli.remedies import type_remedy, wait_gone
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.rounds import wait_rounds
from tests.testkit.codes import Request
from tests.testkit.sizes import GIB, MIB


class InForce(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(
            secured=True, disk_faults=True, conf="fileReservedTime=5d\n", settings={
                "cleanFileForciblyEnable": "false", "electionTimeoutMs": 1000,
                "diskReserveSize": 256 * MIB}))
        for disk in self.cluster.disks.values():
            disk.capacity = 10 * GIB
        self.cluster.wait_ready()

    def leave_free(self, size: int, *nodes: int) -> None:
        for node in nodes:
            files = Path(self.cluster.data(node)).rglob
            used = wait_for("its size", lambda files=files: sum(
                path.stat().st_size for path in files("*")))
            self.cluster.disks[node].foreign = 10 * GIB - used - size

    def expect(self, says: str, *codes: str) -> Any:
        return wait_findings(lambda: of_doctor(self.cluster.cli), *codes, says=says)

    def reload(self, text: str) -> list[str]:
        """Returns node 1's lines about overridden settings."""
        cluster = self.cluster
        cluster.wait_applied()
        wait_rounds(cluster, "timers", 4, [1])
        cluster.conf_file.write_text(text)
        start = len(cluster.log(1))
        cluster.processes["node-1"].send_signal(signal.SIGHUP)
        wait_for("the reload", lambda: "configuration reloaded" in cluster.log(1)[start:])
        return re.findall("overridden by a run-time value (.*)", cluster.log(1)[start:])

    def test_the_remedy_changes_the_value_that_it_names(self) -> None:
        cli = self.cluster.cli
        self.leave_free(GIB, 3)
        self.expect("node's configuration: fileReservedTime=5 days.", "disk-filling")
        for change, says in (
                ("fileReservedTime=7d", "wide, overriding the file: fileReservedTime=7 days."),
                ("fileReservedTime=8d -b broker-b", "fileReservedTime=8 days (broker-b)"),
                ("fileReservedTimeMs=9d -b broker-c", "fileReservedTimeMs=9 days (broker-c)")):
            cli("config", "set", *change.split())
            type_remedy(cli, self.expect(says, "disk-filling"), "config", TIME="2h")
            self.assertNotIn("days", self.expect("=2 hours.", "disk-filling")["remedy"])

    def test_a_reload_names_overridden_lines(self) -> None:
        cli = self.cluster.cli
        text = "fileReservedTime=1h\nbrokerPermission=6\nlogSizeMax=1GiB\n"
        cli("config", "set", "fileReservedTimeMs=7d", "logLevel=error")
        cli("config", "set", "brokerPermission=4", "-b", "broker-b")
        lines = sorted(self.reload(text))
        self.assertEqual([line.split(";")[0] for line in lines], [
            f"key=brokerPermission at={self.cluster.conf_file}:2 source=group",
            f"key=fileReservedTime at={self.cluster.conf_file}:1 source=cluster"])
        for line in lines:
            type_remedy(cli, {"remedy": line})
        wait_for("a reload without a warning", lambda: not self.reload(text))

    def check_that_space_returns(self, code: str, free: int) -> None:
        cluster = self.cluster
        cluster.cli("config", "set", "fileReservedTimeMs=7d")
        with cluster.open(cluster.address(1, "broker-a"), 60) as connection:
            for _ in range(130):
                wait_for("a stored message", lambda: connection.invoke(
                    Request.SEND_MESSAGE_V2, send_fields("T", 0, {}), bytes(4_000_000),
                    expect=None).code == 0)
        cluster.wait_applied()
        self.leave_free(free, *cluster.nodes)
        type_remedy(cluster.cli, self.expect("7 days", *[code] * 3), "config", TIME="1s")
        wait_gone(cluster.cli, code)

    @pytest.mark.long
    def test_filling_disks_are_relieved(self) -> None:
        self.check_that_space_returns("disk-filling", 2 * GIB - 32 * MIB)

    @pytest.mark.long
    def test_full_disks_are_relieved(self) -> None:
        self.check_that_space_returns("disk-full", 220 * MIB)
