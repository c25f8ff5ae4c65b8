"""The Helm chart stops a harmful change before it has touched the cluster."""

import base64
import secrets
import unittest

import pytest

from tests.testkit.containers.chart_release import NAME, Release
from tests.testkit.containers.container_tools import ROOT
from tests.testkit.containers.kubelet import Kubelet


def last_hook_log(release):
    return [pod for pod in list(release.kubelet.pods.values())
            if "-hook-" in pod.name][-1].log.read_text()


@pytest.mark.long
class Guards(unittest.TestCase):
    def the_plain_manifests_are_in_the_way(self, release):
        service = (ROOT / "deploy/kubernetes/broker.yaml").read_text().split("\n---\n")[0]
        release.plane.kubectl("apply", "-f", "-", text=service)
        self.assertIn("use another namespace", release.refusal())
        release.plane.kubectl("delete", "-f", "-", text=service)

    def storage_cannot_change(self, release):
        state = release.plane.get(f"configmaps/{NAME}-state")
        self.assertIn("storage must stay {size: 100Gi",
                      release.refusal(replicas=3, storage={"size": "200Gi"}))
        self.assertIn("nameserver.storage must stay", release.refusal(
            nameserver={"replicas": 1, "storage": {"className": "fast"}}))
        self.assertEqual(release.nodes()[4]["state"], "active")
        self.assertEqual(release.plane.get(f"configmaps/{NAME}-state"), state)

    def keys_must_fit(self, release):
        present = {name: base64.b64decode(text).decode() for name, text in release.keys().items()}
        old, new = present["cluster.key"], secrets.token_hex(32)
        for name, key in (("fresh", new), ("too-early", f"{new}\n{old}"),
                          ("commented", f"# {old}{new}"),
                          ("copy", f"# ours\r\n{old.strip().upper()}\r\n{new}\r\n")):
            release.plane.kubectl("create", "secret", "generic", name, *(
                f"--from-literal={file}={text}"
                for file, text in (present | {"cluster.key": key}).items()))
        for name in "fresh", "too-early", "commented":
            self.assertIn("would split", release.refusal(security={"existingSecret": name}))
        release.apply(security={"existingSecret": "copy"})
        pods = release.brokers()
        self.assertNotEqual(release.plane.attempt("helm", "rollback", NAME, "1").returncode, 0)
        self.assertIn("which compares the keys", last_hook_log(release))
        self.assertIn(f"helm rollback {NAME} 2", last_hook_log(release))
        release.helm("rollback", NAME, "2", "--wait", "--timeout=10m")
        self.assertEqual(release.brokers(), pods)

    def pods_count_without_the_configmap_and_the_record(self, release):
        release.plane.kubectl("delete", "configmap", f"{NAME}-state")
        release.kubelet.running()[f"{NAME}-nameserver-0"].crash()
        self.assertIn("cannot shrink", release.refusal(replicas=3))
        self.assertEqual(release.plane.get("pods/" + release.brokers()[4].name)["metadata"].get(
            "deletionTimestamp"), None)

    def test_harmful_changes(self):
        with Kubelet("abcd") as kubelet:
            release = Release(kubelet, replicas=4, nameserver={"replicas": 1},
                              stableAddress={"enabled": False})
            self.the_plain_manifests_are_in_the_way(release)
            release.apply()
            self.storage_cannot_change(release)
            self.keys_must_fit(release)
            self.pods_count_without_the_configmap_and_the_record(release)
