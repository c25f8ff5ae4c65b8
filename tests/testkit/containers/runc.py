"""A container under runc: no capability, a read-only root, and the network of a test host.

Its mounts exist only in its own mount namespace.
"""

import json
import resource
import subprocess
import tempfile
from pathlib import Path

from tests.testkit.servers import Server


def bind(destination, source, mode):
    return {"destination": destination, "type": "bind", "source": str(source),
            "options": ["bind", mode]}


class Container:
    """`mounts` has {path: (source, "ro" or "rw")}, and `user` is "UID:GID" or the image's."""

    def __init__(self, image, host, command, environment, mounts, log, user=None):
        self.bundle = Path(tempfile.mkdtemp(prefix="raftmq-test-", dir=host.network.directory))
        self.runc = ["runc", "--root", Path(host.network.directory, "runc")]
        self.log = log
        self.servers = host.network.servers
        self.process = None
        uid, gid = map(int, (user or image.config["User"]).split(":"))
        files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        (self.bundle / "config.json").write_text(json.dumps({
            "ociVersion": "1.0.2",
            "root": {"path": str(image.root), "readonly": True},
            "process": {
                "args": command, "cwd": image.config.get("WorkingDir") or "/",
                "env": [*image.config["Env"], *map("=".join, environment.items())],
                "user": {"uid": uid, "gid": gid}, "noNewPrivileges": True, "capabilities": {},
                "rlimits": [{"type": "RLIMIT_NOFILE", "soft": files, "hard": files}]},
            "mounts": [
                {"destination": "/proc", "type": "proc", "source": "proc"},
                {"destination": "/dev", "type": "tmpfs", "source": "tmpfs",
                 "options": ["mode=755"]},
                *(bind(path, source, "ro") for path, source in image.mounts.items()),
                *(bind(path, *mount) for path, mount in mounts.items())],
            "linux": {"namespaces": [{"type": "pid"}, {"type": "mount"}, {"type": "ipc"},
                                     {"type": "network", "path": f"/proc/{host.pid}/ns/net"}]}}))

    def start(self):
        self.process = Server(f"the container {self.bundle.name}", [
            *self.runc, "run", "--bundle", self.bundle, self.bundle.name], self.log)
        self.process.expect_failure()  # runc reports a signal as an error status.
        self.servers.append(self.process)
        return self

    @property
    def running(self):
        return self.process is not None and self.process.poll() is None

    def execute(self, *command, seconds=120):
        return subprocess.run([*self.runc, "exec", self.bundle.name, *map(str, command)],
                              stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=seconds, check=False)

    def run(self, *command):
        done = self.execute(*command)
        assert done.returncode == 0, f"{command}: {done.returncode}\n{done.stdout}{done.stderr}"
        return done.stdout

    def signal(self, name):
        """It misses a container that has ended, or that runc is still creating."""
        subprocess.run([*self.runc, "kill", self.bundle.name, name], capture_output=True,
                       check=False)

    def kill(self):
        while self.running:
            self.signal("KILL")
