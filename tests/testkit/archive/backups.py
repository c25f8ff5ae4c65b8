"""Clusters with an archive, and the commands that read it."""

import json
import shlex
import shutil
import subprocess
import time
from pathlib import Path

from tests.integration.ports import port_run
from tests.integration.remoting import read_queue, send_fields
from tests.testkit.cluster import BINARIES, METADATA_GROUP, wait_for

TOOL = Path(BINARIES, "..", "tests", "archive_tool")
QUICK = {"archiveIntervalMs": 300, "checkpointIntervalMs": 200, "leaderBalanceDelayMs": 0}


def now_ms():
    return int(time.time() * 1000)


def config(cluster, node=None, **changes):
    """Writes a node's settings as a broker.conf, and returns its path."""
    node = node or cluster.nodes[0]
    settings = dict(word.split("=", 1) for word in cluster.node_arguments(node)[2::2])
    path = Path(cluster.directory, f"broker-{node}{'-changed' if changes else ''}.conf")
    path.write_text("".join(f"{key}={value}\n" for key, value in {**settings, **changes}.items()))
    return str(path)


def tool(cluster, *words, expect=0):
    """A command that needs no running cluster; returns the finished process."""
    done = subprocess.run([cluster.cli_program, *map(str, words)], stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, timeout=300, check=False)
    assert done.returncode == expect, f"{words}: {done.returncode}\n{done.stdout}{done.stderr}"
    return done


def tool_json(cluster, *words, expect=0):
    return json.loads(tool(cluster, *words, "-o", "json", expect=expect).stdout)


def objects(archive, part=""):
    """The names of an archive's objects that contain `part`, whatever its store is."""
    return [key for key in archive_tool(archive, "list", "").decode().split()[::2] if part in key]


def archive_tool(archive, *words, data=b""):
    settings = (f"{key}={value}" for key, value in archive.settings.items())
    return subprocess.check_output([TOOL, *words, *settings], input=data)


def by_group(rows):
    return {row["group"]: row for row in rows}


def archive_of(cluster, group):
    """The leader's account of its backup; empty without a leader."""
    leader = cluster.leader(group)
    return ((leader and cluster.status(leader, group)) or {}).get("archive", {})


def wait_archived(cluster, seconds=60, through=0):
    """Until all changes are archived, under the id of the cluster record. A restore to a time also
    needs the statements `through` it, which idle groups make only once in an interval."""
    def archived(group):
        archive = archive_of(cluster, group)
        return (archive.get("restorable") and "clusterId" in archive and archive["lagBytes"] == 0
                and not archive["failing"] and archive.get("completeTime", through) >= through)

    for group in (*cluster.group_names, METADATA_GROUP):
        wait_for(f"the backup of {group}", lambda group=group: archived(group), seconds)


def quiet_moment(cluster):
    """A time at which no group changes, and the entry and state hash of each group then."""
    def look():
        statuses = [cluster.status(cluster.wait_leader(group), group, hash_too=True)
                    for group in cluster.group_names]
        return {status["group"]: (status["appliedIndex"], status["stateHash"])
                for status in statuses if status["appliedIndex"] == status["lastIndex"]}

    def attempt():
        before = look()
        time.sleep(0.1)  # A log's time is that of a majority's clocks, as of their last reports.
        moment = now_ms()
        time.sleep(0.1)
        return len(before) == len(cluster.group_names) and look() == before and (moment, before)

    return wait_for("a quiet moment", attempt)


def destroy(cluster):
    """Kills all nodes at once, and deletes their data."""
    for node in cluster.nodes:
        if cluster.running(node):
            cluster.processes[f"node-{node}"].kill()
    for node in cluster.nodes:
        cluster.kill(node)
        shutil.rmtree(Path(cluster.directory, f"node-{node}"))


def replace_nodes(cluster, ids):
    """Gives a stopped cluster other nodes, at other addresses."""
    cluster.node_ports = {node: port_run(cluster.run_length) for node in ids}
    cluster.node_settings = {}


def restore_nodes(cluster, *options):
    """Plans on one node, and runs the plan's command on each. Returns the rows of the last."""
    plan = tool_json(cluster, "restore", "cluster", "-c", config(cluster), *options)
    words = shlex.split(plan["command"])[1:]
    for node in cluster.nodes:
        words[words.index("-c") + 1] = config(cluster, node)
        rows = tool_json(cluster, *words)
    return by_group(rows)


def start_nodes(cluster):
    for node in cluster.nodes:
        cluster.start(node)
    cluster.wait_ready(60)


def send(cluster, topic, *bodies, group="broker-a", queue=0, **properties):
    with cluster.connect(group) as connection:
        for body in bodies:
            connection.send(send_fields(topic, queue, properties), body)


def read(cluster, topic, group="broker-a", queue=0):
    with cluster.connect(group) as connection:
        return read_queue(connection, topic, queue)


def bodies(cluster, topic, group="broker-a"):
    return [message.body for message in read(cluster, topic, group)]


def status_rows(cluster):
    return by_group(json.JSONDecoder().raw_decode(
        cluster.cli("backup", "status", "-o", "json", expect=None))[0])
