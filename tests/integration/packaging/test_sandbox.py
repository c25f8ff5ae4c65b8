"""Directories outside the sandbox of the systemd units. Needs root.

The host's /srv is read-only, as under ProtectSystem=strict, except where ReadWritePaths= says."""

import re
import shlex
import unittest
from pathlib import Path

import pytest

from tests.testkit.cluster import wait_for
from tests.testkit.hosts.network import Network, require
from tests.testkit.paths import ROOT

DATA, ARCHIVE = "/srv/raftmq", "/srv/archive"


class Sandbox(unittest.TestCase):
    def setUp(self) -> None:
        self.network = self.enterContext(Network())
        self.host = self.network.add("mq1")
        self.files = Path(self.network.directory)
        (self.files / "srv").mkdir()
        self.host.run("mount", "-n", "--bind", self.files / "srv", "/srv")
        self.host.run("mount", "-n", "-t", "tmpfs", "none", "/etc/systemd/system")

    def init(self, data: str) -> None:
        """Runs the printed commands that concern the drop-in, but as root."""
        printed = self.host.run("raftmq", "cluster", "init", "mq1", "-D", self.files, "--insecure",
                                "--data", data)
        self.network.namesrv = "mq1:9876"
        for command in re.findall("sudo (install -[dD] .*)", printed):
            self.host.run("env", "-C", self.files / "mq1",
                          *shlex.split(command.replace("-o raftmq -g raftmq", "")))

    def allow(self, text: str) -> None:
        (path,) = set(re.findall(r"ReadWritePaths=(/srv/\S+)", text))
        self.host.run("mount", "-n", "--bind", path, path)
        self.host.run("mount", "-n", "-o", "remount,bind,rw", path)

    def test_errors_name_the_drop_in_and_init_writes_it(self) -> None:
        host, network = self.host, self.network
        self.init(DATA)
        host.run("mkdir", ARCHIVE)
        host.run("mount", "-n", "-o", "remount,bind,ro", "/srv")
        configuration = self.files / "mq1/broker.conf"
        self.assertIn(f"`systemctl edit raftmq-broker`, add ReadWritePaths={DATA}/broker ",
                      host.attempt("raftmq-broker", "-c", configuration).stderr)
        network.start_nameserver(host)
        wait_for("the nameserver's warning",
                 lambda: f"ReadWritePaths={DATA}/nameserver " in host.log.read_text())

        self.allow(host.run("cat", *(f"/etc/systemd/system/raftmq-{server}.service.d/paths.conf"
                                     for server in ("broker", "nameserver"))))
        (self.files / "mq1/archive.key").write_text("1a" * 32 + "\n")
        with configuration.open("a") as file:
            file.write(f"archiveUrl={ARCHIVE}\narchiveKeyFile=archive.key\narchiveIntervalMs=100\n")
        network.start_broker(host)

        def status() -> str:
            return str(host.attempt("raftmq", "cluster", "status", "-n", "mq1").stdout)

        self.allow(wait_for("the finding", lambda: re.search("archive failing.*drop-in.*",
                                                             status()), 60)[0])
        wait_for("the record", lambda: host.wait_healthy(1)[0].get("record", {}).get("sync")
                 == "current")

        self.assertIn("raftmq-broker.service.d paths.conf", host.cli(
            "node", "init", "mq2", "--from", self.files / "mq1", "-D", self.files))
        self.assertIn(f"ReadWritePaths={DATA}/broker\nReadWritePaths=-{ARCHIVE}\n",
                      (self.files / "mq2/paths.conf").read_text())

    def test_the_default_directory_needs_none(self) -> None:
        self.init("/var/lib/raftmq")
        self.assertFalse((self.files / "mq1/paths.conf").exists())

    @pytest.mark.long
    def test_systemd_reads_an_odd_path_as_it_was_given(self) -> None:
        require("systemd-analyze")
        path = "/srv/it's 100%n"
        self.init(path)
        self.host.run("cp", ROOT / "deploy/systemd/raftmq-broker.service", "/etc/systemd/system")
        parsed = self.host.attempt("env", "SYSTEMD_LOG_LEVEL=debug", "systemd-analyze", "verify",
                                   "--man=no", "raftmq-broker.service").stdout
        self.assertIn(f"ReadWritePaths: {path}\n", parsed)
        self.assertIn(f"RequiresMountsFor: {path} ", parsed)
