"""The Helm chart stops a harmful change before it has touched the cluster."""

import unittest

from kubelet import Kubelet
from release import NAME, Release

# isort: split
from tier import long_only


@long_only
class Guards(unittest.TestCase):
    def storage_cannot_change(self, release):
        state = release.plane.get(f"configmaps/{NAME}-state")
        self.assertIn("storage must stay {size: 100Gi",
                      release.refusal(replicas=3, storage={"size": "200Gi"}))
        self.assertIn("nameserver.storage must stay", release.refusal(
            nameserver={"replicas": 1, "storage": {"className": "fast"}}))
        self.assertEqual(release.nodes()[4]["state"], "active")
        self.assertEqual(release.plane.get(f"configmaps/{NAME}-state"), state)

    def test_harmful_changes(self):
        with Kubelet("abcd") as kubelet:
            release = Release(kubelet, replicas=4, nameserver={"replicas": 1},
                              stableAddress={"enabled": False})
            release.apply()
            self.storage_cannot_change(release)
