"""The Helm chart rejects values that could not take effect. It needs no cluster for these."""

import json
import re
import subprocess
import unittest

from container_tools import ROOT, from_conda, run
from release import CHART

# isort: split
from tier import long_only

ARCHIVE = {"url": "s3://bucket", "existingSecret": "archive"}
REJECTED = (
    ({"replica": 5}, "replica"),
    ({"replicas": 2}, "replicas"),
    ({"replicas": "5"}, "replicas"),
    ({"replicationFactor": 5}, "cannot exceed replicas"),
    ({"brokerGroups": ["a", "a"]}, "brokerGroups"),
    ({"brokerGroups": ["a;b"]}, "brokerGroups"),
    ({"brokerGroups": ["lock"]}, "lock file"),
    ({"storage": {"size": "100"}}, "size"),
    ({"image": {"tag": 0.4}}, "tag"),
    ({"settings": {"regionId": "a\nauthenticationEnabled=false"}}, "regionId"),
    ({"settings": {"tls": {"enable": True}}}, "tls"),
    ({"settings": {"nodeId": 7}}, "the chart decides nodeId"),
    ({"nameserver": {"settings": {"listenPort": 1}}}, "the chart decides listenPort"),
    ({"settings": {"featureLevelMax": 2}}, "cluster record"),
    ({"podAnnotations": {"raftmq/broker.conf": ""}}, "the chart decides"),
    ({"tls": {"requireClientCertificate": True, "existingSecret": "tls"}}, "enforcing"),
    ({"external": {"type": "NodePort"}}, "need external.host"),
    ({"external": {"host": "mq", "type": "NodePort"}}, "need each other"),
    ({"external": {"host": "mq:9876"}}, "host"),
    ({"external": {"host": "mq"}, "security": {"accessControl": False}}, "accessControl"),
    ({"archive": {"region": "eu-west-1"}}, "need archive.url"),
    ({"archive": {"url": "s3://bucket"}}, "keep a copy"),
    ({"archive": ARCHIVE | {"url": "/mnt/archive"}}, "url"),
    ({"archive": ARCHIVE | {"webIdentity": {"audience": "minio"}}}, "roleArn"),
    ({"archive": ARCHIVE | {"endpoint": "https://s3", "webIdentity": {"roleArn": "r"}}},
     "stsEndpoint"),
    ({"monitoring": {"rules": "deploy/monitoring/alerts.yml"}}, "--set-file"),
    ({"monitoring": {"dashboard": "dashboard.json"}}, "--set-file"),
)


@long_only
class Values(unittest.TestCase):
    def setUp(self):
        self.helms = [from_conda(name) / "helm" for name in ("kubernetes", "helm3")]

    def render(self, helm, values, name="raftmq", *options):
        return subprocess.run([helm, "template", name, CHART, "-f", "-", *options],
                              input=json.dumps(values), capture_output=True, text=True, check=False)

    def test_the_chart_is_clean_and_has_the_version_of_the_programs(self):
        for helm in self.helms:
            run(helm, "lint", "--strict", CHART)
        version = re.search(r"raftmq VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]
        for file in CHART / "Chart.yaml", CHART / "examples/agent-sidecar.yaml":
            self.assertRegex(file.read_text(), f"(appVersion: |raftmq:){re.escape(version)}\n")

    def test_a_rejection_has_the_reason(self):
        for helm in self.helms:
            for values, reason in REJECTED:
                with self.subTest(helm=helm, values=values):
                    done = self.render(helm, values)
                    self.assertNotEqual(done.returncode, 0)
                    self.assertIn(reason, done.stderr)

    def test_names_that_are_too_long(self):
        helm = self.helms[0]
        self.assertIn("at most 40", self.render(helm, {}, "n" * 40).stderr)
        self.assertIn("413", self.render(helm, {}, "n" * 30, "--namespace", "n" * 30).stderr)

    def test_only_the_chart_sets_what_it_writes_into_a_configuration(self):
        text = self.render(self.helms[0], {
            "external": {"host": "mq"},
            "tls": {"existingSecret": "tls", "mode": "enforcing", "requireClientCertificate": True},
            "archive": ARCHIVE | {"region": "r", "endpoint": "https://s3", "privateCa": True},
        }).stdout
        keys = {line.partition("=")[0]
                for file in re.findall(r'raftmq/(?:broker|namesrv)\.conf: (".*")', text)
                for line in json.loads(file).splitlines()}
        self.assertLessEqual({"nodes", "kvConfigPath", "archiveS3TrustFile"}, keys)
        for key in keys:
            self.assertIn(f"decides {key}",
                          self.render(self.helms[0], {"settings": {key: 1}}).stderr)
