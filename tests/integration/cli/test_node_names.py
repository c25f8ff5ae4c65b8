"""Every option that takes a node's id takes its host or address too."""

import subprocess

from tests.integration.cluster import BINARIES
from tests.testkit.cluster import wait_for


def test_a_name_does_what_the_id_does(start_cluster):
    cluster = start_cluster()
    names = {node: cluster.address(node, "broker-a") for node in (1, 2, 3)}

    def run(command):
        return subprocess.run([f"{BINARIES}/raftmq", *command.split(), "-n", cluster.namesrv],
                              capture_output=True, text=True, check=False)

    wait_for("the record", lambda: run("broker-group add new -N 1,2,3 --dry-run").returncode == 0)
    for command, status in (("leader transfer broker-a -m", 2),
                            ("broker-group move broker-a -T", 2),
                            ("broker-group add new -N", 1), ("cluster restart -c true -N", 3)):
        assert run(f"{command} 127.0.0.99").returncode == status, command
    for command in ("broker-group add new --dry-run -N {0},2,{2}",
                    "broker-group move broker-a --dry-run --from {0} --to {1}",
                    "broker-group move broker-a --dry-run --from {2}",
                    "broker-group move broker-a --dry-run --from {0} --to 1",
                    "cluster restart -c true --dry-run -N {2},1"):
        by_id, by_name = run(command.format(*names)), run(command.format(*names.values()))
        assert (by_name.returncode, by_name.stderr) == (by_id.returncode, by_id.stderr), command
        assert by_name.stdout == by_id.stdout
    assert "Node 2 leads" in run(f"leader transfer broker-a -m 3 -m {names[2]}").stdout
    assert "Node 3 leads" in run(f"leader transfer broker-a -m {names[2]} -m 3").stdout

    cluster.kill(2)
    cluster.kill(3)
    recover = f"broker-group unsafe-recover broker-a -t 1s -m {names[1]}"
    wait_for("the plan", lambda: "Node 1 would become" in run(recover).stdout)
