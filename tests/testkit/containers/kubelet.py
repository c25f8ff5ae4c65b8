"""Stands in for the kubelets and the storage of a Kubernetes cluster, beside a real control plane.

Every pod gets a network namespace and a new address, and every claim a new directory.
"""

import concurrent.futures
import contextlib
import itertools
import threading

from tests.testkit.containers.container_tools import from_debian
from tests.testkit.containers.control_plane import NAMESPACE, ApiError, ControlPlane
from tests.testkit.containers.image import host_image
from tests.testkit.containers.pod import Pod
from tests.testkit.containers.pod_network import PodNetwork
from tests.testkit.hosts.network import Network

ZONE = "topology.kubernetes.io/zone"
SYNC_SECONDS = 0.4


class Kubelet:
    """`zones` has one item for each Kubernetes node. `image` replaces the programs under test."""

    def __init__(self, zones, image=None):
        from_debian("runc", "iproute2", "nftables", "haproxy", "curl", "openssl")
        self.zones, self.image = zones, image
        self.pods, self.lives = {}, {}  # By uid.
        self.addresses = (f"10.77.0.{number}" for number in itertools.count(60))
        self.provisioned = set()
        self.lock = threading.Lock()  # Held while the network gains a host.
        self.stopping = threading.Event()
        self.observers = []  # Called after each round.

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            self.network = stack.enter_context(Network())
            self.plane = ControlPlane(self.network)
            self.services = PodNetwork(self.plane)
            self.host_image = host_image(self.network.directory)
            for number, zone in enumerate(self.zones):
                self.register(f"host-{number}", zone)
            self.threads = stack.enter_context(concurrent.futures.ThreadPoolExecutor(64))
            self.loop = self.threads.submit(self.run)
            stack.callback(self.stop)
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *failure):
        self.stack.__exit__(*failure)

    def stop(self):
        self.stopping.set()
        concurrent.futures.wait([self.loop])
        for pod in self.pods.values():
            pod.kill()
        self.loop.result()

    def register(self, name, zone):
        size = {"cpu": "16", "memory": "64Gi", "pods": "100"}
        self.plane.call("POST", "/api/v1/nodes", {
            "metadata": {"name": name, "labels": {"kubernetes.io/hostname": name, ZONE: zone}},
            "status": {"capacity": size, "conditions": [{"type": "Ready", "status": "True"}]}})

    def add_host(self, name):
        with self.lock:
            return self.network.add(name, next(self.addresses))

    def add_outside(self):
        with self.lock:
            return self.network.add_outside({})

    def image_of(self, name):
        return self.image if self.image and name.startswith("raftmq:") else self.host_image

    def running(self):
        """The latest pod of each name, unless it has ended."""
        return {pod.name: pod for uid, pod in list(self.pods.items()) if not self.lives[uid].done()}

    def provision(self, claim):
        uid = claim["metadata"]["uid"]
        if uid not in self.provisioned:
            self.provisioned.add(uid)
            self.plane.call("POST", "/api/v1/persistentvolumes", {
                "metadata": {"name": uid},
                "spec": {"accessModes": claim["spec"]["accessModes"],
                         "capacity": claim["spec"]["resources"]["requests"],
                         "hostPath": {"path": f"{self.network.directory}/volumes/{uid}"},
                         "claimRef": {"namespace": NAMESPACE, "name": claim["metadata"]["name"],
                                      "uid": uid}}})

    def sync(self, manifest):
        uid, name = manifest["metadata"]["uid"], manifest["metadata"]["name"]
        if "deletionTimestamp" not in manifest["metadata"]:
            if uid not in self.pods and "nodeName" in manifest["spec"]:
                pod = Pod(self.plane, manifest, self.add_host(uid[:8]), self.image_of)
                self.lives[uid] = self.threads.submit(pod.live)
                self.pods[uid] = pod
        elif uid in self.pods and not self.lives[uid].done():
            self.pods[uid].deleted.set()
        else:
            with contextlib.suppress(ApiError):  # It may be gone.
                self.plane.core("DELETE", f"pods/{name}",
                                {"gracePeriodSeconds": 0, "preconditions": {"uid": uid}})

    def run(self):
        while not self.stopping.wait(SYNC_SECONDS):
            for claim in self.plane.get("persistentvolumeclaims")["items"]:
                self.provision(claim)
            listed = {each["metadata"]["uid"]: each for each in self.plane.get("pods")["items"]}
            for uid, life in self.lives.items():
                if life.done():
                    life.result()
                elif uid not in listed:
                    self.pods[uid].kill()
            for manifest in listed.values():
                self.sync(manifest)
            self.services.sync()
            for observer in list(self.observers):
                observer()
