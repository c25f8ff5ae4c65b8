"""The life of one pod: init containers, sidecars, probes, restarts, preStop and the grace period.

Liveness probes, resource limits and updates of mounted files are left out.
"""

import contextlib
import datetime
import http.client
import subprocess
import threading
import time
from pathlib import Path

from tests.testkit.cluster import wait_for
from tests.testkit.containers import pod_spec
from tests.testkit.containers.control_plane import PORT, ApiError
from tests.testkit.containers.pod_network import RESOLV_CONF
from tests.testkit.containers.runc import Container
from tests.testkit.hosts.network import GATEWAY

POLL_SECONDS = 0.2
RESTART_SECONDS = 2


def now():
    return datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


class Pod:
    def __init__(self, plane, manifest, host, image_of):
        self.plane, self.manifest, self.host, self.image_of = plane, manifest, host, image_of
        self.name, self.spec = manifest["metadata"]["name"], manifest["spec"]
        self.log = Path(plane.network.directory, f"{self.name}.log")
        self.scratch = Path(plane.network.directory, manifest["metadata"]["uid"])
        self.containers = {}
        self.deleted = threading.Event()
        self.killed = False  # Without preStop and grace, as by a power cut.
        self.broken = False  # Its container is not restarted.
        self.ready = False
        self.reported = None

    @property
    def main(self):
        return self.containers[self.spec["containers"][0]["name"]]

    def kill(self):
        self.killed = True
        self.deleted.set()
        for container in list(self.containers.values()):
            container.kill()

    def crash(self):
        """It stays down until `broken` is cleared."""
        self.broken = True
        self.main.kill()
        wait_for(f"{self.name} to be unready", lambda: not self.ready)

    def report(self, phase, ready=False):
        self.ready = ready
        if self.reported != (phase, ready):
            self.plane.core("PATCH", f"pods/{self.name}/status", {
                "metadata": {"uid": self.manifest["metadata"]["uid"]},
                "status": {"phase": phase, "podIP": self.host.address,
                           "podIPs": [{"ip": self.host.address}],
                           "conditions": [{"type": "Ready", "status": str(ready),
                                           "lastTransitionTime": now()}]}})
            self.reported = phase, ready

    def start(self, spec):
        image = self.image_of(spec["image"])
        variables = pod_spec.environment(self.plane, self.manifest, spec)
        mounts = {each["mountPath"]: (self.volumes[each["name"]],
                                      "ro" if each.get("readOnly") else "rw")
                  for each in spec.get("volumeMounts", [])}
        context = self.spec["securityContext"]
        self.containers[spec["name"]] = Container(
            image, self.host,
            [pod_spec.expand(word, variables) for word in spec["command"] + spec.get("args", [])],
            {"KUBERNETES_SERVICE_HOST": GATEWAY, "KUBERNETES_SERVICE_PORT": str(PORT), **variables},
            {"/etc/resolv.conf": (self.scratch / "resolv.conf", "ro"), **mounts}, self.log,
            f"{context['runAsUser']}:{context['runAsGroup']}" if "runAsUser" in context else None
        ).start()
        return self.containers[spec["name"]]

    def fetch(self, spec, port, path):
        """The status and the body of a GET."""
        ports = {each["name"]: each["containerPort"] for each in spec.get("ports", [])}
        with contextlib.closing(http.client.HTTPConnection(
                self.host.address, ports.get(port, port), timeout=5)) as connection:
            with self.plane.network.router.entered():
                connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read().decode()

    def passes(self, spec, probe):
        if not self.containers[spec["name"]].running:
            return False
        check = spec.get(probe, {}).get("httpGet")
        try:
            return check is None or self.fetch(spec, check["port"], check["path"])[0] == 200
        except (OSError, http.client.HTTPException):
            return False

    def initialize(self, spec):
        container = self.start(spec)
        sidecar = spec.get("restartPolicy") == "Always"
        while not self.deleted.wait(POLL_SECONDS):
            if self.passes(spec, "startupProbe") if sidecar else container.process.poll() == 0:
                return
            if not container.running and container.process.returncode != 0:
                self.deleted.wait(RESTART_SECONDS)
                container.start()

    def serve(self):
        (spec,) = self.spec["containers"]
        container = self.start(spec)
        probe = spec.get("readinessProbe", {"periodSeconds": POLL_SECONDS, "failureThreshold": 1})
        failures = 0
        while not self.deleted.wait(probe["periodSeconds"]):
            if not container.running and self.spec["restartPolicy"] == "Never":
                self.report("Failed" if container.process.returncode else "Succeeded")
                self.deleted.wait()
            elif not container.running:
                self.report("Running")
                if not self.deleted.wait(RESTART_SECONDS) and not self.broken:
                    container.start()
            else:
                failures = 0 if self.passes(spec, "readinessProbe") else failures + 1
                self.report("Running", failures == 0 or (
                    self.ready and failures < probe["failureThreshold"]))

    def terminate(self):
        end = time.monotonic() + self.spec["terminationGracePeriodSeconds"]
        for spec in self.spec["containers"] + self.spec.get("initContainers", []):
            container = self.containers.get(spec["name"])
            if container is None or not container.running or self.killed:
                continue
            with contextlib.suppress(subprocess.TimeoutExpired):
                if hook := spec.get("lifecycle", {}).get("preStop"):
                    done = container.execute(*hook["exec"]["command"],
                                             seconds=end - time.monotonic())
                    with self.log.open("a") as log:
                        print(f"{done.stdout}{done.stderr}preStop: {done.returncode}", file=log)
                container.signal("TERM")
                container.process.wait(end - time.monotonic())

    def live(self):
        try:
            self.scratch.mkdir()
            (self.scratch / "resolv.conf").write_text(RESOLV_CONF)
            self.report("Pending")
            self.volumes = {each["name"]: pod_spec.make_volume(
                self.plane, self.manifest, each, self.scratch) for each in self.spec["volumes"]}
            for spec in self.spec.get("initContainers", []):
                self.initialize(spec)
            if not self.deleted.is_set():
                self.serve()
            self.terminate()
        except ApiError as error:
            if error.status not in (404, 409, 422) or not self.deleted.wait(10):
                raise
        finally:
            self.kill()
            self.ready = False
            self.plane.network.router.ip(f"link delete v{self.host.pid}")
