"""The first administrator's secret changes as docs/reference/security.md says."""

import os
import socket
import threading
import unittest
from pathlib import Path

import pytest

from tests.testkit.cluster import METADATA_GROUP, Cluster, wait_for
from tests.testkit.clusters.record import wait_current


class AdminSecret(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(secured=True))
        self.cluster.wait_ready()
        wait_current(self.cluster)
        self.wait_healthy("admin")
        self.file = Path(self.cluster.credentials("admin"))
        Path(self.cluster.credentials("old")).write_text(self.file.read_text())
        Path(self.cluster.credentials("new")).write_text("accessKey=admin\nsecretKey=a-new-one\n")

    def wait_healthy(self, user):
        wait_for("health", lambda: "would be" in self.cluster.cli(
            "cluster", "restart", "-ctrue", "--dry-run", user=user, expect=None), 60)

    def replace_file(self):
        self.file.write_text(Path(self.cluster.credentials("new")).read_text())

    def restarter(self, count):
        """A shell command that restarts $NODE, so many times."""
        path = os.path.join(self.cluster.directory, "supervisor")
        supervisor = self.enterContext(socket.socket(socket.AF_UNIX))
        supervisor.bind(path)
        supervisor.listen()

        def supervise():
            for _ in range(count):
                with supervisor.accept()[0] as call:
                    node = int(call.recv(100))
                    self.cluster.stop(node)
                    self.cluster.start(node)

        threading.Thread(target=supervise, daemon=True).start()
        return ("python3 -c \"import socket; s = socket.socket(socket.AF_UNIX); "
                f"s.connect('{path}'); s.send(b'$NODE'); s.recv(1)\"")

    def check_only_the_new_one_works(self):
        self.wait_healthy("new")
        wait_for("a denial", lambda: "denied" in self.cluster.cli(
            "cluster", "status", user="old", expect=None))
        self.cluster.cli("leader", "transfer", METADATA_GROUP, user="new")

    def test_by_the_file_and_a_rolling_restart(self):
        self.replace_file()
        self.cluster.cli("cluster", "restart", "-r0", "-c", self.restarter(3),
                         "--new-credentials", self.cluster.credentials("new"), user="old")
        self.check_only_the_new_one_works()

    @pytest.mark.long
    def test_a_restart_without_the_new_secret_says_so_and_can_be_repeated(self):
        self.replace_file()
        restart = "cluster", "restart", "-r0", "-c", self.restarter(4)
        self.assertRegex(self.cluster.cli(*restart, "-W20", user="old", expect=1),
                         "node 1 is not back: .*--new-credentials")
        self.cluster.cli(*restart, "--new-credentials", self.cluster.credentials("new"), user="old")
        self.check_only_the_new_one_works()

    @pytest.mark.long
    def test_by_a_command(self):
        self.cluster.cli("user", "update", "admin", "--file", self.cluster.credentials("new"))
        self.check_only_the_new_one_works()
