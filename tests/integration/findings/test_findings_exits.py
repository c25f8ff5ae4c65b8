"""The remedy for a server that exits at each start leads to its own error."""

import re
from pathlib import Path

from tests.testkit.cli.findings import of_doctor, wait_findings
from tests.testkit.hosts.network import Network

LOG = "the last ERROR lines in its log say why (`journalctl -u raftmq-{}`)"


def test_a_nameserver_with_a_zeroed_file(start_cluster):
    cluster = start_cluster(nodes=1, groups=1)
    file = Path(cluster.directory, "kv-0.json")
    file.write_bytes(bytes(100))
    cluster.restart_nameserver(0)
    failing = cluster.processes["nameserver-0"]
    failing.expect_failure()
    assert failing.wait(30) == 1
    wait_findings(lambda: of_doctor(cluster.cli), "nameserver-down", says=LOG.format("nameserver"))
    log = Path(cluster.directory, "nameserver-0.log").read_text()
    assert "remove the file" in re.findall("ERROR.*", log)[-1]
    file.unlink()
    cluster.start_nameserver(0)
    wait_findings(lambda: of_doctor(cluster.cli))


def test_a_node_whose_host_has_another_address():
    with Network() as network:
        old, new = "10.77.0.50", "10.77.0.51"
        host = network.add("mq", new)
        network.init_cluster(old)
        network.start_nameserver(host, "-sbindAddress=0.0.0.0", name=old)
        log = host.attempt("raftmq-broker", "-sdiskReserveSize=0", "-c",
                           f"{network.directory}/{old}/broker.conf").stderr
        assert "correct `nodes`" in re.findall("ERROR.*", log)[-1], log
        assert "free the port" not in log
        wait_findings(
            lambda: of_doctor(lambda *words, **_: host.attempt(
                "raftmq", *words, "-n", f"{new}:9876").stdout),
            "nothing-registered", says=LOG.format("broker"))
