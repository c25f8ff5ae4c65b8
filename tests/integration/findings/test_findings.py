"""Each finding about the cluster, staged on real processes: its code appears once, and no other.

A stage is a generator that causes the fault, yields to get the finding, and carries out its printed
remedy. The finding must then go. The table names the code, a text that the finding must have, and
the codes of other causes that the stage needs.
RAFTMQ_SHOW=1 prints each finding.
"""

import collections
import contextlib
import glob
import json
import os
import re
import secrets
import shutil
import signal
import socket
import subprocess
import threading
import unittest
from pathlib import Path

from tests.integration.ports import port_run
from tests.integration.remoting import RemotingError, read_queue, send_fields
from tests.testkit.archive.archives import DirectoryArchive
from tests.testkit.cli.findings import is_about_this_machine, of_doctor, of_status, wait_findings
from tests.testkit.cli.remedies import commands_in, later, type_remedy, wait_gone
from tests.testkit.clients.operations import call
from tests.testkit.cluster import BINARIES, METADATA_GROUP, Cluster, wait_for
from tests.testkit.clusters import released
from tests.testkit.clusters.written import Load, WrittenCluster
from tests.testkit.codes import Request
from tests.testkit.hosts.log_damage import lose_tail
from tests.testkit.hosts.network import Network
from tests.testkit.hosts.store_faults import flip_byte
from tests.testkit.paths import TESTS
from tests.testkit.sizes import GIB, MIB
from tests.testkit.tier import LONG

A, B, C = "broker-a", "broker-b", "broker-c"
DAY = 24 * 3600
USAGE = 2
STAGES = {}
# Staged and remedied in another module, which then calls wait_gone(). Some only in the long tier,
# and commits-waiting only as the symptom of another finding.
ELSEWHERE = {
    "commits-waiting": "test_twins", "commits-halted": "test_twins",
    "deleted-early": "test_disk_pressure", "retention-blocked": "test_upgrade_retention",
    "history-unreadable": "test_history", "node-id-taken": "test_clones",
    "floating-unheld": "test_floating", "floating-contested": "test_floating",
    "floating-unreachable": "test_floating", "floating-missing": "test_floating",
    "keepalived-unready": "test_floating", "floating-too-few": "test_floating",
    "node-on-probation": "test_probation",
    **dict.fromkeys(("data-directory-missing", "disk-read-only", "inodes-exhausted"),
                    "test_findings_reach"),
    "bound-near": "test_bounds", "bound-reached": "test_bounds",
    **dict.fromkeys(("node-crashing", "node-restarting", "started-empty", "disk-growing",
                     "feature-level-held", "nameserver-outdated"), "test_findings_trends"),
}


def stage(site, code, says, *others, doctor_only=False, long=False):
    def register(generator):
        if LONG or not long:
            STAGES.setdefault(site, []).append((generator, (code, *others), says, doctor_only))
        stage.codes.add(code)
        return generator

    return register


stage.codes = set()


def restart(site, *nodes):
    for node in nodes or site.nodes:
        site.stop(node)
        site.start(node)


def confirming(site, option):
    """The CLI of an operator who reads a command's warning, and adds the option that it names."""
    def cli(*words, expect):
        wait_for(f"the request for {option}", lambda: option in site.cli(*words, expect=None))
        return site.cli(*words, option, expect=expect)

    return cli


# ---- The default cluster, which each stage leaves as it found it ----

class Default(Cluster):
    def __init__(self):
        super().__init__(nameservers=2, secured=True, disk_faults=True, settings={
            "leaderBalanceDelayMs": 500, "maxConnections": 500, "diskReserveSize": 16 * MIB,
            "cleanFileForciblyEnable": "true"})
        for disk in self.disks.values():
            disk.capacity = 110 * GIB
            disk.reserved = 10 * GIB  # As for df, these blocks are neither used nor free.

    @contextlib.contextmanager
    def changed(self, node, **settings):
        """Restarts a node with other settings, and afterwards without them."""
        for each in settings, {}:
            self.stop(node)
            self.node_settings[node] = each
            self.start(node)
            if each is settings:
                yield

    def send(self, count=1, size=1):
        with self.connect(A) as connection:
            for _ in range(count):
                connection.send(send_fields("T", 0, {}), bytes(size))

    def certificate(self, days):
        path = Path(self.directory, f"{days}.pem")
        key = Path(self.directory, "key.pem")
        for command in (f"req -newkey ed25519 -nodes -subj /CN=mq -keyout {key} -out {path}.csr",
                        f"x509 -req -in {path}.csr -key {key} -days {days} -out {path}"):
            subprocess.run(["openssl", *command.split()], check=True, capture_output=True)
        return {"tls.server.certPath": path, "tls.server.keyPath": key}


@stage(Default, "node-down", "one more failure stops broker-a, broker-b, broker-c")
def a_node_is_killed(site):
    site.kill(3)
    found = yield
    assert re.match(r"node 3 \(127.0.0.1\) is down since 2\d+-", found["detail"]), found
    assert len(re.findall(r"broker-. +3 +127.* unreachable",
                          site.cli("cluster", "status", expect=5))) == 3
    site.start(3)


