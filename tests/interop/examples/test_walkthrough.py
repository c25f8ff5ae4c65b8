"""Types docs/guide/hosts.md on four machines with systemd, and compares the outputs that it shows.

The machines reach no registry. So the package is installed before they boot, and this machine's
Maven and Java work in the workstation's home directory.
"""

import re
import shutil
import subprocess
import textwrap
import unittest

from tests.testkit.cluster import wait_for
from tests.testkit.hosts.booted_hosts import AS_USER, HOME, Machine, server_image
from tests.testkit.hosts.linux_roots import Root, packages, require_root, run
from tests.testkit.hosts.network import Network
from tests.testkit.paths import ROOT

HOSTS = ("mq1", "mq2", "mq3")
STATUS = "raftmq cluster status"
DEGRADED = 5
# What differs between runs: a pop's handle, times, terms, and which group has the message.
VARYING = (r"^0 \d+ 60000 0 0 broker-\w \d 0", r"\S+Z(?= )", r"(?<=:109\d1 )\d+ \d",
           r"(?<=^TERM )\d+", r"mq[23](?=:.* replica down)")


def commands(page):
    """Yields each command, and the output that the page shows for it."""
    for kind, block in re.findall(r"```(\w+)\n(.*?) *```", page, re.DOTALL):
        text = textwrap.dedent(block)
        if kind == "console":
            for typed in re.split(r"(?m)^\$ ", text)[1:]:
                yield tuple(typed.split("\n", 1))
        else:
            for part in re.split(r"(?m)^(?=mvn )", text):
                yield part, "..."


def constant(output):
    output = re.sub(" +", " ", output.strip())
    for pattern in VARYING:
        output = re.sub(pattern, "*", output, flags=re.MULTILINE)
    return output


def agrees(done, shown):
    start, more, _ = shown.partition("...")
    printed = constant(done.stdout)
    return ("Failed" not in done.stderr and
            done.returncode == (DEGRADED if "replica down" in shown else 0) and
            (printed.startswith(constant(start)) if more else printed == constant(start)))


class Walkthrough(unittest.TestCase):
    def boot(self, installation):
        require_root()
        root = Root(self, server_image())
        shutil.copy(*packages().glob("raftmq_*.deb"), root.at(HOME))
        shutil.copy("/etc/hosts", root.at("/etc"))
        run(root.enter, *AS_USER, f"set -e\n{installation}")
        network = self.enterContext(Network())
        hosts = [network.add(name) for name in (*HOSTS, "workstation")]
        self.machines = [Machine(host, root.path) for host in hosts]
        self.workstation, self.prefix = self.machines[-1], hosts[-1].prefix

    def attempt(self, command):
        if not command.startswith(("mvn ", "java ")):
            return self.workstation.attempt(command)
        prefix = self.prefix if command.startswith("java ") else []
        return subprocess.run(
            [*prefix, "sh", "-ec", f'cd "$0"; {command}', f"{self.workstation.root}{HOME}"],
            stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=600, check=False)

    def type(self, command, shown):
        """Only the status is repeated, as a reader would do while the cluster settles."""
        def as_shown():
            done = self.attempt(command)
            print(f"$ {command}\n{done.stdout}{done.stderr}", flush=True)
            return agrees(done, shown)

        self.assertTrue(wait_for(shown, as_shown, 60) if command == STATUS else as_shown(), command)

    def test_every_command_works_as_shown(self):
        (installation, _), *steps = commands((ROOT / "docs/guide/hosts.md").read_text())
        self.boot(installation)
        for step in steps:
            self.type(*step)
        self.type(STATUS, dict(steps)[STATUS])
        for machine in self.machines[:len(HOSTS)]:
            restarts = machine.attempt(
                "sudo journalctl -q -u 'raftmq-*' -o cat | grep -o 'exited, code=.*' || true")
            self.assertEqual(restarts.stdout, "exited, code=killed, status=9/KILL\n"
                             if machine is self.machines[0] else "")

    def test_floating_addresses_add_one_option_and_one_step(self):
        (installation, _), _, start, profile, *_ = commands(
            (ROOT / "docs/guide/hosts.md").read_text())
        init, keepalived = commands(
            (ROOT / "docs/guide/floating.md").read_text().replace("10.0.0.", "10.77.0."))
        self.boot(f"{installation}sudo apt install -y --no-install-recommends keepalived")
        for step in init, start, keepalived, profile:
            self.type(*step)

        def holders():
            return re.findall(r"(mq\d) +held", self.attempt(STATUS).stdout)

        wait_for("the leaders' hosts", lambda: holders() == list(HOSTS), 120)
        self.assertNotIn("keepalived", self.attempt(STATUS).stdout)
        self.type("ssh mq1 sudo systemctl stop raftmq-broker", "")
        wait_for("other holders", lambda: len(holders()) == len(HOSTS), 120)
