"""The Helm chart's life on a real control plane, under the load of a stock Java client."""

import contextlib
import unittest

import pytest

from tests.testkit.cluster import wait_for
from tests.testkit.containers.chart_release import NAME, SETTINGS, Release
from tests.testkit.containers.kubelet import ZONE, Kubelet

ZONES = "east", "west", "north", "east", "west"


class Steps(unittest.TestCase):
    def assert_nodes(self, release, count):
        """The first nodes hold all replicas, evenly, and only they have pods."""
        release.wait_healthy()
        nodes = release.nodes()
        self.assertEqual({node: row["state"] for node, row in nodes.items()},
                         {node: "active" if node <= count else "removed"
                          for node in range(1, max(count, *nodes) + 1)})
        self.assertEqual({node for node, row in nodes.items() if row["replicas"]},
                         set(release.brokers()))
        for row in release.groups().values():
            self.assertEqual(len(row["nodes"]), release.values.get("replicationFactor", 3))

    def assert_zones_are_racks(self, release):
        self.assertEqual({node: row["rack"] for node, row in release.nodes().items()
                          if row["state"] == "active"},
                         {node: ZONES[int(pod.spec["nodeName"].removeprefix("host-"))]
                          for node, pod in release.brokers().items()})
        for row in release.groups().values():
            self.assertCountEqual(row["racks"], set(ZONES))

    @contextlib.contextmanager
    def unrestarted(self, release, *nodes):
        before = release.brokers()
        yield
        for node in nodes:
            self.assertIs(release.brokers()[node], before[node])
            self.assertFalse(before[node].deleted.is_set())

    def wait_replaced(self, release, node, old):
        wait_for("a new pod", lambda: release.brokers().get(node, old) is not old, 240)
        release.wait_healthy()


@pytest.mark.long
class UnderLoad(Steps):
    def lose_volume(self, release, node):
        old, volume = release.brokers()[node], release.volume(node)
        release.plane.kubectl("delete", "pvc", f"data-{old.name}", "--wait=false")
        old.kill()
        release.plane.kubectl("delete", "pod", old.name)
        self.wait_replaced(release, node, old)
        self.assertNotEqual(release.volume(node), volume)
        held = [name for name, row in release.groups().items() if node in row["nodes"]]
        self.assertTrue(held)
        for group in held:
            self.assertTrue((release.volume(node) / "broker" / group / "log").is_dir())

    def restart_all_by_an_upgrade(self, release):
        old, keys, serving = release.brokers(), release.keys(), set()
        release.kubelet.observers.append(lambda: serving.add(sum(
            pod.ready and not pod.deleted.is_set() for pod in release.brokers().values())))
        release.apply(settings=SETTINGS | {"maxMessageSize": 5242880})
        release.kubelet.observers.clear()
        self.assertEqual(min(serving), len(old) - 1)
        for node, pod in old.items():
            self.assertIsNot(release.brokers()[node], pod)
            self.assertEqual(pod.main.process.returncode, 0)
            self.assertIn("preStop: 0", pod.log.read_text())
        self.assertEqual(release.keys(), keys)
        self.assertIn("5242880", release.run("raftmq", "config", "get", "maxMessageSize"))

    def reinstall(self, release):
        keys, groups = release.keys(), release.groups()
        release.uninstall()
        self.assertIn("Start it first with replicas=5", release.refusal(replicas=3))
        self.assertEqual(release.brokers(), {})
        release.apply()
        self.assertEqual(release.keys(), keys)
        self.assertEqual({name: row["nodes"] for name, row in release.groups().items()},
                         {name: row["nodes"] for name, row in groups.items()})

    def test_from_three_to_five_and_back(self):
        with Kubelet(ZONES) as kubelet:
            release = Release(kubelet, placement={"rackLabel": ZONE})
            release.apply()
            with release.load() as load:
                volumes = {}
                for count in 5, 3, 5:
                    with self.unrestarted(release, 1, 2, 3):
                        release.apply(replicas=count)
                        self.assert_nodes(release, count)
                    self.assert_zones_are_racks(release)
                    self.assertEqual(volumes.setdefault(count, release.volume(count)),
                                     release.volume(count))
                    load.wait_progress()
                for node in 1, 5:  # A founder, and a node that has joined.
                    self.lose_volume(release, node)
                    load.wait_progress()
                self.restart_all_by_an_upgrade(release)
                load.wait_progress()
                print(f"\n{len(load.told('failed'))} calls failed before the uninstallation")
                self.reinstall(release)
                load.wait_progress()
                release.apply(replicas=3)
                self.assert_nodes(release, 3)
                load.stop()
            load.audit()


