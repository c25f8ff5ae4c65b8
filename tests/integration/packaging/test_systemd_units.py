"""The programs run under their units' system call filters as an old systemd applies them."""

import errno
import platform
import re
import sys
import unittest

from tests.testkit.cluster import wait_for
from tests.testkit.hosts.network import Network, http_probe
from tests.testkit.paths import ROOT

# Red Hat 8's systemd 239 knows neither rseq nor any call from number 424 on, such as clone3.
RSEQ = {"x86_64": 334, "aarch64": 293}
FIRST_UNKNOWN = 424
KILL_PROCESS, ERRNO = 0x80000000, 0x00050000

LAUNCHER = """
import ctypes, os, struct, sys
rseq, first, action = map(int, sys.argv[1:4])
LOAD, IF_EQUAL, IF_AT_LEAST, RETURN, ALLOW = 0x20, 0x15, 0x35, 0x06, 0x7fff0000
steps = [(LOAD, 0, 0, 0), (IF_EQUAL, 2, 0, rseq), (IF_AT_LEAST, 1, 0, first),
         (RETURN, 0, 0, ALLOW), (RETURN, 0, 0, action)]
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
program = struct.pack("HP", len(steps), ctypes.addressof(code))
NO_NEW_PRIVS, SECCOMP, FILTER = 38, 22, 2
prctl = ctypes.CDLL(None).prctl
assert prctl(NO_NEW_PRIVS, 1, 0, 0, 0) == 0 and prctl(SECCOMP, FILTER, program, 0, 0) == 0
os.execvp(sys.argv[4], sys.argv[4:])
"""


def filtered(unit):
    """The prefix of a command that runs under the unit's filter."""
    text = (ROOT / f"deploy/systemd/raftmq-{unit}.service").read_text()
    error = re.search(r"^SystemCallErrorNumber=(\w+)$", text, re.MULTILINE)
    action = ERRNO | getattr(errno, error[1]) if error else KILL_PROCESS
    return [sys.executable, "-c", LAUNCHER,
            *map(str, (RSEQ[platform.machine()], FIRST_UNKNOWN, action))]


class Units(unittest.TestCase):
    def test_calls_that_systemd_does_not_know_end_no_program(self):
        with Network() as network:
            host = network.add("mq1")
            network.namesrv = "127.0.0.1:9876"
            servers = [
                host.start(*filtered("nameserver"), "raftmq-nameserver",
                           "-skvConfigPath=/var/lib/raftmq/kvConfig.json"),
                host.start(*filtered("broker"), "raftmq-broker", "-sdiskReserveSize=0",
                           "-sstorePathRootDir=/var/lib/raftmq/broker",
                           f"-snamesrvAddr={network.namesrv}"),
                host.start(*filtered("agent"), "raftmq", "agent", "-n", network.namesrv,
                           "--listen=127.0.0.1:19876", "--http-listen=127.0.0.1:9881")]

            def passes(*command):
                self.assertEqual([server.poll() for server in servers], [None] * 3)
                return host.attempt(*command).returncode == 0

            wait_for("a topic", lambda: passes("raftmq", "topic", "create", "T"))
            wait_for("the agent", lambda: passes(*http_probe("127.0.0.1:9881", "/readyz")))
            wait_for("a send", lambda: passes("raftmq", "message", "send", "T", "kept",
                                              "-n", "127.0.0.1:19876"))
            self.assertIn("kept", host.cli("message", "tail", "T"))
            for server in reversed(servers):
                server.terminate()
                self.assertEqual(server.wait(60), 0)
