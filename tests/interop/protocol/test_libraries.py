"""Client libraries and frameworks at their defaults, against the default cluster."""

import unittest

import pytest

from tests.interop.features import note_library
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.stock.probes import LIBRARIES, probe, repeat_if_cold


class Libraries(unittest.TestCase):
    def expect(self, client, command, bodies):
        for body in bodies:
            client(command, body)
        wait_for(f"{bodies}", lambda: set(bodies) <= set(client("received").split()), 120)

    def each(self, scenario):
        with Cluster(port_step=10, settings={"transactionTimeOut": 200}) as cluster:
            for profile in LIBRARIES:
                cluster.wait_ready()
                cluster.create_topic(profile)
                with self.subTest(profile), probe(cluster, profile, profile) as client:
                    repeat_if_cold(client, "send", "warm-up")
                    scenario(cluster, profile, client)

    def test_send_consume_and_check_back(self):
        def scenario(_, profile, client):
            if LIBRARIES[profile][2]:
                self.expect(client, "transaction", ["checked"])
            self.expect(client, "send", [f"m{i}" for i in range(12)])
            note_library(profile)

        self.each(scenario)

    @pytest.mark.long
    def test_a_node_stays_away(self):
        def scenario(cluster, _, client):
            self.expect(client, "send", [f"before{i}" for i in range(12)])
            cluster.kill(1)
            try:
                cluster.wait_ready()
                self.expect(client, "send", [f"after{i}" for i in range(12)])
            finally:
                cluster.start(1)

        self.each(scenario)
