"""Outside the checkout: the .deb files and the tarball in a clean Debian root, and a fresh clone.

RAFTMQ_PACKAGES names a directory with packages that are already built.
"""

import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

import pytest

from tests.testkit.cluster import wait_for
from tests.testkit.hosts.linux_roots import debian, packages, run
from tests.testkit.hosts.network import Network, require
from tests.testkit.paths import ROOT, TESTS

CLIENT = TESTS / "integration/packaged_client.c"
COMPILE = "cc packaged_client.c -o client $(pkg-config --cflags --libs raftmq)"
CMAKE_PROJECT = """cmake_minimum_required(VERSION 3.22)
project(application C)
find_package(raftmq 0.1 REQUIRED)
foreach(kind raftmq static)
  add_executable(${kind} packaged_client.c)
  target_link_libraries(${kind} raftmq::${kind})
endforeach()
"""


@pytest.mark.long
class Packages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        require("debootstrap", "git")
        if os.geteuid() != 0:
            raise unittest.SkipTest("debootstrap needs root")
        cls.packages = packages()
        cls.base = debian("bookworm")

    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="raftmq-test-")))
        shutil.copy(CLIENT, self.root)
        self.host = self.enterContext(Network()).router

    def make_clean_root(self):
        run("cp", "-a", f"{self.base}/.", self.root)
        (self.root / "etc/dpkg/dpkg.cfg.d/test").write_text("force-unsafe-io\n")
        shutil.copy("/etc/hosts", self.root / "etc")
        self.host.run("mount", "-t", "proc", "proc", self.root / "proc")

    def inside(self, script):
        return run("chroot", self.root, "sh", "-ec", script,
                   env={**os.environ, "DEBIAN_FRONTEND": "noninteractive"})

    def assert_transaction_survives(self, dev, raftmq, client):
        host = self.host
        cluster = host.start(*dev)
        wait_for("raftmq dev", lambda: "Ready." in host.log.read_text() or cluster.poll(), 900)
        self.assertIsNone(cluster.poll())
        host.run(*raftmq, "topic", "create", "Pay")
        with subprocess.Popen([*host.prefix, *client], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, bufsize=0) as application:
            group = application.stdout.readline().decode().strip()
            status = [*raftmq, "cluster", "status", "-b", group, "-ojson"]
            leader = wait_for("a leader",
                              lambda: json.loads(host.attempt(*status).stdout)[0].get("leader"))
            tail = [*raftmq, "message", "tail", "Pay"]
            self.assertEqual(host.run(*tail), "")
            pid = re.search(rf"pid (\d+).* {leader}", host.log.read_text())[1]
            os.kill(int(pid), signal.SIGKILL)
            application.stdin.write(b"\n")
            wait_for("the restart", lambda: "restarted" in host.log.read_text())
            found = wait_for("the commit", lambda: host.attempt(*tail).stdout, 90)
            self.assertRegex(found, rf"^\S+ {group}:\d+:0 - paid\n$")
        cluster.send_signal(signal.SIGINT)
        self.assertEqual((application.returncode, cluster.wait(60)), (0, 0))

    def assert_units_start(self, prefix):
        agent, *units = sorted((self.root / "lib/systemd/system").glob("raftmq-*"))
        self.assertIn("ExecStart=/usr/bin/raftmq agent", agent.read_text())
        commands = [re.search("ExecStart=(.*)", unit.read_text())[1] for unit in units]
        servers = [self.host.start(*prefix, *shlex.split(command)) for command in commands]
        wait_for("the packaged configuration",
                 lambda: self.host.attempt(*prefix, "raftmq", "cluster", "status").returncode == 0)
        for server in servers:
            server.terminate()
            self.assertEqual(server.wait(60), 0)

    def test_debian_packages(self):
        self.make_clean_root()
        run("cp", *self.packages.glob("*.deb"), self.root / "tmp")
        self.inside("echo 'deb http://deb.debian.org/debian bookworm-backports main'"
                    " >/etc/apt/sources.list.d/backports.list; apt-get update; apt-get install -y"
                    " --no-install-recommends libraft0/bookworm-backports /tmp/raftmq_*.deb")
        prefix = ["chroot", "--userspec=raftmq:raftmq", self.root]
        self.assert_units_start(prefix)
        self.inside("apt-get update; apt-get install -y --no-install-recommends gcc libc6-dev"
                    f" pkg-config /tmp/libraftmq*.deb; {COMPILE}")
        self.assert_transaction_survives([*prefix, "raftmq", "dev", "-d/var/lib/raftmq/dev"],
                                         [*prefix, "raftmq"], [*prefix, "/client"])
        self.assertEqual(self.host.run(
            *prefix, "bash", "-c", ". /usr/share/bash-completion/completions/raftmq; COMP_CWORD=2;"
            " COMP_WORDS=(raftmq message ta); _raftmq raftmq ta; echo $COMPREPLY"), "tail\n")
        data = self.inside("find /var/lib/raftmq -type f -printf '%p %s\n'")
        self.inside("dpkg --purge raftmq; test ! -e /usr/bin/raftmq; userdel raftmq")
        self.assertEqual(self.inside("find /var/lib/raftmq -type f -printf '%p %s\n'"), data)
        run("cp", *self.packages.glob("raftmq_*.deb"), self.root / "tmp")
        self.assertIn("nologin", self.inside("dpkg -i /tmp/raftmq_*.deb; getent passwd raftmq"))

    def test_tarball(self):
        self.make_clean_root()
        prefix = self.root / "opt"
        run("tar", "-xf", *self.packages.glob("*.tar.gz"), "--strip-components=1", "-C", prefix)
        run("sh", "-c", COMPILE, cwd=self.root,
            env={**os.environ, "PKG_CONFIG_PATH": f"{prefix}/lib/pkgconfig"})
        raftmq = ["chroot", "--userspec=nobody:nogroup", self.root, "/opt/bin/raftmq"]
        self.assert_transaction_survives([*raftmq, "dev", "-d/tmp/dev"], raftmq,
                                         [self.root / "client"])
        exported = run("nm", "-Dj", "--defined-only", prefix / "lib/libraftmq.so").split()
        self.assertEqual({name.split("_")[0] for name in exported}, {"raftmq"})

    def test_clone(self):
        clone = self.root / "clone"
        run("git", "clone", f"file://{ROOT}", clone)
        # Otherwise the clone would use this checkout's libraft, and deploy/dev would lack one.
        run("env", "--unset=PKG_CONFIG_PATH", clone / "deploy/build")
        run("cmake", "--install", clone / "build/release", "--prefix", self.root / "prefix")
        (self.root / "CMakeLists.txt").write_text(CMAKE_PROJECT)
        run("sh", "-ec", "cmake -GNinja -Bout -DCMAKE_PREFIX_PATH=$PWD/prefix; ninja -Cout",
            cwd=self.root)
        self.host.run("umount", "/var/lib")  # deploy/dev asks dpkg what is installed.
        self.assert_transaction_survives([clone / "deploy/dev", "-d", self.root / "dev"],
                                         [clone / "build/release/bin/raftmq"],
                                         [self.root / "out/static"])
