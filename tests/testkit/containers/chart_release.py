"""A release of the Helm chart, and what an operator sees of it."""

import json
import tempfile
from pathlib import Path

from tests.testkit.cluster import METADATA_GROUP, wait_for
from tests.testkit.containers.container_tools import ROOT
from tests.testkit.stock.audited_load import AuditedLoad, create_topics, create_user

CHART = ROOT / "deploy/helm/raftmq"
NAME = "raftmq"
# The volumes share the host's disk, however full that is.
SETTINGS = {"cleanFileForciblyEnable": False, "diskReserveSize": 0}


class Release:
    """`values` are those of the last change that succeeded. A change replaces top-level keys."""

    def __init__(self, kubelet, helm="helm", **values):
        self.kubelet, self.plane, self.program = kubelet, kubelet.plane, helm
        place = Path(tempfile.mkdtemp(dir=kubelet.network.directory))
        self.helm("package", CHART, "--destination", place)
        (self.chart,) = place.iterdir()
        self.values = {"clientRefreshSeconds": 0, "settings": SETTINGS, **values}

    def attempt(self, *arguments, **changes):
        return self.plane.attempt(self.program, "upgrade", "--install", NAME, self.chart, "-f", "-",
                                  "--timeout=10m", *arguments,
                                  text=json.dumps(self.values | changes))

    def apply(self, *arguments, **changes):
        done = self.attempt("--wait", *arguments, **changes)
        assert done.returncode == 0, done.stderr
        self.values |= changes

    def refusal(self, **changes):
        """What Helm and its hook say to a change that must fail."""
        earlier = set(self.kubelet.pods)
        done = self.attempt(**changes)
        assert done.returncode != 0, f"{changes} was accepted"
        return done.stderr + "".join(pod.log.read_text() for uid, pod
                                     in list(self.kubelet.pods.items())
                                     if uid not in earlier and "-hook-" in pod.name)

    def helm(self, *arguments):
        done = self.plane.attempt(self.program, *arguments)
        assert done.returncode == 0, done.stderr

    def uninstall(self):
        self.helm("uninstall", NAME)
        wait_for("the pods to end", lambda: not self.plane.get(
            "pods?labelSelector=app.kubernetes.io/component!=hook")["items"], 240)

    def brokers(self):
        """{node id: pod}"""
        return {int(name.rpartition("-")[2]) + 1: pod
                for name, pod in self.kubelet.running().items()
                if name.removeprefix(f"{NAME}-").isdigit()}

    def run(self, *command):
        """As `kubectl exec` in the first pod that serves."""
        ready = wait_for("a ready pod", lambda: {
            node: pod for node, pod in self.brokers().items()
            if pod.ready and not pod.deleted.is_set()}, 120)
        return ready[min(ready)].main.run(*command)

    def json(self, *command):
        return json.loads(self.run("raftmq", *command, "-o", "json"))

    def nodes(self):
        return {row["id"]: row for row in self.json("node", "list", "--record")}

    def groups(self):
        return {row["group"]: row for row in self.json("broker-group", "list")
                if row["group"] != METADATA_GROUP}

    def wait_healthy(self):
        wait_for("a healthy cluster", lambda: len(pods := self.brokers()) == self.values.get(
            "replicas", 3) and all(pod.ready for pod in pods.values()) and pods[1].main.execute(
                "raftmq", "cluster", "status").returncode == 0, 240)

    def namesrv(self):
        return self.plane.get(f"configmaps/{NAME}-client")["data"]["NAMESRV_ADDR"]

    def keys(self):
        return self.plane.get(f"secrets/{NAME}-keys")["data"]

    def volume(self, node):
        return self.brokers()[node].volumes["data"]

    def load(self):
        create_user(self.run)
        create_topics(self.run)
        return AuditedLoad(self.kubelet.add_host("shop"), self.namesrv(),
                           self.kubelet.services.hosts_file)
