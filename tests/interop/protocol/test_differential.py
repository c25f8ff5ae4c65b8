"""Compares raftmq with Apache RocketMQ 5.3.3; differences.py lists what may differ."""

import subprocess
import tempfile
import unittest

from tests.integration.remoting import Connection
from tests.interop.apache import BROKER, Apache, is_built
from tests.testkit.apache.differences import INTENDED
from tests.testkit.apache.sequences import Session, corner_steps, steps
from tests.testkit.clients.operations import wait_for_level
from tests.testkit.cluster import Cluster
from tests.testkit.paths import BUILT, INTEROP
from tests.testkit.stock.grpc_sdks import PYTHON, require, sdk_environment
from tests.testkit.tier import by_tier


def compare(sequence, *sessions):
    """Yields each unlisted difference with its step."""
    for step in sequence:
        theirs, ours = (getattr(session, step.action)(step) for session in sessions)
        observed = (step.tag if step.action == "corner" else step.action, theirs, ours)
        if theirs != ours and all(row.observed != observed for row in INTENDED):
            yield str(observed), step


@unittest.skipUnless(is_built("5.3.3"), "Java or Apache RocketMQ could not be had")
class Differential(unittest.TestCase):
    def test_every_difference_is_listed(self):
        apache = self.enterContext(Apache("5.3.3"))
        settings = {"electionTimeoutMs": 2000, "recallMessageEnable": "true"}
        cluster = self.enterContext(Cluster(settings=settings))
        cluster.wait_ready()
        wait_for_level(cluster)
        unlisted = {}
        for sequence in (corner_steps(), *(steps(seed, 120) for seed in range(by_tier(3, 20)))):
            # New connections, because Apache closes one whose oldest heartbeat has expired.
            with (
                Connection(f"127.0.0.1:{apache.port}", 30) as theirs,
                Connection(cluster.address(1, "broker-a"), 30) as ours,
            ):
                unlisted.update(
                    compare(sequence, Session(theirs, BROKER), Session(ours, "broker-a"))
                )
        if unlisted:
            self.fail("".join(f"\n{seen} at {tuple(step)}" for seen, step in unlisted.items()))


class Grpc(unittest.TestCase):
    """Against the proxy and two brokers of 5.5.0; grpc_differences.py lists what may differ."""

    def test_every_difference_is_listed(self):
        require("python")
        if not (BUILT / "grpc-proxy/ready").exists():
            self.skipTest("Apache's proxy could not be had")
        # The proxy listens on all interfaces, and the JVMs' writes would stall a shared disk.
        script = 'ip link set lo up; mount -t tmpfs none "$TMPDIR"; exec "$@"'
        with tempfile.TemporaryDirectory() as home:
            done = subprocess.run(
                ["unshare", "--map-root-user", "--net", "--mount", "sh", "-ec", script, "sh",
                 PYTHON, INTEROP / "grpc/differential.py"], capture_output=True, text=True,
                env=sdk_environment(home) | {"TMPDIR": home}, check=False)
        self.assertEqual(done.returncode, 0, done.stderr + done.stdout)
