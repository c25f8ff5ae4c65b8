"""The broker settings that each way of installing raftmq comes with."""

import re
import tempfile
from pathlib import Path

from tests.testkit.cli import dev
from tests.testkit.cluster import Cluster
from tests.testkit.containers.bare_pods import objects
from tests.testkit.containers.manifests import COMPOSE, MANIFESTS, yaml_documents
from tests.testkit.paths import ROOT

# Addresses, paths and keys, which a test must choose for itself.
PLACES = re.compile(r"nodeId|nodes|groups|portStep|metadataPortOffset|brokerClusterName|"
                    r"auth\w+Enabled|http\w+|tls\..*|\w+(Addr|Address|Port|Path|Dir)")


def of_file(text):
    lines = re.sub(r"\\\n\s*", "", text).splitlines()
    return dict(line.split("=", 1) for line in lines if line and not line.startswith("#"))


def of_environment(variables):
    return {re.sub(r"_(\w)", lambda word: word[1].upper(), name.removeprefix("RAFTMQ_").lower()):
            value for name, value in variables.items()
            if name.startswith("RAFTMQ_") and name != "RAFTMQ_NAMESRV"}


def cluster_init():
    with tempfile.TemporaryDirectory() as directory:
        dev.run("cluster", "init", "-D", directory, "127.0.0.1", "127.0.0.2", "127.0.0.3")
        return of_file(Path(directory, "127.0.0.1/broker.conf").read_text())


def package():
    return of_file((ROOT / "deploy/debian/broker.conf").read_text())


def sample_file():
    return of_file((ROOT / "deploy/config/broker.conf").read_text())


def compose():
    (document,) = yaml_documents(COMPOSE.read_text())
    return of_environment(document["services"]["node-1"]["environment"])


def manifests():
    (nodes,) = (each for each in yaml_documents(MANIFESTS[1].read_text())
                if each["kind"] == "StatefulSet")
    (container,) = nodes["spec"]["template"]["spec"]["containers"]
    return of_environment({each["name"]: each.get("value") for each in container["env"]})


def chart():
    pods = objects({}, helm="helm3")["StatefulSet/raftmq"]["spec"]["template"]
    return of_file(pods["metadata"]["annotations"]["raftmq/broker.conf"])


def raftmq_dev():
    with tempfile.TemporaryDirectory() as directory, dev.Dev(directory, 1) as running:
        words = [word for pid in running.pids()
                 if "raftmq-broker" in (line := Path(f"/proc/{pid}/cmdline").read_text())
                 for word in line.split("\0")]
    return of_file("\n".join(word[2:] for word in words if word.startswith("-s")))


WAYS = cluster_init, package, sample_file, compose, manifests, chart, raftmq_dev


class InstalledCluster(Cluster):
    """It has one broker group, and the settings of an installation with `times` above them. The
    disks are simulated, so it needs none of the settings that suit other tests to this host."""

    def __init__(self, installed, times):
        assert installed
        self.installed = {key: value for key, value in installed.items()
                          if not PLACES.fullmatch(key)} | times
        super().__init__(nodes=3 if "nodes" in installed else 1, groups=1, disk_faults=True,
                         secured=installed.get("authenticationEnabled") == "true",
                         settings=self.installed)

    def node_arguments(self, node):
        program, *words = super().node_arguments(node)
        unwanted = {"diskReserveSize", "cleanFileForciblyEnable"} - set(self.installed)
        return [program, *(f"--set={setting}" for setting in words[1::2]
                           if setting.split("=")[0] not in unwanted)]