@stage(Default, "node-down", "node 2 (127.0.0.1) is down", long=True)
def a_host_freezes(site):
    site.processes["node-2"].send_signal(signal.SIGSTOP)
    first = [row["code"] for row in of_status(site.cli)]
    yield
    site.processes["node-2"].send_signal(signal.SIGCONT)
    assert set(first) <= {"node-down", "no-leader"}, first


@stage(Default, "node-down", "no leader in broker-a, broker-b, broker-c", "node-down")
def two_nodes_are_killed(site):
    site.kill(2)
    site.kill(3)
    assert (yield)["severity"] == "critical"
    site.start(2)
    site.start(3)


@stage(Default, "node-down", ", like its nameserver; one more failure")
def a_host_loses_power(site):
    site.kill(3)
    site._end("nameserver-1", signal.SIGKILL)
    yield
    site.start_nameserver(1)
    site.start(3)


@stage(Default, "node-drained", "raftmq node drain 2 --undo")
def a_node_is_drained(site):
    site.cli_when_well("node", "drain", "2")
    found = yield
    site.cli("cluster", "status")
    type_remedy(site.cli, found)


@stage(Default, "retention-paused", "broker-a, broker-b, broker-c: retention is paused")
def retention_is_paused(site):
    site.cli("config", "set", "retentionPaused=true")
    type_remedy(site.cli, (yield))


@stage(Default, "sends-forbidden", "broker-a, broker-b, broker-c: brokerPermission")
def the_cluster_is_read_only(site):
    site.cli("config", "set", "brokerPermission=4")
    site.cli("config", "set", "routePermission=4", "-b", B)
    found = yield
    assert "cluster-wide, overriding the file: brokerPermission=4." in found["remedy"], found
    assert "routePermission=4 (broker-b)" in found["remedy"], found
    type_remedy(site.cli, found)


@stage(Default, "route-read-only", "`mqadmin addWritePerm -b broker-b`", doctor_only=True)
def one_nameserver_has_wiped_the_write_permission(site):
    with site.open(site.namesrv.split(";")[1]) as nameserver:
        call(nameserver, Request.WIPE_WRITE_PERM_OF_BROKER, brokerName=B)
        found = yield
        assert found["evidence"]["addresses"] == site.namesrv.split(";")[1:], found
        call(nameserver, Request.ADD_WRITE_PERM_OF_BROKER, brokerName=B)


@stage(Default, "topic-write-only", "Sink takes sends on broker-a, broker-b, broker-c",
       doctor_only=True)
def a_topic_is_write_only(site):
    site.cli("topic", "create", "Sink", "-p", "2")
    found = yield
    for broker in found["evidence"]["brokers"]:
        type_remedy(site.cli, found, BROKER=broker)


@stage(Default, "queues-unreadable", "Half has 4 write queues on broker-b,", doctor_only=True)
def a_topic_has_more_write_queues_than_read_queues(site):
    with site.connect(B) as leader:
        for topic, read, write in ("Half", 2, 4), ("Shrinking", 4, 2):
            call(leader, Request.UPDATE_AND_CREATE_TOPIC, topic=topic, readQueueNums=read,
                 writeQueueNums=write, perm=6)
    type_remedy(site.cli, (yield), BROKER=B)


@stage(Default, "leader-pinned", "pinned to node 2")
def a_leader_is_transferred(site):
    site.cli_when_well("leader", "transfer", A, "-m", "2")
    type_remedy(site.cli, (yield))


@stage(Default, "certificate-expiring", "in 23h 5")
def a_certificate_has_one_day_left(site):
    with site.changed(1, **site.certificate(1)):
        yield
        site.cli("cluster", "status")
        shutil.move(site.certificate(90)["tls.server.certPath"], f"{site.directory}/1.pem")
        wait_findings(lambda: of_status(site.cli))


@stage(Default, "certificate-expired", "the TLS certificate of 127.0.0.1 expired at")
def a_certificate_has_expired(site):
    with site.changed(1, **site.certificate(-1)):
        yield
        shutil.move(site.certificate(90)["tls.server.certPath"], f"{site.directory}/-1.pem")
        wait_gone(site.cli, "certificate-expired")


@stage(Default, "settings-differ", "node 2: 3", doctor_only=True)
def one_node_has_another_setting(site):
    with site.changed(2, transactionCheckMax=3):
        yield


@stage(Default, "key-mismatch", "node 3 has another cluster key")
def one_node_gets_another_key(site):
    key = Path(site.directory, "other.key")
    key.write_text(secrets.token_hex(32) + "\n")
    with site.changed(3, clusterKeyPath=key):
        yield


@stage(Default, "other-address-unreachable", "from the setting externalAddress", doctor_only=True)
def an_external_address_is_closed(site):
    with site.changed(1, externalAddress=f"127.0.0.1:{port_run(3)}"):
        yield


@stage(Default, "descriptors-scarce", "of 400 file descriptors", doctor_only=True)
def the_open_file_limit_is_low(site):
    pid = str(site.processes["node-1"].pid)
    limit = subprocess.check_output(["prlimit", "-p", pid, "--nofile", "--raw", "--noheadings",
                                     "-o", "SOFT"], text=True).strip()
    subprocess.run(["prlimit", "-p", pid, "--nofile=400:"], check=True)
    yield
    subprocess.run(["prlimit", "-p", pid, f"--nofile={limit}:"], check=True)


