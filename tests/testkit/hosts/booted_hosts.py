"""Debian 12 machines that boot systemd, each on a Host of a test network. Needs root.

Each has the account USER, who may use sudo, and reaches the others with ssh.
"""

import shutil
import subprocess
from pathlib import Path

from tests.testkit.cluster import wait_for
from tests.testkit.hosts.linux_roots import debian, kept, run

USER, HOME = "ada", "/home/ada"
AS_USER = ("runuser", "--login", USER, "--command")
PREPARE = f"""
printf '#!/bin/sh\\nexit 101\\n' >/usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d
echo force-unsafe-io >/etc/dpkg/dpkg.cfg.d/test
apt-get update
DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \\
    systemd-sysv dbus sudo openssh-server
apt-get clean
useradd --create-home --shell /bin/bash {USER}
echo '{USER} ALL=NOPASSWD: ALL' >/etc/sudoers.d/{USER}
runuser --login {USER} --command 'ssh-keygen -q -t ed25519 -N "" -f ~/.ssh/id_ed25519 &&
    cp .ssh/id_ed25519.pub .ssh/authorized_keys &&
    echo "* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >.ssh/known_hosts'
rm -f /etc/hostname /var/lib/dbus/machine-id; : >/etc/machine-id
"""


def server_image():
    """The base for a Root that can boot."""
    def make(path):
        run("cp", "-a", debian("bookworm"), path)
        run("chroot", path, "sh", "-ec", PREPARE)

    return kept("server-bookworm", make)


class Machine:
    """Boots a copy of `image`, and shuts down with the network. Add all hosts to that first."""

    def __init__(self, host, image):
        network = host.network
        self.root = Path(network.directory, f"{host.name}.root")
        run("cp", "-a", image, self.root)
        shutil.copy(network.hosts_file, self.root / "etc/hosts")
        (self.root / "etc/resolv.conf").write_text("")
        with host.log.open("ab") as log:
            process = network.stack.enter_context(subprocess.Popen(
                [*host.prefix, "systemd-nspawn", "--boot", "--register=no", "--keep-unit",
                 "--capability=CAP_NET_ADMIN",  # For keepalived, in the host's own namespace.
                 "--resolv-conf=off", "--link-journal=no", f"--hostname={host.name}",
                 f"--machine={host.name}-{host.pid}",  # It names a folder in the real /run.
                 f"--directory={self.root}"], stdin=subprocess.DEVNULL, stdout=log, stderr=log))
        network.stack.callback(process.terminate)
        self.prefix = ["nsenter", "--all", "--root", "--wd", "--target", wait_for(
            f"systemd on {host.name}", lambda: subprocess.run(
                ["pgrep", "-x", "systemd", "-P", str(process.pid)], capture_output=True, text=True,
                check=False).stdout.strip())]
        wait_for(f"ssh on {host.name}",
                 lambda: self.attempt("systemctl is-active ssh").returncode == 0, 120)

    def attempt(self, script):
        """Runs the script as USER, and stops at its first failure."""
        return subprocess.run([*self.prefix, *AS_USER, f"set -e\n{script}"], timeout=300, text=True,
                              stdin=subprocess.DEVNULL, capture_output=True, check=False)
