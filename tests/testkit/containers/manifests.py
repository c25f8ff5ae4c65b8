"""The sample files in deploy, and a reader for their YAML."""

import json
import subprocess

from tests.testkit.paths import ROOT

HAPROXY = ROOT / "deploy/haproxy/haproxy.cfg"
COMPOSE = ROOT / "deploy/docker/compose.yaml"
MANIFESTS = [ROOT / f"deploy/kubernetes/{name}.yaml" for name in ("nameserver", "broker")]
NAMES = ("mq1", "mq2", "mq3")


def yaml_documents(text):
    """Through Debian's Python, which is the one that has python3-yaml."""
    script = "import json, sys, yaml; json.dump(list(yaml.safe_load_all(sys.stdin)), sys.stdout)"
    return json.loads(subprocess.check_output(["/usr/bin/python3", "-c", script], input=text,
                                              text=True))