@stage(Default, "nameserver-down", "does not respond")
def a_nameserver_stops(site):
    site._end("nameserver-1", signal.SIGTERM)
    yield
    site.cli("cluster", "status")
    site.start_nameserver(1)


@stage(Default, "no-route", "does not list the leader of broker-a, broker-b, broker-c", long=True)
def a_nameserver_gets_another_key(site):
    key = Path(site.directory, "other.key")
    key.write_text(secrets.token_hex(32) + "\n")
    for path in key, site.key_file:
        site.nameserver_settings["clusterKeyPath"] = path
        site.restart_nameserver(1)
        if path == key:
            yield


@stage(Default, "clock-skew", "the clock of node 2 is 4d ahead of the group's time")
def a_clock_is_wrong(site):
    site.disks[2].clock_offset_s = 4 * DAY + 30
    yield
    site.disks[2].clock_offset_s = 0


@stage(Default, "disk-filling", "the disk of node 3 is 81% used", doctor_only=True)
def a_disk_fills(site):
    site.disks[3].foreign = 81 * GIB
    finding = yield
    assert "first look for other files" in finding["remedy"]
    assert "diskReserveSize" not in finding["detail"] + finding["remedy"]
    site.disks[3].foreign = 0


@stage(Default, "disk-filling", "twice diskReserveSize; sends are rejected below 61440 MiB",
       "settings-differ", doctor_only=True)
def a_reserve_is_too_large_for_its_disk(site):
    with site.changed(3, diskReserveSize=60 * GIB):
        assert "set it below half of the free space" in (yield)["remedy"]


@stage(Default, "disk-over-ratio", "node 3: disk over ratio")
def a_disk_is_over_a_low_ratio(site):
    with site.changed(3, diskSpaceCleanForciblyRatio=50):
        site.disks[3].foreign = 60 * GIB
        wait_findings(lambda: of_status(site.cli), "disk-over-ratio")
        yield "settings-differ"
        site.disks[3].foreign = 0
        wait_gone(site.cli, "disk-over-ratio")


@stage(Default, "disk-full", "the disk of node 3 is full")
def a_disk_is_full(site):
    site.disks[3].foreign = 100 * GIB - site.field(3, "diskUsedBytes") - 8 * MIB
    assert "first look for other files" in (yield)["remedy"]
    site.disks[3].foreign = 0


@stage(Default, "disk-slow", "the node declines leadership", long=True)
def a_disk_is_slow(site):
    site.disks[3].sync_delay_ms = 400
    wait_for("the verdict", lambda: site.send() or site.field(3, "diskSlow"))
    yield
    site.disks[3].sync_delay_ms = 0
    wait_for("its end", lambda: site.send() or not site.field(3, "diskSlow"))


@stage(Default, "disk-failing", "it does not complete a sync", long=True)
def a_disk_hangs(site):
    site.disks[3].hold_syncs = 1
    site.send()
    yield
    site.disks[3].hold_syncs = 0


@stage(Default, "replica-recovering", "node 3 is recovering its replica of broker-a", long=True)
def a_disk_is_replaced(site):
    site.send(20, MIB)
    with site.changed(1, copyBytesPerSecond=MIB), site.changed(2, copyBytesPerSecond=MIB):
        site.wait_ready()
        site.stop(3)
        shutil.rmtree(site.data(3, A))
        site.node_settings[3] = {"copyBytesPerSecond": MIB}
        site.start(3)
        yield
        wait_for("the resync", lambda: site.field(3, "role") and not site.field(3, "abstaining"),
                 90)
    with site.changed(3):
        pass


@stage(Default, "under-replicated", "broker-b: 2 of 3 replicas; two voters stop if either fails")
def a_replica_is_removed(site):
    site.cli_when_well("node", "remove", "3", "-b", B)
    type_remedy(site.cli, (yield))


@stage(Default, "item-differs", "Odd: this topic differs")
def a_topic_differs(site):
    site.cli("topic", "create", "Odd", "-b", A, "--order")
    site.cli("topic", "create", "Odd", "-b", B, "--no-order")
    yield
    site.cli("topic", "create", "Odd", "--order")


@stage(Default, "status-denied", "Get on the cluster", doctor_only=True)
def a_user_lacks_the_right(site):
    site.add_user("guest")
    admin = site.cli
    site.cli = lambda *words, **options: admin(*words, user="guest", **options)
    yield
    admin("acl", "grant", "guest", "Get", "Cluster:TestCluster")
    wait_gone(site.cli, "status-denied")
    site.cli = admin


# ---- Stages with a cluster of their own. They yield it, and yield again after the remedy ----

def own():
    """The site of a stage that makes its own."""


@stage(own, "nothing-registered", "Start the nodes. If they run", doctor_only=True)
def no_node_has_started():
    with Cluster(nodes=0) as site:
        yield site
        site.node_ports[1] = port_run(site.run_length)
        site.start(1)
        yield


@stage(own, "route-unreachable", "clients are sent to 127.0.0.1", doctor_only=True)
def the_load_balancer_is_missing():
    with Cluster(nodes=1, groups=1, settings={"stableAddress": f"127.0.0.1:{port_run(1)}"}) as site:
        yield site
        site.settings["stableAddress"] = site.address(1, A)
        restart(site)
        yield


