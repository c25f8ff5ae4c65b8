"""keepalived and network faults on the hosts of network.py. Needs root."""

import contextlib
import signal

from tests.testkit.hosts.keepalived_releases import installed
from tests.testkit.hosts.network import require

ADDRESSES = ("10.77.0.101", "10.77.0.102", "10.77.0.103")
CONFIGURATION = "/etc/keepalived/keepalived.conf"


def option(addresses):
    """For `raftmq cluster init`."""
    return ("--floating", ",".join(f"{address}/24" for address in addresses))


class Keepalived:
    """keepalived on one host, with a private /run, /etc/keepalived and /usr/libexec."""

    def __init__(self, host, release=None):
        self.release = release or installed()
        self.host = host
        self.process = None
        packaged = {file.name: file.read_text()  # 2.3 does not start without this file.
                    for file in self.release.sample.parent.glob("*.config-opts")}
        for directory in "/run", "/etc/keepalived", "/usr/libexec":
            host.run("mount", "-n", "-t", "tmpfs", "-o", "mode=755", "none", directory)
        for name, text in packaged.items():
            host.run("tee", f"/etc/keepalived/{name}", text=text)

    def imitate_red_hat(self, more=""):
        """Installs the files of its package, with more lines in the sample configuration."""
        self.host.ip("route flush exact 0/0")  # The sample names foreign servers.
        self.host.run("mkdir", "-p", "/usr/libexec/keepalived")
        self.host.run("tee", CONFIGURATION, text=self.release.sample.read_text() + more)

    def writer(self):
        return ("raftmq-broker", "--write-keepalived", "-c",
                f"{self.host.network.directory}/{self.host.name}/broker.conf")

    def configure(self, *options):
        """The guide's step: writes the configuration, and reloads or starts keepalived."""
        self.host.run(*self.writer(), *options)
        if self.process is None:
            self.process = self.host.start(*self.release.command, "--vrrp", "--dont-fork",
                                           "--log-console", "--no-syslog")
        else:
            self.process.send_signal(signal.SIGHUP)

    def stop(self):
        self.process.terminate()
        self.process.wait(60)
        self.process = None


def holders(hosts, address):
    """By the kernel, not by the product."""
    return [host for host in hosts if host.run("ip", "-o", "address", "show", "to", address)]


@contextlib.contextmanager
def dropping(host, incoming, outgoing=None):
    """Drops the packets that match these expressions of nftables."""
    require("nft")
    rules = {"input": f"iif eth0 {incoming} drop;",
             "output": "" if outgoing is None else f"oif eth0 {outgoing} drop;"}
    host.run("nft", "table inet fault {" + "".join(
        f"chain {hook} {{ type filter hook {hook} priority 0; {rule} }};"
        for hook, rule in rules.items()) + "}")
    yield
    host.run("nft", "delete table inet fault")


def cut_off(host, nodes):
    """The host loses the other nodes, and clients still reach it."""
    peers = "{" + ",".join(node.address for node in nodes if node is not host) + "}"
    return dropping(host, f"ip saddr {peers}", f"ip daddr {peers}")


@contextlib.contextmanager
def silent(host):
    """The switch carries nothing for the host, not even ARP, and its link stays up."""
    host.network.router.ip(f"link set v{host.pid} nomaster")
    yield
    host.network.router.ip(f"link set v{host.pid} master switch")
