"""Findings that are staged and remedied on one default cluster, which each test leaves healthy."""

import contextlib
import re
import secrets
import shutil
import signal
import subprocess
from pathlib import Path

import pytest

from tests.integration.ports import port_run
from tests.integration.remoting import send_fields
from tests.testkit import servers
from tests.testkit.cli.findings import of_doctor, of_status, wait_findings
from tests.testkit.cli.remedies import type_for_each_broker, type_remedy, wait_gone
from tests.testkit.cli.stages import stage
from tests.testkit.clients.operations import call
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request
from tests.testkit.sizes import GIB, MIB

A, B = "broker-a", "broker-b"
DAY = 24 * 3600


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


@pytest.fixture(scope="module")
def shared_site():
    """Returns the running cluster. A failed test leaves its fault, so the next gets a new one."""
    with contextlib.ExitStack() as stack:
        running = None

        def current():
            nonlocal running
            if running is None or len(servers.failed_tests) > running.failures_before:
                stack.close()
                running = stack.enter_context(Default())
            return running

        yield current


@pytest.fixture
def site(shared_site):
    site = shared_site()
    site.wait_ready(60)
    site.wait_current()
    wait_findings(lambda: of_doctor(site.cli))
    return site


@stage("node-down", "one more failure stops broker-a, broker-b, broker-c")
def test_node_down_if_a_node_is_killed(site):
    site.kill(3)
    found = yield
    assert re.match(r"node 3 \(127.0.0.1\) is down since 2\d+-", found["detail"]), found
    assert len(re.findall(r"broker-. +3 +127.* unreachable",
                          site.cli("cluster", "status", expect=5))) == 3
    site.start(3)


@stage("node-down", "no leader in broker-a, broker-b, broker-c", "node-down")
def test_node_down_if_two_nodes_are_killed(site):
    site.kill(2)
    site.kill(3)
    assert (yield)["severity"] == "critical"
    site.start(2)
    site.start(3)


@stage("node-down", ", like its nameserver; one more failure")
def test_node_down_if_a_host_loses_power(site):
    site.kill(3)
    site._end("nameserver-1", signal.SIGKILL)
    yield
    site.start_nameserver(1)
    site.start(3)


@stage("node-drained", "raftmq node drain 2 --undo")
def test_node_drained_if_a_node_is_drained(site):
    site.cli_when_well("node", "drain", "2")
    found = yield
    site.cli("cluster", "status")
    type_remedy(site.cli, found)


@stage("retention-paused", "broker-a, broker-b, broker-c: retention is paused")
def test_retention_paused_if_retention_is_paused(site):
    site.cli("config", "set", "retentionPaused=true")
    type_remedy(site.cli, (yield))


@stage("sends-forbidden", "broker-a, broker-b, broker-c: brokerPermission")
def test_sends_forbidden_if_the_cluster_is_read_only(site):
    site.cli("config", "set", "brokerPermission=4")
    site.cli("config", "set", "routePermission=4", "-b", B)
    found = yield
    assert "cluster-wide, overriding the file: brokerPermission=4." in found["remedy"], found
    assert "routePermission=4 (broker-b)" in found["remedy"], found
    type_remedy(site.cli, found)


@stage("route-read-only", "`mqadmin addWritePerm -b broker-b`", doctor_only=True)
def test_route_read_only_if_one_nameserver_has_wiped_the_write_permission(site):
    with site.open(site.namesrv.split(";")[1]) as nameserver:
        call(nameserver, Request.WIPE_WRITE_PERM_OF_BROKER, brokerName=B)
        found = yield
        assert found["evidence"]["addresses"] == site.namesrv.split(";")[1:], found
        call(nameserver, Request.ADD_WRITE_PERM_OF_BROKER, brokerName=B)


@stage("topic-write-only", "Sink takes sends on broker-a, broker-b, broker-c", doctor_only=True)
def test_topic_write_only_if_a_topic_is_write_only(site):
    site.cli("topic", "create", "Sink", "-p", "2")
    type_for_each_broker(site.cli, (yield))


@stage("queues-unreadable", "Half has 4 write queues on broker-b,", doctor_only=True)
def test_queues_unreadable_if_a_topic_has_more_write_queues_than_read_queues(site):
    with site.connect(B) as leader:
        for topic, read, write in ("Half", 2, 4), ("Shrinking", 4, 2):
            call(leader, Request.UPDATE_AND_CREATE_TOPIC, topic=topic, readQueueNums=read,
                 writeQueueNums=write, perm=6)
    type_remedy(site.cli, (yield))


@stage("leader-pinned", "pinned to node 2")
def test_leader_pinned_if_a_leader_is_transferred(site):
    site.cli_when_well("leader", "transfer", A, "-m", "2")
    type_remedy(site.cli, (yield))


@stage("certificate-expiring", "in 23h 5")
def test_certificate_expiring_if_a_certificate_has_one_day_left(site):
    with site.changed(1, **site.certificate(1)):
        yield
        site.cli("cluster", "status")
        shutil.move(site.certificate(90)["tls.server.certPath"], f"{site.directory}/1.pem")
        wait_findings(lambda: of_status(site.cli))


@stage("certificate-expired", "certificate or CA of 127.0.0.1 expired at")
def test_certificate_expired_if_a_certificate_has_expired(site):
    with site.changed(1, **site.certificate(-1)):
        yield
        shutil.move(site.certificate(90)["tls.server.certPath"], f"{site.directory}/-1.pem")
        wait_gone(site.cli, "certificate-expired")