@stage(own, "two-voters", "broker-a: two voters")
def a_cluster_has_two_nodes():
    with Cluster(nodes=2, groups=1, secured=True) as site:
        found = yield site
        site.wait_current()
        site.join()
        type_remedy(site.cli, found)
        yield


@stage(own, "over-replicated", "4 replicas, of which only 3", long=True)
def a_fourth_replica_is_added():
    with Cluster(groups=1, secured=True) as site:
        site.wait_ready()
        site.wait_current()
        site.cli("cluster", "rebalance", "--replicas", "3", "--yes")
        site.cli("node", "add", str(site.add_node()))
        found = yield site
        type_remedy(site.cli, found)
        yield


@stage(own, "frequent-elections", "broker-a timed out at least", long=True)
def a_leader_freezes_again_and_again():
    with Cluster(groups=1, settings={"leaderBalanceDelayMs": 0, "metadataPortOffset": 0}) as site:
        for _ in range(8):
            leader = site.wait_leader(A)
            site.processes[f"node-{leader}"].send_signal(signal.SIGSTOP)
            wait_for("a successor", lambda leader=leader: any(
                site.status(node, A)["role"] == "leader" for node in site.nodes if node != leader))
            site.processes[f"node-{leader}"].send_signal(signal.SIGCONT)
            wait_for("its return", lambda leader=leader: site.status(leader, A)["role"] != "leader")
        yield site
        site.cli = later(site.cli, 15 * 60)
        yield ["clock-skew"] * 3


@stage(own, "replica-closed", "node 3 (127.0.0.1) runs, but its replica of broker-b is not open",
       "settings-differ", doctor_only=True)
def a_node_lacks_a_group():
    with Cluster(groups=2, settings={"metadataPortOffset": 0}) as site:
        site.wait_ready()
        site.stop(3)
        site.node_settings[3] = {"groups": A}
        site.start(3)
        yield site
        del site.node_settings[3]
        restart(site, 3)
        yield


@stage(own, "replica-behind", "node 3 is behind the leader in broker-a", long=True)
def the_leader_cannot_read_old_entries():
    with Cluster(groups=1, secured=True, disk_faults=True,
                 settings={"metadataPortOffset": 0}) as site:
        site.wait_ready()
        site.stop(3)
        with site.connect(A) as connection:
            for _ in range(1100):
                connection.send(send_fields("T", 0, {}), b"x")
        for node in 1, 2:
            site.stop(node)
            site.start(node)
        site.wait_ready()
        for node in 1, 2:
            site.disks[node].nowait_zero = site.disks[node].hold_log_reads = 1
        site.start(3)
        yield site
        for node in 1, 2:
            site.disks[node].hold_log_reads = 0
        yield


@stage(own, "node-unchecked", "node 1 could not be checked", doctor_only=True, long=True)
def an_idle_disk_hangs():
    with Cluster(nodes=1, groups=1, secured=True, disk_faults=True, settings={
            "metadataPortOffset": 0, "diskStallTimeoutMs": 600000}) as site:
        site.wait_ready()
        site.disks[1].hold_syncs = 1
        yield site
        site.disks[1].hold_syncs = 0
        yield


@stage(own, "no-leader", "no leader in broker-a")
def no_election_has_ended_yet():
    with Cluster(groups=1, settings={"metadataPortOffset": 0}) as site:
        site.wait_ready()
        site.settings["electionTimeoutMs"] = 60000
        for action in site.kill, site.start:
            for node in site.nodes:
                action(node)
        yield site
        del site.settings["electionTimeoutMs"]
        restart(site)
        yield


@stage(own, "waiting-for-node", "node 2 has lost the end of its log", "node-down", long=True)
def the_only_node_with_a_message_is_down():
    with Cluster(settings={"checkpointIntervalMs": 600000}) as site:
        lose_tail(site, b"x" * 20000)
        yield site
        site.start(1)
        yield


@stage(own, "waiting-for-node", "node 2 has lost the end of its log", "node-down", long=True)
def the_only_node_with_a_message_is_lost():
    with Cluster(settings={"checkpointIntervalMs": 600000}) as site:
        lose_tail(site, b"x" * 20000)
        type_remedy(confirming(site, "--yes-lose-data"), (yield site), BROKER=A)
        yield ["node-down"]


@stage(own, "node-down", "one more failure stops broker-a, broker-b, broker-c", long=True)
def a_node_is_lost():
    with Cluster(secured=True) as site:
        site.wait_ready()
        site.wait_current()
        site.kill(3)
        found = yield site
        site.join()
        type_remedy(site.cli, found)
        yield


@stage(own, "node-down", "for each of broker-a, broker-b, broker-c, and", "node-down", long=True)
def a_majority_is_lost():
    with Cluster(secured=True) as site:
        site.wait_ready()
        site.wait_current()
        site.kill(2)
        site.kill(3)
        found = yield site
        lost = [row for row in of_doctor(site.cli) if row["code"] == "node-down"]
        for group in *found["evidence"]["stopped"], METADATA_GROUP:
            type_remedy(confirming(site, "--yes-lose-data"), found, "broker-group", BROKER=group)
        for _ in lost:
            site.join()
        for each in lost:
            type_remedy(site.cli, each, "node decommission")
        type_remedy(site.cli, wait_findings(lambda: of_doctor(site.cli), "under-replicated"))
        yield


