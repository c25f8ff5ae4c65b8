"""keepalived and network faults on the hosts of network.py. Needs root."""

import contextlib
import signal

from tests.testkit.hosts.network import require

ADDRESSES = ("10.77.0.101", "10.77.0.102", "10.77.0.103")


def option(addresses):
    """For `raftmq cluster init`."""
    return ("--floating", ",".join(f"{address}/24" for address in addresses))


class Keepalived:
    """The distribution's keepalived on one host, with a private /run and /etc/keepalived."""

    def __init__(self, host):
        require("keepalived")
        self.host = host
        self.process = None
        for directory in "/run", "/etc/keepalived":
            host.run("mount", "-n", "-t", "tmpfs", "-o", "mode=755", "none", directory)

    def writer(self):
        return ("raftmq-broker", "--write-keepalived", "-c",
                f"{self.host.network.directory}/{self.host.name}/broker.conf")

    def configure(self):
        """The guide's step: writes the configuration, and reloads or starts keepalived."""
        self.host.run(*self.writer())
        if self.process is None:
            self.process = self.host.start("keepalived", "--dont-fork", "--log-console",
                                           "--no-syslog")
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