@stage("settings-differ", "node 2: 3", doctor_only=True)
def test_settings_differ_if_one_node_has_another_setting(site):
    with site.changed(2, transactionCheckMax=3):
        yield


@stage("key-mismatch", "node 3 has another cluster key")
def test_key_mismatch_if_one_node_gets_another_key(site):
    key = Path(site.directory, "other.key")
    key.write_text(secrets.token_hex(32) + "\n")
    with site.changed(3, clusterKeyPath=key):
        yield


@stage("other-address-unreachable", "from the setting externalAddress", doctor_only=True)
def test_other_address_unreachable_if_an_external_address_is_closed(site):
    with site.changed(1, externalAddress=f"127.0.0.1:{port_run(3)}"):
        yield


@stage("descriptors-scarce", "of 400 file descriptors", doctor_only=True)
def test_descriptors_scarce_if_the_open_file_limit_is_low(site):
    pid = str(site.processes["node-1"].pid)
    limit = subprocess.check_output(["prlimit", "-p", pid, "--nofile", "--raw", "--noheadings",
                                     "-o", "SOFT"], text=True).strip()
    subprocess.run(["prlimit", "-p", pid, "--nofile=400:"], check=True)
    yield
    subprocess.run(["prlimit", "-p", pid, f"--nofile={limit}:"], check=True)


@stage("nameserver-down", "does not respond")
def test_nameserver_down_if_a_nameserver_stops(site):
    site._end("nameserver-1", signal.SIGTERM)
    yield
    site.cli("cluster", "status")
    site.start_nameserver(1)


@pytest.mark.long
@stage("no-route", "does not list the leader of broker-a, broker-b, broker-c")
def test_no_route_if_a_nameserver_gets_another_key(site):
    key = Path(site.directory, "other.key")
    key.write_text(secrets.token_hex(32) + "\n")
    for path in key, site.key_file:
        site.nameserver_settings["clusterKeyPath"] = path
        site.restart_nameserver(1)
        if path == key:
            yield


@stage("clock-skew", "the clock of node 2 is 4d ahead of the group's time")
def test_clock_skew_if_a_clock_is_wrong(site):
    site.disks[2].clock_offset_s = 4 * DAY + 30
    yield
    site.disks[2].clock_offset_s = 0


@stage("disk-filling", "the disk of node 3 is 81% used", doctor_only=True)
def test_disk_filling_if_a_disk_fills(site):
    site.disks[3].foreign = 81 * GIB
    finding = yield
    assert "first look for other files" in finding["remedy"]
    assert "diskReserveSize" not in finding["detail"] + finding["remedy"]
    site.disks[3].foreign = 0


@stage("disk-filling", "twice diskReserveSize; sends are rejected below 61440 MiB",
       "settings-differ", doctor_only=True)
def test_disk_filling_if_a_reserve_is_too_large_for_its_disk(site):
    with site.changed(3, diskReserveSize=60 * GIB):
        assert "set it below half of the free space" in (yield)["remedy"]


@stage("disk-over-ratio", "node 3: disk over ratio")
def test_disk_over_ratio_if_a_disk_is_over_a_low_ratio(site):
    with site.changed(3, diskSpaceCleanForciblyRatio=50):
        site.disks[3].foreign = 60 * GIB
        wait_findings(lambda: of_status(site.cli), "disk-over-ratio")
        yield "settings-differ"
        site.disks[3].foreign = 0
        wait_gone(site.cli, "disk-over-ratio")


@stage("disk-full", "the disk of node 3 is full")
def test_disk_full_if_a_disk_is_full(site):
    site.disks[3].foreign = 100 * GIB - site.field(3, "diskUsedBytes") - 8 * MIB
    assert "first look for other files" in (yield)["remedy"]
    site.disks[3].foreign = 0


@pytest.mark.long
@stage("disk-slow", "the node declines leadership")
def test_disk_slow_if_a_disk_is_slow(site):
    site.disks[3].sync_delay_ms = 400
    wait_for("the verdict", lambda: site.send() or site.field(3, "diskSlow"))
    yield
    site.disks[3].sync_delay_ms = 0
    wait_for("its end", lambda: site.send() or not site.field(3, "diskSlow"))


@pytest.mark.long
@stage("disk-failing", "it does not complete a sync")
def test_disk_failing_if_a_disk_hangs(site):
    site.disks[3].hold_syncs = 1
    site.send()
    yield
    site.disks[3].hold_syncs = 0


@pytest.mark.long
@stage("replica-recovering", "node 3 is recovering its replica of broker-a")
def test_replica_recovering_if_a_disk_is_replaced(site):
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


@stage("under-replicated", "broker-b: 2 of 3 replicas; two voters stop if either fails")
def test_under_replicated_if_a_replica_is_removed(site):
    site.cli_when_well("node", "remove", "3", "-b", B)
    type_remedy(site.cli, (yield))


@stage("item-differs", "Odd: this topic differs")
def test_item_differs_if_a_topic_differs(site):
    site.cli("topic", "create", "Odd", "-b", A, "--order")
    site.cli("topic", "create", "Odd", "-b", B, "--no-order")
    yield
    site.cli("topic", "create", "Odd", "--order")


@stage("status-denied", "Get on the cluster", doctor_only=True)
def test_status_denied_if_a_user_lacks_the_right(site):
    site.add_user("guest")
    admin = site.cli
    site.cli = lambda *words, **options: admin(*words, user="guest", **options)
    yield
    admin("acl", "grant", "guest", "Get", "Cluster:TestCluster")
    wait_gone(site.cli, "status-denied")
    site.cli = admin