@stage(own, "name-taken", "not registered, because 127.0.0.1")
def another_cluster_has_the_name():
    with Cluster(nodes=1, groups=1) as first:
        first.wait_ready()
        second = Cluster(nodes=1, groups=2)
        second.settings["namesrvAddr"] = f"{second.namesrv};{first.namesrv}"
        with second:
            yield second
            first.stop(1)
            restart(second)
            yield


@stage(own, "not-raftmq", "is no raftmq broker")
def another_kind_of_broker_registers():
    with Cluster(nodes=1, groups=1) as site, contextlib.ExitStack() as stack:
        site.wait_ready()
        table = {"dataVersion": {"counter": 1, "timestamp": 1}, "topicConfigTable": {}}
        stack.enter_context(site.open(site.namesrv)).invoke(
            Request.REGISTER_BROKER,
            {"clusterName": "Apache", "brokerName": "apache", "brokerId": 0,
             "brokerAddr": site.namesrv, "haServerAddr": ""},
            json.dumps({"topicConfigSerializeWrapper": table}).encode())
        yield site
        stack.close()
        yield


@stage(own, "versions-differ", "node 3: 0.4", long=True)
def one_node_is_not_upgraded():
    site = Cluster(groups=1)
    arguments, old = site.node_arguments, released.program("raftmq-broker", 4)
    site.node_arguments = lambda node: [old if node == 3 else site.broker_program,
                                        *arguments(node)[1:]]
    with site:
        yield site
        site.node_arguments = arguments
        restart(site, 3)
        yield


@stage(own, "archive-failing", "broker-a, broker-b, broker-c: archive failing since")
def the_archive_is_unmounted():
    with DirectoryArchive() as archive, Cluster(
            nodes=1, settings={**archive.settings, "archiveIntervalMs": 100}) as site:
        site.wait_ready()
        archive.stop()
        site.create_topic("T")
        found = yield site
        archive.start()
        wait_gone(site.cli, "archive-failing")
        assert A in type_remedy(site.cli, found, expect=None)
        yield


@stage(own, "backup-behind", "backup behind by", long=True)
def the_archive_is_too_slow():
    with DirectoryArchive() as archive, Cluster(nodes=1, groups=1, settings={
            **archive.settings, "archiveIntervalMs": 100, "archiveBytesPerSecond": MIB}) as site:
        site.wait_ready()
        with site.connect(A) as connection:
            for _ in range(50):
                connection.send(send_fields("T", 0, {}), os.urandom(3 * MIB))
        wait_for("the lag", lambda: site.status(1, A)["archive"]["behind"], 120)
        found = yield site
        assert "behind" in type_remedy(site.cli, found, expect=None)
        del site.settings["archiveBytesPerSecond"]
        restart(site)
        yield


@stage(own, "mirror-stalled", "the mirror of broker-a has stalled", long=True)
def the_source_of_a_mirror_dies():
    with Cluster(nodes=1, groups=1) as source, Cluster(nodes=1, groups=1) as site:
        source.wait_ready()
        site.wait_ready()
        site.cli("migrate", "start", "--source", source.namesrv)
        source.kill(1)
        found = yield site
        assert "stalled" in type_remedy(site.cli, found, expect=None)
        source.start(1)
        yield


@stage(own, "log-time-ahead", "broker-a: the log's time is 3d 23h ahead")
def a_wrong_clock_is_set_back():
    with Cluster(nodes=1, groups=1, secured=True, disk_faults=True,
                 settings={"metadataPortOffset": 0}) as site:
        site.wait_ready()
        for offset_s in 4 * DAY, 0:
            site.stop(1)
            site.disks[1].clock_offset_s = offset_s
            site.start(1)
            site.wait_ready()
            site.create_topic(f"T{offset_s}")
        yield site
        site.stop(1)
        site.disks[1].clock_offset_s = 8 * DAY  # The clocks have caught up.
        site.cli = later(site.cli, 8 * DAY)
        site.start(1)
        yield


@stage(own, "data-corrupt", "node 1 has found corrupt data in broker-a", "node-down", "node-down",
       long=True)
def the_only_running_replica_is_corrupt():
    with Cluster(groups=1, settings={"metadataPortOffset": 0}) as site:
        site.wait_ready()
        with site.connect(A) as connection:
            for _ in range(5):
                connection.send(send_fields("T", 0, {}), bytes(MIB))
        site.stop(1)
        site.start(1)  # Its cache is cold now.
        site.wait_ready()
        site.kill(2)
        site.kill(3)
        flip_byte(min(glob.glob(f"{site.directory}/node-1/{A}/log/segment-*")), 2 * MIB)
        with site.connect(A, 1) as connection, contextlib.suppress(OSError, RemotingError):
            read_queue(connection, "T", 0)
        yield site
        site.start(2)
        site.start(3)
        yield ["data-repaired"]


