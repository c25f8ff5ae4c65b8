"""Test hosts in network namespaces, joined by a bridge and cut off from every other network.

Each host also has a mount namespace, with the network's own hosts file as its only source of names
and with a private /var/lib. Needs root.
"""

import contextlib
import ctypes
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from tests.testkit import servers
from tests.testkit.cluster import BINARIES, wait_for

CLONE_NEWNET = 0x40000000
GATEWAY = "10.77.0.1"
PUBLIC = "192.0.2.1"


def require(*programs):
    for program in programs:
        if shutil.which(program) is None:
            raise unittest.SkipTest(f"{program} is missing; run deploy/install-packages deploy")


def _set_namespace(file):
    if ctypes.CDLL(None, use_errno=True).setns(file.fileno(), CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "setns")


@contextlib.contextmanager
def entered(pid):
    """Moves this thread into the network namespace of a process."""
    with (open("/proc/thread-self/ns/net", "rb") as own,
          open(f"/proc/{pid}/ns/net", "rb") as other):
        _set_namespace(other)
        try:
            yield
        finally:
            _set_namespace(own)


class Host:
    """The namespaces live as long as a process that waits for the end of its input."""

    def __init__(self, network, name):
        self.network = network
        self.name = name
        self.address = None
        self.environment = dict(servers.SANITIZER_OPTIONS)
        self.install(BINARIES)
        state = Path(network.directory, f"{name}.state")
        (state / "raftmq/nameserver").mkdir(parents=True)
        script = ('mount --bind hosts /etc/hosts; mount --bind nsswitch.conf /etc/nsswitch.conf;'
                  'mount --bind "$0" /var/lib; ip link set lo up; echo up; exec cat')
        holder = network.stack.enter_context(subprocess.Popen(
            ["unshare", "--net", "--mount", "sh", "-ec", script, state], cwd=network.directory,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        if not holder.stdout.readline():
            raise unittest.SkipTest("network namespaces need root")
        self.pid = holder.pid
        self.prefix = ["nsenter", f"--target={self.pid}", "--net", "--mount"]

    def install(self, programs):
        """Later commands take raftmq's programs from that folder."""
        self.environment["PATH"] = f"{os.path.abspath(programs)}:{os.environ['PATH']}"

    def attempt(self, *command, text=""):
        signed = {"RAFTMQ_CREDENTIALS_FILE": self.network.credentials}
        return servers.check_command(subprocess.run(
            [*self.prefix, *command], env=signed | self.environment, input=text,
            capture_output=True, text=True, timeout=120, check=False))

    def run(self, *command, text=""):
        done = self.attempt(*command, text=text)
        assert done.returncode == 0, f"{command}: {done.returncode}\n{done.stdout}{done.stderr}"
        return done.stdout

    def ip(self, *commands):
        self.run("ip", "-batch", "-", text="\n".join(commands))

    @property
    def log(self):
        return Path(self.network.directory, f"{self.name}.log")

    def start(self, *command):
        process = servers.Server(f"{Path(command[0]).name} on {self.name}",
                                 [*self.prefix, *command], self.log, env=self.environment)
        self.network.servers.append(process)
        self.network.stack.callback(process.wait)
        self.network.stack.callback(process.kill)
        return process

    def move(self, address):
        """Replaces the host's IP address, and publishes the new one under its name."""
        self.address = address
        if ":" in address:
            self.ip("address flush eth0 scope global", f"address add {address}/64 dev eth0 nodad")
        else:
            self.ip("address flush eth0", f"address add {address}/24 dev eth0",
                    f"route replace default via {GATEWAY}")
        self.network.publish(self.name, address)

    def entered(self):
        """Sockets and processes that this thread creates belong to the host's network."""
        return entered(self.pid)

    def cli(self, *arguments):
        return self.run("raftmq", *arguments, "-n", self.network.namesrv)

    def wait_healthy(self, groups=3):
        """Until each group is led by its preferred node and all links are up."""
        def healthy():
            done = self.attempt("raftmq", "cluster", "status", "-ojson", "-n", self.network.namesrv)
            found = json.loads(done.stdout) if done.returncode == 0 else []
            replicas = [replica["status"] for group in found for replica in group["replicas"]]
            linked = all(member["connected"] for r in replicas for member in r["members"])
            leaders = [{r["status"]["leaderId"] for r in group["replicas"]} for group in found]
            return linked and leaders == [{n + 1} for n in range(groups)] and found

        return wait_for("a healthy cluster", healthy, 90)

    def create_topic(self, topic):
        self.cli("topic", "create", topic, "-q", "1")
        command = ["raftmq", "topic", "describe", topic, "-n", self.network.namesrv]
        wait_for("a route", lambda: all(f"broker-{letter}" in self.attempt(*command).stdout
                                        for letter in "abc"))


class Network:
    """Use as a context manager."""

    def __init__(self):
        require("ip", "unshare", "nsenter")
        self.stack = contextlib.ExitStack()
        self.directory = self.stack.enter_context(
            tempfile.TemporaryDirectory(prefix="raftmq-test-"))
        self.servers = []
        self.failures_before = len(servers.failed_tests)
        self.stack.callback(servers.check, self.servers)  # After they end, before their logs go.
        self.hosts_file = Path(self.directory, "hosts")
        self.credentials = ""
        self.names = {socket.gethostname(): "127.0.0.1"}
        self.namesrv = None
        self.publish("localhost", "127.0.0.1")
        Path(self.directory, "nsswitch.conf").write_text("hosts: files\n", encoding="ascii")
        self.router = Host(self, "router")
        self.router.ip("link add switch address 02:00:00:00:00:01 type bridge",
                       f"address add {GATEWAY}/24 dev switch", "link set switch up")

    def __enter__(self):
        return self

    def __exit__(self, failed, *_):
        failed = failed or len(servers.failed_tests) > self.failures_before  # As in a fixture.
        for log in sorted(Path(self.directory).glob("*.log")) if failed else []:
            print(f"--- {log.name}", *log.read_text(errors="replace").splitlines()[-15:],
                  sep="\n  ")
        with self.stack:
            servers.stop_all([server for server in self.servers
                              if not failed and server.name.startswith("raftmq")])

    def publish(self, name, address):
        self.names[name] = address
        text = "".join(f"{ip} {host}\n" for host, ip in self.names.items())
        # One write of a constant size, so that no reader finds the file truncated.
        with open(os.open(self.hosts_file, os.O_WRONLY | os.O_CREAT, 0o644), "wb") as file:
            file.write(text.ljust(2048, "\n").encode())

    def _plug(self, name):
        host = Host(self, name)
        self.router.ip(f"link add v{host.pid} up type veth peer name eth0 netns {host.pid}")
        host.ip("link set eth0 up")
        return host

    def add(self, name, address=None):
        host = self._plug(name)
        self.router.ip(f"link set v{host.pid} master switch")
        host.move(address or f"10.77.0.{10 + len(self.names)}")
        return host

    def add_outside(self, mapping):
        """A host that reaches only PUBLIC, whose ports are mapped by {port: "ip:port"}."""
        require("nft")
        host = self._plug("outside")
        host.ip("address add 192.0.2.2/24 dev eth0")
        self.router.ip(f"address add {PUBLIC}/24 dev v{host.pid}")
        self.router.run("sysctl", "net.ipv4.ip_forward=1")
        rules = "".join(f"ip daddr {PUBLIC} tcp dport {port} dnat to {target};"
                        for port, target in mapping.items())
        self.router.run("nft", "table ip nat { chain mapping {"
                        f" type nat hook prerouting priority -100; {rules} }}; }}")
        return host

    def init_cluster(self, *names, secure=False, options=()):
        self.router.run("raftmq", "cluster", "init", *names, "--directory", self.directory,
                        *options, *([] if secure else ["--insecure"]))
        if secure:
            self.credentials = f"{self.directory}/{names[0]}/admin.credentials"
        self.namesrv = ";".join(f"{name}:9876" for name in names)

    def start_nameserver(self, host, *options, name=None):
        return host.start("raftmq-nameserver", *options,
                          "-c", f"{self.directory}/{name or host.name}/namesrv.conf")

    def start_broker(self, host, *options, name=None):
        return host.start("raftmq-broker", "-sdiskReserveSize=0", *options,
                          "-c", f"{self.directory}/{name or host.name}/broker.conf")


def http_probe(address, path, status=200):
    """A command that succeeds if a GET responds with this status."""
    return [sys.executable, "-c",
            f"import http.client as h; c = h.HTTPConnection({address!r}, timeout=30);"
            f"c.request('GET', {path!r}); assert c.getresponse().status == {status}"]