@pytest.mark.long
class Mishaps(Steps):
    def a_node_is_down(self, release, load):
        first, second = release.brokers()[1], release.brokers()[2]
        first.crash()
        with self.unrestarted(release, 2, 3):
            self.assertIn(f"Not ready: {NAME}-0", release.refusal(podAnnotations={"a": "b"}))
        release.plane.kubectl("delete", "pod", second.name, "--wait=false")
        wait_for("preStop", second.deleted.is_set)
        for _ in range(5):
            load.wait_progress()
        self.assertTrue(second.main.running)
        first.broken = False
        self.wait_replaced(release, 2, second)

    def shrinking_is_refused(self, release):
        release.apply(replicas=4, replicationFactor=4)
        with self.unrestarted(release, 1, 2, 3, 4):
            self.assertIn("would go from 4 replicas to 3",
                          release.refusal(replicas=3, replicationFactor=3))
            self.assert_nodes(release, 4)

    def a_dead_node_leaves_and_returns_with_its_replicas(self, release, load):
        volume = release.volume(4)
        release.brokers()[4].crash()
        release.apply(replicas=3, replicationFactor=3, upgrades={"acceptWarnings": True})
        self.assert_nodes(release, 3)
        self.assertTrue((volume / "broker/broker-a/log").is_dir())
        load.wait_progress()
        release.apply(replicas=4, upgrades={})
        self.assertEqual(release.volume(4), volume)
        self.assert_nodes(release, 4)

    def shrinking_is_given_up(self, release):
        with self.unrestarted(release, 1, 2, 3, 4):
            # Helm gives up long before the moves have waited for clients. Its hook goes on.
            self.assertNotEqual(
                release.attempt("--timeout=5s", replicas=3, clientRefreshSeconds=40).returncode, 0)
            wait_for("the decommission", lambda: release.nodes()[4]["state"] == "leaving", 120)
            release.apply()
            self.assert_nodes(release, 4)

    def a_rollback_decommissions(self, release):
        release.plane.kubectl("delete", "configmap", f"{NAME}-state")  # The record is enough.
        release.helm("rollback", NAME, "1", "--wait", "--timeout=10m")
        release.values["replicas"] = 3
        self.assert_nodes(release, 3)

    def groups_are_added(self, release):
        names = ["broker-a", "broker-b", "broker-c", "by-hand", "broker-e"]
        release.run("raftmq", "broker-group", "add", "by-hand", "--nodes", "1,2", "--yes")
        self.assertIn("must be on nodes 1, 2 and 3", release.refusal(brokerGroups=names))
        release.run("raftmq", "broker-group", "move", "by-hand", "--to", 3)
        release.apply(brokerGroups=names)
        self.assertEqual({name: row["state"] for name, row in release.groups().items()},
                         dict.fromkeys(names, "active"))
        release.run("raftmq", "topic", "create", "New", "-b", "broker-e")
        wait_for("a send", lambda: release.brokers()[1].main.execute(
            "raftmq", "message", "send", "New", "first").returncode == 0, 60)
        for wrong in names[:3], names[::-1]:
            self.assertIn("must begin with the cluster's groups",
                          release.refusal(brokerGroups=wrong))

    def test_nothing_is_lost(self):
        with Kubelet(ZONES) as kubelet:
            release = Release(kubelet, podTemplates={"all": {
                "metadata": {"labels": {"team": "payments"}},
                "spec": {"securityContext": {"runAsUser": 1234, "runAsGroup": 123, "fsGroup": 123},
                         "containers": [{"name": "*", "env": [{"name": "TZ", "value": "UTC"}]}]}}})
            release.apply()
            with release.load() as load:
                self.a_node_is_down(release, load)
                self.shrinking_is_refused(release)
                self.a_dead_node_leaves_and_returns_with_its_replicas(release, load)
                self.shrinking_is_given_up(release)
                self.a_rollback_decommissions(release)
                self.groups_are_added(release)
                load.stop()
            load.audit()
