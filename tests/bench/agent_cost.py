"""The rate of 1 KiB sends to the default cluster through `raftmq agent`, against the direct rate.

    python3 -m tests.bench.agent_cost

The two take turns, and each figure is a median. The agent shares the machine with the cluster.
"""

import argparse
import re
import statistics
import subprocess
from json import loads
from pathlib import Path

from tests.testkit.clients.local_agent import LocalAgent
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.written import WrittenCluster


def rate(cluster, nameservers, depth, seconds):
    result = loads(subprocess.check_output([
        cluster.cli_program, "bench", "send", "-n", nameservers, "-T", "Orders", "-c1",
        f"-d{depth}", f"-s{seconds}", "-w1", "-ojson",
        "--credentials", cluster.files / cluster.host(1) / "admin.credentials"]))
    assert result["failed"] == 0, result
    return result["messagesPerSecond"]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--turns", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=4, help="of each turn")
    options = parser.parse_args()
    with WrittenCluster() as cluster, LocalAgent(cluster.namesrv) as agent:
        cluster.wait_well()
        cluster.cli("topic", "create", "Orders")
        wait_for("the route", lambda: len(agent.addresses("Orders")) == 3)
        for depth in 10, 256:
            turns = [[rate(cluster, way.namesrv, depth, options.seconds)
                      for way in (cluster, agent)]
                     for _ in range(options.turns)]
            direct, through = map(statistics.median, zip(*turns, strict=True))
            status = Path(f"/proc/{agent.process.pid}/status").read_text()
            peak = int(re.search(r"VmHWM:\s*(\d+)", status)[1]) * 1024 / 1e6
            print(f"{3 * depth} in flight: {direct:.0f}/s direct, {through:.0f}/s through the agent"
                  f" ({through / direct:.2f}), which took {peak:.0f} MB at most")
        assert agent.metric("requests_total") > 0


if __name__ == "__main__":
    main()
