"""An orderly Go consumer that reaches a secured cluster only through mapped ports."""

import re
from pathlib import Path

from tests.testkit.cluster import wait_for
from tests.testkit.hosts.network import PUBLIC, Network
from tests.testkit.stock.probes import probe

NAMES = ("mq1", "mq2", "mq3")


def test_a_message_that_keeps_failing_becomes_a_dead_letter(monkeypatch):
    with Network() as network:
        network.init_cluster(*NAMES, secure=True)
        nodes = [network.add(name) for name in NAMES]
        mapping = {9876: f"{nodes[0].address}:9877"}
        for number, node in enumerate(nodes):
            first = 30911 + 1000 * number
            mapping |= {first + step: f"{node.address}:{10911 + step}" for step in (0, 10, 20)}
            network.start_nameserver(node, "-sexternalListenPort=9877")
            network.start_broker(node, f"-sexternalAddress={PUBLIC}:{first}")
        inside = nodes[0]
        inside.wait_healthy()
        inside.cli("topic", "create", "T", "-q", "1", "-b", "broker-b")
        user = dict(re.findall(r'(\w+): "(.*)"', Path(network.credentials).read_text()))
        monkeypatch.setenv("ACCESS_KEY", user["accessKey"])
        monkeypatch.setenv("SECRET_KEY", user["secretKey"])
        monkeypatch.setenv("ORDERLY", "1")
        for body in "poison", "next":  # The consumer's very first pull gets them.
            inside.cli("message", "send", "T", body)

        outside = network.add_outside(mapping)
        inner_namesrv, network.namesrv = network.namesrv, f"{PUBLIC}:9876"
        with outside.entered():
            client = probe(network, "T", "go")
        network.namesrv = inner_namesrv
        with client:
            wait_for("the next message", lambda: "next" in client("received"), 90)
        assert "poison" in inside.cli("message", "tail", "%DLQ%CT")
