"""`cluster init` spreads replicas over hosts and racks, in files that a broker accepts."""

import collections
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

import pytest

from tests.testkit.cluster import BINARIES

pytestmark = pytest.mark.quick


class ClusterInit(unittest.TestCase):
    def init(self, hosts, *options, expect=0):
        """Returns the node ids of each group."""
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        done = subprocess.run(
            [os.path.join(BINARIES, "raftmq"), "cluster", "init", "-D", self.directory, *hosts,
             *options], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, expect, done.stderr)
        self.error = done.stderr
        if expect != 0:
            return self.assertEqual(os.listdir(self.directory), [])
        self.file = self.directory / hosts[-1].split("@")[0] / "broker.conf"
        self.settings = dict(line.split("=", 1) for line in self.file.read_text().splitlines()
                             if "=" in line and not line.startswith("#"))
        parts = (group.partition("@") for group in self.settings["groups"].split(";"))
        return {name: [int(n) for n in ids.split(",") if n] for name, _, ids in parts}

    def test_three_hosts_hold_every_group(self):
        self.init(["a", "b", "c"])
        self.assertEqual(self.settings["groups"], "broker-a;broker-b;broker-c")
        self.assertEqual(self.settings["namesrvAddr"], "a:9876;b:9876;c:9876")
        self.assertNotIn("rack", self.settings)

    def test_floating_addresses_are_checked_against_the_hosts(self):
        hosts = [f"10.0.0.{n}" for n in (1, 2, 3, 4)]
        self.init(hosts[:3], "--floating", "10.0.0.9/24")
        self.assertEqual(self.settings["floatingAddresses"], "10.0.0.9")
        self.init(hosts, "-g2", "--floating", "10.0.0.8, 10.0.1.9/16")
        self.assertEqual(self.settings["floatingAddresses"], "broker-a@10.0.0.8;broker-b@10.0.1.9")
        for count, value, error in (
                (3, "10.0.1.9/24", "not a host address in the subnet of 10.0.0.1"),
                (3, "10.0.0.255/24", "not a host address"), (3, "10.0.0.2/24", "belongs to"),
                (3, "10.0.0.9", "prefix length"), (3, "10.0.0.9/33", "prefix length"),
                (3, "", "prefix length"), (3, "mq/24", "not an IPv4"), (3, "fd00::9/64", "IPv4"),
                (3, "10.0.0.8/24,10.0.0.9", "each of the 3"), (1, "10.0.0.9/24", "several hosts"),
                (3, "10.0.0.8/24,10.0.0.9,10.0.0.9", "must differ"),
                (4, "10.0.0.9/24", "cannot share an address")):
            with self.subTest(value):
                self.init(hosts[:count], "--floating", value, expect=2)
                self.assertIn(error, self.error)

    def test_replicas_are_even_and_on_different_racks(self):
        for count, racks, group_count, replicas in (
                (4, 4, 4, 3), (6, 6, 6, 3), (6, 3, 6, 3), (6, 2, 6, 3), (8, 4, 11, 3),
                (10, 5, 7, 5), (12, 4, 12, 3), (100, 5, 128, 3)):
            with self.subTest(hosts=count, racks=racks):
                rack = {n + 1: n * racks // count for n in range(count)}
                groups = self.init([f"h{n}@r{rack[n]}" for n in rack],
                                   "-g", str(group_count), "-r", str(replicas))
                self.assertEqual(len(groups), group_count)
                self.assertEqual(self.settings["rack"], f"r{racks - 1}")
                for ids in groups.values():
                    self.assertEqual(len(set(ids)), replicas)
                    self.assertEqual(len({rack[n] for n in ids}), min(racks, replicas))
                load = collections.Counter(n for ids in groups.values() for n in ids)
                self.assertLessEqual(max(load.values()) - min(load[n] for n in rack), 1)

    def test_the_largest_cluster_is_accepted(self):
        groups = self.init([f"127.0.1.{n}" for n in range(1, 256)], "-g", "511")
        self.assertEqual(len(groups), 511)
        self.assertEqual({len(ids) for ids in groups.values()}, {3})
        self.assertEqual(len(list(self.directory.glob("*/namesrv.conf"))), 3)
        done = subprocess.run(
            [os.path.join(BINARIES, "raftmq-broker"), "-c", self.file, "--check-config",
             "--set", f"storePathRootDir={self.directory}/data"],
            capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertNotIn("no record", done.stderr)

    def test_impossible_layouts_write_nothing(self):
        for hosts, *options in ((["a", "b"], "-r", "3"), (["a", "b", "c"], "-g", "65"), (["a@"],),
                                (["a@x/y"],), (["a@x", "A@y"],), (["a"], "--nameservers", "2")):
            with self.subTest(hosts=hosts, options=options):
                self.init(hosts, *options, expect=2)