@stage(own, "data-repaired", "node 3 (127.0.0.1) had corrupt data in broker-a")
def a_log_is_corrupt_at_a_start():
    with Cluster(groups=1, secured=True, disk_faults=True,
                 settings={"checkpointIntervalMs": 600000}) as site:
        site.wait_ready()
        with site.connect(A) as connection:
            for _ in range(5):
                connection.send(send_fields("T", 0, {}), bytes(MIB))
                end = site.field(site.wait_leader(A), "commitIndex")
                wait_for("node 3", lambda end=end: site.field(3, "appliedIndex") >= end)
        site.kill(3)
        flip_byte(min(glob.glob(site.data(3, A, "log", "segment-*"))), MIB // 2)
        site.start(3)
        yield site
        restart(site, 3)
        yield


@stage(own, "disk-filling", "in turn. Add disk space, or keep less", doctor_only=True, long=True)
def messages_fill_a_disk():
    with Cluster(nodes=1, groups=1, secured=True, disk_faults=True, settings={
            "metadataPortOffset": 0, "diskReserveSize": 512 * MIB}) as site:
        site.wait_ready()
        with site.connect(A) as connection:
            for _ in range(120):
                connection.send(send_fields("T", 0, {}), bytes(MIB))
        site.disks[1].capacity = 1100 * MIB
        yield site
        site.disks[1].capacity = 100 * GIB
        yield


@stage(own, "address-unreachable", "stop the application that leaks them")
def leaked_connections_take_all_descriptors():
    """An application that signs as a super user takes the reserved places too."""
    site = Cluster(secured=True)
    arguments = site.node_arguments
    site.node_arguments = lambda node: ["prlimit", "--nofile=1024", *arguments(node)]
    with site, contextlib.ExitStack() as leaked:
        site.wait_ready()
        cli = site.cli

        def leak_and_run(*words, **options):
            """The leak also takes each place that another connection has left."""
            with contextlib.suppress(OSError):
                for _ in range(700):
                    call(leaked.enter_context(site.connect(A, 3)), Request.HEART_BEAT,
                         {"clientID": "leaker"},
                         expect=None)
            return cli(*words, **options)

        site.cli = leak_and_run
        found = yield site
        assert "Open these ports" not in found["remedy"], found
        assert "raise RLIMIT_NOFILE" in site.log(3)
        site.cli = cli
        leaked.close()
        yield


@stage(own, "record-missing", "node 1: no cluster record: ")
def the_metadata_port_is_taken():
    site = Cluster(nodes=1, groups=1)
    squatter = socket.create_server(("127.0.0.1", site.node_ports[1] + site.metadata_offset))
    with squatter, site:
        yield site
        squatter.close()
        yield


@stage(own, "user-differs", "odd: this user differs", long=True)
def a_user_is_older_than_the_record():
    site = Cluster(secured=True, settings={"featureLevelMax": 2})
    site.level = 2
    with site:
        site.wait_ready()
        site.create_user_at(B, "odd")
        del site.settings["featureLevelMax"]
        for node in site.nodes:
            site.stop(node)
            site.start(node)
        found = yield site
        type_remedy(site.cli, found, BROKER=B)
        yield


@stage(own, "record-rejected", "broker-b: it rejected 1 changes", *["user-differs"] * 16,
       "item-differs", long=True)
def a_group_has_no_room_for_another_user():
    site = Cluster(nodes=1, secured=True, settings={"featureLevelMax": 2})
    site.level = 2
    with site:
        site.wait_ready()
        for number in range(4096):
            site.create_user_at(B, f"u{number}")
        del site.settings["featureLevelMax"]
        site.stop(1)
        site.start(1)
        site.wait_current()
        site.cli("user", "create", "late", "--file", site.credentials("late"), expect=None)
        yield site
        assert "cannot take an item of the cluster record" in site.log(1)
        with site.connect(B) as connection:
            call(connection, Request.AUTH_DELETE_USER, username="u0")
        restart(site)
        wait_for("the rejected user", lambda: site.has_user(B, "late"))
        yield [*["user-differs"] * 16, "item-differs"]


@stage(own, "node-absent", "node 4 (127.0.")
def a_new_node_is_not_started():
    with WrittenCluster(groups=1) as site:
        site.wait_well()
        site.cli("node", "init", site.host(4), "--from", site.files / site.host(1),
                 "-D", site.files)
        found = yield site
        type_remedy(site.cli, found)
        yield


@stage(own, "node-obstructed", "node 4 reports: ", "operation-running", long=True)
@stage(own, "operation-running", "is running, moves left: 1", "node-obstructed", long=True)
def a_new_replica_cannot_listen():
    with WrittenCluster(groups=1) as site, socket.create_server((site.host(4), 20911)) as taken:
        site.wait_well()
        site.join(4)
        wait_for("node 4", lambda: " up " in site.cli("node", "list", "--record").split("\n")[4])
        site.cli("broker-group", "move", A, "--from", 3, "--to", 4, "--yes", "--no-wait",
                 "--grace", 0)
        found = yield site
        if found["code"] == "operation-running":
            assert "running" in type_remedy(site.cli, found)
        taken.close()
        yield


# ---- Hosts from `cluster init`, with firewalls ----

class Hosts:
    NAMES = {1: "mq1", 2: "mq2", 3: "mq3"}

    def __init__(self, network):
        self.network = network
        self.brokers = {}
        self.blocked = collections.defaultdict(set)
        self.hosts = {node: network.add(name) for node, name in self.NAMES.items()}
        self.operator = network.add("operator")
        network.init_cluster(*self.NAMES.values(), secure=True)

    def start(self, *nodes, **options_of_node_3):
        for host in self.hosts.values():
            self.network.start_nameserver(host)
        for node in nodes or self.hosts:
            self.start_broker(node, **(options_of_node_3 if node == 3 else {}))

    def start_broker(self, node, **options):
        """Or restarts it."""
        if node in self.brokers:
            self.brokers[node].terminate()
            self.brokers[node].wait(60)
        self.brokers[node] = self.network.start_broker(
            self.hosts[node], "-smaxConnections=500", "-scleanFileForciblyEnable=false",
            *(f"-s{key}={value}" for key, value in options.items()))

    def block(self, source, ports, *nodes):
        source.ip(*(f"rule add pref 2 to {self.hosts[node].address} ipproto tcp dport {ports} "
                    "blackhole" for node in set(nodes) - self.blocked[source, ports]))
        self.blocked[source, ports].update(nodes)

    def open_ports(self, text):
        """Only those that the text names."""
        for host in self.operator, *self.hosts.values():
            host.ip(*(f"rule add pref 1 ipproto tcp dport {port} lookup main"
                      for port in set(re.findall(r"\b\d{4,5}\b", text))))

    def isolate(self, ports, node):
        others = [other for other in self.hosts if other != node]
        self.block(self.hosts[node], ports, *others)
        for other in others:
            self.block(self.hosts[other], ports, node)

    def cli(self, *words, expect):
        done = self.operator.attempt("raftmq", *words, "-n", self.network.namesrv)
        assert expect in (None, done.returncode), done
        return done.stdout + done.stderr

    def wait_well(self):
        self.operator.wait_healthy()
        wait_for("the record", lambda: '"sync": "current"' in self.cli(
            "cluster", "status", "-ojson", expect=None))


def hosts(generator):
    def run():
        with Network() as network:
            yield from generator(Hosts(network))
            yield

    run.__name__ = generator.__name__
    return run


@stage(own, "link-down", "Open ports 20910, 20911, 20921, 20931 in", doctor_only=True)
@hosts
def a_first_start_with_all_raft_ports_closed(site):
    for node in 1, 2:
        site.isolate("20910-20931", node)
    site.start()
    found = yield site
    site.open_ports(found["remedy"])


@stage(own, "node-id-wrong", "at mq3 should be node 3, but has nodeId=2", doctor_only=True)
@hosts
def a_first_start_with_a_repeated_node_id(site):
    site.start(nodeId=2)
    found = yield site
    site.start_broker(3, nodeId=re.search(r"nodeId=(\d+)", found["remedy"])[1])


@stage(own, "key-mismatch", "node 3 has another cluster key", doctor_only=True)
@hosts
def a_first_start_with_another_key(site):
    Path(site.network.directory, "mq3", "cluster.key").write_text(secrets.token_hex(32) + "\n")
    site.start()
    yield site
    shutil.copy(f"{site.network.directory}/mq1/cluster.key", f"{site.network.directory}/mq3")


@stage(own, "members-disagree", "`brokerClusterName` differs on node 3", doctor_only=True)
@hosts
def a_first_start_with_another_cluster_name(site):
    site.start(brokerClusterName="Other")
    yield site
    site.start_broker(3)


@stage(own, "node-down", "node 3 (mq3) is down; broker-a cannot start without it", doctor_only=True)
@hosts
def a_first_start_without_one_node(site):
    site.start(1, 2)
    yield site
    site.start_broker(3)


@stage(own, "node-down", "the last ERROR in its log says why", long=True)
@hosts
def another_program_has_the_grpc_port(site):
    site.start()
    site.wait_well()
    site.brokers[3].terminate()
    site.brokers.pop(3).wait(60)
    with site.hosts[3].entered():
        taken = socket.create_server(("", 8081))
    with taken:
        yield site
        log = site.hosts[3].attempt(
            "raftmq-broker", "-c", f"{site.network.directory}/mq3/broker.conf").stderr
        assert "8081; free the port" in re.findall("ERROR.*", log)[-1], log
    site.start_broker(3)


@stage(own, "link-down", "Open ports 20910, 20911, 20921, 20931 in", long=True)
@hosts
def a_node_is_cut_off(site):
    site.start()
    site.wait_well()
    site.isolate("20910-20931", 3)
    found = yield site
    site.open_ports(found["remedy"])


@stage(own, "address-unreachable", "node 2 runs, but broker-a, broker-b, broker-c cannot be")
@hosts
def client_ports_are_closed(site):
    site.start()
    site.wait_well()
    site.block(site.operator, "10911-10931", 2)
    found = yield site
    site.open_ports(found["detail"])


@stage(own, "other-address-unreachable", "mq2:8081 from the setting grpc",
       doctor_only=True, long=True)
@hosts
def the_grpc_port_is_closed(site):
    site.start()
    site.block(site.operator, "8081", 2)
    found = yield site
    site.open_ports(found["detail"])


@stage(own, "record-voter-lost", "its voter on node 3 is", long=True)
@hosts
def one_metadata_port_is_closed(site):
    site.start()
    site.wait_well()
    site.isolate("20910", 3)
    yield site
    site.open_ports("10910, 20910")


@stage(own, "record-drift", "broker-b: it does not report to the record", "node-absent", long=True)
@hosts
def a_node_cannot_report(site):
    site.start()
    site.wait_well()
    site.cli("leader", "transfer", METADATA_GROUP, "-m", "1", "--temporary", expect=0)
    site.block(site.hosts[2], "10910", 1, 3)
    yield site
    site.open_ports("10910, 20910")


@stage(own, "record-no-leader", "the topology cannot change", long=True)
@hosts
def all_metadata_ports_are_closed(site):
    site.start()
    site.wait_well()
    for node in 1, 2:
        site.isolate("20910", node)
    yield site
    site.open_ports("10910, 20910")


class Findings(unittest.TestCase):
    def look(self, site, codes, says, doctor_only, *in_doctor):
        found = wait_findings(lambda: of_doctor(site.cli), *codes, *in_doctor, says=says)
        if os.environ.get("RAFTMQ_SHOW"):
            print(f"\n{found['severity']}: {found['detail']}\n  {found['remedy']}")
        if not doctor_only:
            wait_findings(lambda: of_status(site.cli), *codes, says=says)
        return found

    def test_on_the_default_cluster(self):
        with Default() as site:
            for generator, *expected in STAGES[Default]:
                if os.environ.get("RAFTMQ_STAGE", "") not in generator.__name__:
                    continue
                site.wait_ready(60)
                wait_findings(lambda: of_doctor(site.cli))
                print(generator.__name__, flush=True)
                steps = generator(site)
                in_doctor = filter(None, [next(steps)])
                with contextlib.suppress(StopIteration):
                    steps.send(self.look(site, *expected, *in_doctor))
                if expected[0][0] != "disk-slow":  # This machine's own disk may be.
                    wait_gone(site.cli, expected[0][0])
            wait_findings(lambda: of_doctor(site.cli))

    def table(self):
        return json.loads(
            subprocess.check_output([f"{BINARIES}/raftmq", "doctor", "--list", "-ojson"]))

    def test_every_command_of_a_remedy_is_complete(self):
        """This includes the alternatives that no stage takes."""
        nobody = f"127.0.0.1:{port_run(1)}"
        samples = {"HOST": nobody, "TIME": "1h", "ACTIONS": "Pub", "LIMIT": "messagesOut"}
        for command in {each for row in self.table() for each in commands_in(row["remedy"])}:
            words = re.sub(r"\{\w+\}|\b[A-Z]{2,}\b", lambda it: samples.get(it[0], "3"), command)
            done = subprocess.run([f"{BINARIES}/raftmq", *words.split(), "-n", nobody, "-t100"],
                                  capture_output=True, text=True, check=False)
            with self.subTest(command):
                self.assertNotEqual(done.returncode, USAGE, done.stderr)

    def test_every_finding_is_staged_and_remedied(self):
        table = self.table()
        self.assertEqual({row["code"] for row in table if row["check"] != "application"},
                         stage.codes | set(ELSEWHERE))
        for code, module in ELSEWHERE.items():
            source = next(TESTS.glob(f"integration/*/{module}.py")).read_text()
            self.assertIn(code, re.findall(r'wait_gone\(.*"([a-z-]+)"', source), module)


def add_test(generator, expected):
    def test(self):
        steps = generator()
        with contextlib.contextmanager(lambda: steps)() as site:
            try:
                remaining = steps.send(self.look(site, *expected)) or []
            except StopIteration:
                self.fail("the stage must carry out the remedy, and yield again")
            wait_gone(site.cli, expected[0][0])
            wait_findings(lambda: of_doctor(site.cli), *remaining)

    setattr(Findings, f"test_{expected[0][0].replace('-', '_')}_if_{generator.__name__}", test)


for _generator, *_expected in STAGES[own]:
    add_test(_generator, _expected)


class NoFalseFinding(unittest.TestCase):
    def test_under_load_and_through_a_rolling_restart(self):
        with WrittenCluster() as site:
            site.wait_well()
            site.cli("topic", "create", "Orders", "-q", "1")
            site.add_user("app", "Pub,Sub", "Topic:Orders", "Group:G")
            load = Load(site, "app", "Orders", "G")
            load.killing = True
            load.start()
            self.addCleanup(load.stop)
            wait_findings(lambda: of_doctor(site.cli))
            seen, done = [], threading.Event()

            def watch():
                while not done.is_set():
                    seen.extend(of_doctor(site.cli) + of_status(site.cli))

            wait_for("traffic",
                     lambda: seen.extend(of_doctor(site.cli)) or len(load.received) > 100)
            self.assertEqual([row for row in seen if not is_about_this_machine(row)], [])
            watcher = threading.Thread(target=watch)
            watcher.start()
            try:
                for node in site.founders:
                    site.stop(node)
                    site.start(node)
                    site.wait_well()
            finally:
                done.set()
                watcher.join()
            # A node that restarts is down for a moment, and opens its replicas one by one.
            true = {"node-down", "replica-closed", "record-voter-lost", "record-drift", "no-leader"}
            self.assertEqual([row for row in seen
                              if row["code"] not in true and not is_about_this_machine(row)], [])
            wait_findings(lambda: of_doctor(site.cli))
            load.stop()
