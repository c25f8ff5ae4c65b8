"""A developer's computer: a test host with Podman and the real image.

Podman's storage, socket, bridges and published ports exist only in the host's namespaces, from
which no registry and no other container engine can be reached.
"""

import resource
from pathlib import Path

from tests.testkit.cluster import wait_for
from tests.testkit.containers.container_tools import from_debian
from tests.testkit.containers.image import STORE, built_image
from tests.testkit.hosts.network import Network

SOCKET = "unix:///run/raftmq-test-podman.sock"
# Podman's own limits can exceed those that this process may grant.
ENGINE = """[containers]
default_ulimits = ["nofile={files}:{files}", "nproc=4096:4096"]
log_driver = "k8s-file"
[network]
network_config_dir = "/var/lib/containers/networks"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
exit_command_delay = 10  # Otherwise the monitor of each exec stays for five minutes.
lock_type = "file"
runtime = "runc"
"""
STORAGE = f"""[storage]
driver = "overlay"
graphroot = "/var/lib/containers/storage"
runroot = "/run/containers/storage"
[storage.options]
additionalimagestores = ["{STORE}/root"]
"""


class PodmanHost:
    """Its containers end with the network."""

    def __init__(self, network: Network) -> None:
        from_debian("podman", "runc", "iptables")
        built_image()
        self.host = network.add("laptop")
        self.host.run("mount", "-t", "tmpfs", "tmpfs", "/run")
        engine = ENGINE.format(files=resource.getrlimit(resource.RLIMIT_NOFILE)[1])
        for variable, text in ("CONTAINERS_CONF", engine), ("CONTAINERS_STORAGE_CONF", STORAGE):
            file = Path(network.directory, variable.lower())
            file.write_text(text)
            self.host.environment[variable] = str(file)
        self.host.environment["HOME"] = network.directory
        network.stack.callback(self.podman, "rm", "--all", "--force", "--time=0")

    def podman(self, *arguments: str) -> str:
        return self.host.run("podman", *arguments).strip()

    def serve(self) -> str:
        """Starts the Docker-compatible service, and returns its DOCKER_HOST once it responds."""
        self.host.start("podman", "system", "service", "--time=0", SOCKET)
        wait_for("Podman's service", lambda: self.host.attempt(
            "podman", "--url", SOCKET, "version").returncode == 0)
        return SOCKET
