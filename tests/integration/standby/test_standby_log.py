"""A standby that follows its source's log."""

import json
import signal
import struct
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from tests.integration.small_disk import SmallDisk
from tests.testkit.archive.archives import DirectoryArchive
from tests.testkit.archive.backups import (
    QUICK,
    config,
    destroy,
    quiet_moment,
    replace_nodes,
    restore_nodes,
    send,
    start_nodes,
    tool,
    tool_json,
    wait_archived,
)
from tests.testkit.cli.manual import DEGRADED, Manual
from tests.testkit.clients.consumers import Running, numbered
from tests.testkit.clients.operations import call, end, send_half
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request
from tests.testkit.mirrors.mirror import FENCED, Engine
from tests.testkit.mirrors.mirroring import (
    HOUR_MS,
    acknowledge,
    essence,
    offset_of,
    pop,
    send_timer,
    waiting_delays,
)
from tests.testkit.mirrors.mirroring import send as send_keyed
from tests.testkit.mirrors.sites import A, B, C, TwoSites, delivered, site, wipe
from tests.testkit.sizes import MIB, total_size

LMQ = "%LMQ%door"
STANDBY_HASH, AT_INDEX, AT_HASH = 7, 2, 18


class Following(TwoSites):
    def wait_level(self, group):
        """Until all running members hold what the source has committed by now."""
        index = self.first.status(self.first.wait_leader(group), group)["appliedIndex"]
        running = [node for node in self.second.nodes if self.second.running(node)]
        return self.wait_row(group, "a level copy", lambda row: (
            row.get("index", 0) >= index and sorted(row.get("holders", [])) == running), 120)


class DefaultClusters(Following):
    """Each step goes on from the one before."""

    def test_a_planned_switch_and_a_promotion(self):
        self.open_sites(site(), site())
        for step in (self.fill, self.refuse, self.follow, self.abort_and_resume, self.switch,
                     self.promote, self.restart):
            step()

    def fill(self):
        first = self.first
        for topic in "Orders", "Pending", "Jobs", "Twins", "Again":
            first.create_topic(topic, 1)
        first.add_user("shop", "Pub", "Topic:*")
        first.add_user("fired", "Pub", "Topic:*")
        first.add_user("reader", "Get", "Cluster:*")
        send(first, "Orders", *numbered("order", 50), INNER_MULTI_DISPATCH=LMQ)
        send(first, "Again", b"old")
        with first.connect(A) as old:
            self.old_id = send_keyed(old, "Orders", 0, "named").fields["msgId"]
            self.half = send_half(old, "Pending", "open", b"open")
            send_timer(old, "Pending", "timer", HOUR_MS)
            for key in "in-flight", "new":
                send_keyed(old, "Jobs", 0, key)
            frame, popped = pop(old, "Workers", "Jobs", 1, HOUR_MS)
            self.in_flight = frame, popped[0], 0
        self.store_twins(10)

    def refuse(self):
        self.assertIn("super user", self.manual.run(
            f"start --standby --source-credentials {self.first.credentials('reader')}", (1,)))
        self.second.add_user("operator", "All", "Cluster:*")
        self.assertIn("super user", self.manual.run(
            f"start --standby --credentials {self.second.credentials('operator')}", (1,)))
        self.assertEqual(self.rows(), {})

    def follow(self):
        self.second.add_user("shop")
        self.manual.step("start")
        for group in A, B, C:
            self.wait_row(group, "equal hashes", lambda row: row.get("verifiedIndex"))
        self.wait_row(A, "the rival", lambda row: "user shop" in str(row["warnings"]))
        self.first.cli("user", "delete", "fired")
        self.first.cli("topic", "delete", "Again")
        self.first.create_topic("Again", 1)
        send(self.first, "Again", b"new")
        row = self.wait_level(A)
        self.assertEqual((row["standby"], row["halves"], row["delays"], row["problems"]),
                         (True, 11, 1, []))

    def abort_and_resume(self):
        self.manual.run("abort")
        self.assertEqual({row["phase"] for row in self.rows().values()}, {"stopped"})
        leader = self.second.wait_leader(A)
        self.second.kill(leader)
        send(self.first, "Orders", b"meanwhile")
        self.second.start(leader)
        self.second.wait_ready()
        self.manual.run("start")
        self.assertTrue(self.wait_level(A)["standby"])

    def switch(self):
        first, second = self.first, self.second
        with first.connect(A) as old:
            expected = essence(old, "Orders", 0)
        self.manual.run(f"cutover --yes -b {A}")
        self.check_back_twins({A: second, B: first})
        self.manual.run(f"cutover --yes -b {B}")
        with first.connect(A) as old:
            rejected = send_keyed(old, "Orders", 0, "x", expect=None)
            self.assertEqual(rejected.fields["status"], FENCED)
        with second.connect(A) as new:
            self.assertEqual(essence(new, "Orders", 0), expected)
            end(new, self.half)
            self.assertEqual([message.body for message in pop(
                new, "Workers", "Jobs", 10, HOUR_MS)[1]], [b"new"])
            acknowledge(new, "Workers", *self.in_flight)
            self.assertEqual(Running("Doors", LMQ).catch_up(new), numbered("order", 50))
        self.assertEqual(delivered(second, "Pending", A), [b"open"])
        self.assertEqual(delivered(second, "Again", A), [b"new"])
        self.assertEqual(waiting_delays(second, A, "Pending"), 1)
        self.assertIn("named", second.cli("message", "get", self.old_id, "-b", A))
        users = second.cli("user", "list", expect=None)
        self.assertEqual([user in users for user in ("reader", "operator", "fired")],
                         [True, True, False])
        self.assertNotIn("Topic:*", second.cli("acl", "list", "shop", expect=None))

    def promote(self):
        first, second = self.first, self.second
        consumer = Running("Push", "Orders")
        send(first, "Orders", *numbered("old", 10), group=C)
        with first.connect(C) as old:
            consumer.catch_up(old)
            consumer.catch_up(old)
            half = send_half(old, "Pending", "kept", b"kept")
            send_timer(old, "Pending", "timer", HOUR_MS)
        self.wait_level(C)
        self.manual.run(f"abort -b {C}")
        send(first, "Orders", *numbered("lost", 20), group=C)
        with first.connect(C) as old:
            consumer.catch_up(old)
        wipe(first)
        self.manual.run(f"start -b {C}")
        self.wait_row(C, "the alarm", lambda row: "begun anew" in str(row["problems"]))
        self.manual.run(f"status -b {C}", (DEGRADED,))
        self.assertIn("begun anew", self.manual.run(f"cutover --yes -b {C}", (1,)))
        second.kill(second.wait_leader(C))
        second.wait_leader(C)
        self.manual.run(f"promote --yes --force -b {C}")
        send(second, "Orders", *numbered("new", 30), group=C)
        with second.connect(C) as new:
            self.assertEqual(offset_of(new, "Push", "Orders", 0), 10)
            self.assertEqual(consumer.catch_up(new), numbered("new", 30))
            end(new, half)
        self.assertEqual(delivered(second, "Pending", C), [b"kept"])
        self.assertEqual(waiting_delays(second, C, "Pending"), 1)
        self.assert_twins_once()  # Their claims have waited for this group too.

    def restart(self):
        """The member that missed the takeover joins it."""
        second = self.second
        second.start(next(node for node in second.nodes if not second.running(node)))
        self.manual.run("finish --yes")

        def agree(group):
            states = [second.status(node, group, True) or {} for node in second.nodes]
            return len({(state.get("appliedIndex"), state.get("stateHash"))
                        for state in states}) == 1

        for group in A, B, C:
            wait_for("equal replicas", lambda group=group: agree(group), 60)


class Hashes(unittest.TestCase):
    def test_the_copy_has_the_hash_of_its_source_at_the_same_index(self):
        first = self.enterContext(Cluster(nodes=1, groups=1))
        second = self.enterContext(Cluster(nodes=1, groups=1))
        for cluster in first, second:
            wait_for("a lineage", lambda cluster=cluster: (cluster.status(1, A) or {}).get(
                "lineage", "0") != "0")
            cluster.wait_ready()
        first.create_topic("T", 1)
        send(first, "T", *numbered("before", 20))
        second.cli("migrate", "start", "--standby", "--source", first.namesrv)
        send(first, "T", *numbered("after", 20))
        engine = Engine(second, A)
        engine.id = str(json.loads(engine.ask(Request.RAFTMQ_MIRROR_STATUS).body)["id"])

        def hashes():
            source = first.status(1, A, True)
            frame = engine.ask(Request.RAFTMQ_STANDBY, body=struct.pack("<IQ", 1, STANDBY_HASH),
                               expect=None)
            words = struct.unpack_from("<19Q", frame.body, 4) if frame.code == 0 else None
            return words and words[AT_INDEX] == source["appliedIndex"] and (
                words[AT_HASH], int(source["stateHash"], 16))

        copy, source = wait_for("one index", hashes)
        self.assertEqual(copy, source)
        self.assertNotEqual(copy, 0)


@pytest.mark.long
class AgedSource(Following):
    def load(self, segments):
        send(self.first, "Bulk", *[bytes(MIB)] * (64 * segments))
        self.audit += numbered(f"audit-{len(self.audit)}", 5)
        send(self.first, "Audit", *self.audit[-5:])

    def wait_trimmed(self, segments):
        wait_for("the trim", lambda: self.first.status(1, A)["logFirstPosition"] >=
                 segments * 64 * MIB, 120)

    def test_trimmed_logs_history_and_a_new_member(self):
        archive = self.enterContext(DirectoryArchive())
        self.open_sites(site(nodes=1, groups=1, settings={
            **QUICK, **archive.settings, "logSizeMax": "128m"}), site(groups=1))
        first, second = self.first, self.second
        first.cli("topic", "create", "Bulk", "-q", "1")
        first.cli("topic", "create", "Audit", "-q", "1", "--retention", "30d")
        self.audit = []
        self.load(1)
        self.load(3)
        self.wait_trimmed(2)
        self.manual.run("start --standby")
        self.wait_level(A)
        self.wait_row(A, "the lack", lambda row: "no archive" in str(row["problems"]))
        self.assertIn("archive", self.manual.run("cutover --yes", (1,)))
        self.manual.run("abort")
        self.load(4)
        self.wait_trimmed(6)
        second.settings |= {**QUICK, **archive.settings}
        for node in second.nodes:
            second.kill(node)
            second.start(node)
        second.wait_ready()
        self.manual.run("start")
        self.wait_level(A)
        self.load(3)
        self.wait_trimmed(9)
        self.wait_level(A)
        segments = Path(second.directory, "node-1", A, "standby", "log")
        wait_for("the copy's trim", lambda: total_size(segments.iterdir()) < 7 * 64 * MIB)
        second.join_node()
        second.cli_when_well("node", "decommission", "1", "--yes")
        second.kill(1)
        del second.node_ports[1]
        self.manual.run("cutover --yes")
        self.assertEqual(delivered(second, "Audit", A), self.audit)
        self.manual.run("finish --yes")
        send(second, "Audit", b"own")
        wait_archived(second)
        self.restore_the_second_site()

    def restore_the_second_site(self):
        second = self.second
        own = second.status(second.wait_leader(A), A)["archive"]
        for row in tool_json(second, "backup", "list", "-c", config(second)):
            if (row["clusterId"], row["group"]) == (own["clusterId"], A) and (
                    row["backup"] != own["backup"]):
                tool(second, "backup", "delete", row["backup"], "-c", config(second),
                     "--credentials", second.credentials("admin"), "--yes-lose-data")
        destroy(second)
        replace_nodes(second, [7])
        restore_nodes(second, "--from", own["clusterId"])
        start_nodes(second)
        self.assertEqual(delivered(second, "Audit", A), [*self.audit, b"own"])


@pytest.mark.long
class Faults(Following):
    def test_a_source_that_was_restored_to_an_earlier_time(self):
        archive = self.enterContext(DirectoryArchive())
        self.open_sites(site(nodes=1, groups=1, settings={**QUICK, **archive.settings}),
                        site(nodes=1, groups=1))
        self.first.create_topic("T", 1)
        send(self.first, "T", b"early")
        moment, _ = quiet_moment(self.first)
        send(self.first, "T", b"late")
        self.manual.run("start --standby")
        self.wait_level(A)
        wait_archived(self.first)
        destroy(self.first)
        restore_nodes(self.first, "--to", moment)
        start_nodes(self.first)
        send(self.first, "T", *numbered("other", 100))
        self.wait_row(A, "the alarm", lambda row: "lost entries" in str(row["problems"]))
        self.manual.run("promote --yes --force")
        self.assertEqual(delivered(self.second, "T", A), [b"early", b"late"])

    def test_a_cut_over_does_not_wait_for_a_frozen_member(self):
        self.open_sites(site(nodes=1, groups=1), site(groups=1))
        self.first.create_topic("T", 1)
        send(self.first, "T", b"kept")
        self.manual.run("start --standby")
        self.wait_row(A, "equal hashes", lambda row: row.get("verifiedIndex"))
        self.wait_level(A)
        member = self.second.processes["node-3"]
        member.send_signal(signal.SIGSTOP)
        self.addCleanup(member.send_signal, signal.SIGCONT)
        self.manual.run("cutover --yes")
        self.assertEqual(delivered(self.second, "T", A), [b"kept"])

    def test_a_second_standby_leaves_a_replaced_source_fenced(self):
        self.open_sites(site(nodes=1, groups=1), site(nodes=1, groups=1))
        third = self.enterContext(site(nodes=1, groups=1))
        third.wait_ready()
        late = Manual("guide/standby.md", third, self.first.namesrv,
                      self.first.credentials("admin"))
        self.first.create_topic("T", 1)
        for manual in late, self.manual:
            manual.run("start --standby")
        wait_for("a copy", lambda: late.rows("status")[0].get("verifiedIndex"))
        with self.first.connect(A) as old:
            call(old, Request.RAFTMQ_MIRROR_FENCE, state="fenced", owner="7")
            self.assertIn("another mirror", late.run("cutover --yes", (1,)))
            self.assertEqual(send_keyed(old, "T", 0, "x", expect=None).fields.get("status"), FENCED)
        self.assertIn("--force", late.run("unfence --yes", (1,)))
        self.assertIn("restored", late.run("unfence --yes --force"))
        self.manual.run("cutover --yes")
        late.run("unfence --yes --force", (1,))
        output = late.run("cutover --yes", (1,))
        with self.first.connect(A) as old:
            self.assertEqual(send_keyed(old, "T", 0, "x", expect=None).fields.get("status"), FENCED)
        self.assertIn("another cluster has replaced the source", output)

    def test_of_two_mirrors_that_cut_over_at_once_only_one_serves(self):
        self.open_sites(site(nodes=1, groups=3), site(nodes=1, groups=3))
        third = self.enterContext(site(nodes=1, groups=3))
        third.wait_ready()
        other = Manual("guide/standby.md", third, self.first.namesrv,
                       self.first.credentials("admin"))
        self.first.create_topic("T", 1)
        kinds = {A: ("--standby", "--standby"), B: ("", ""), C: ("--standby", "")}
        for group, options in kinds.items():
            send(self.first, "T", b"kept", group=group)
            for manual, option in zip((self.manual, other), options, strict=True):
                manual.run(f"start -b {group} {option}")
        wait_for("the copies", lambda: all(
            row.get("messages") for each in (self.manual, other) for row in each.rows("status")))
        for group in kinds:
            with self.subTest(group), ThreadPoolExecutor() as pool:
                for command in [pool.submit(manual.run, f"cutover --yes -b {group}", (0, 1))
                                for manual in (self.manual, other)]:
                    command.result()
                serving = []
                for cluster in self.first, self.second, third:
                    with cluster.connect(group) as connection:
                        serving.append(send_keyed(connection, "T", 0, "x", expect=None).code == 0)
                self.assertIn(serving, ([False, True, False], [False, False, True]))

    def test_the_members_with_the_newest_copy_are_removed(self):
        self.open_sites(site(nodes=1, groups=1), site(groups=1))
        first, second = self.first, self.second
        first.create_topic("T", 1)
        self.manual.run("start --standby")
        self.wait_level(A)
        second.kill(3)
        second.wait_leader(A)
        send(first, "T", *[bytes(MIB)] * 100)
        self.wait_level(A)
        first.kill(1)
        second.start(3)
        for node in "1", "2":
            wait_for("the removal", lambda node=node: f"{A} is without" in second.cli(
                "node", "remove", node, "-b", A, expect=None), 120)
        self.manual.run("promote --yes --force")
        self.assertEqual(len(delivered(second, "T", A)), 100)

    def test_the_way_back_without_a_finish(self):
        """The user that the second site signs with is lost with the first, and comes back to it."""
        self.open_sites(site(nodes=1, groups=1), site(nodes=1, groups=1))
        first, second = self.first, self.second
        first.create_topic("T", 1)
        first.cli("user", "create", "mirror", "--file", first.credentials("mirror"), "-T", "super")
        first.wait_applied()
        self.manual.run(f"start --standby --source-credentials {first.credentials('mirror')}")
        self.wait_level(A)
        wipe(first)
        self.manual.run("promote --yes --force")
        back = Manual("guide/standby.md", first, second.namesrv, second.credentials("admin"))
        back.run("start --standby")
        back.run("cutover --yes")
        old = Engine(second, A)
        wait_for("the last word of the second site", lambda: not old.status()["report"]["problems"])
        send(first, "T", b"served")

    def test_members_whose_disks_are_too_full_for_the_copy(self):
        second = site(groups=1, settings={"diskReserveSize": 256 * MIB})
        disks = [self.enterContext(SmallDisk(Path(second.directory, f"node-{node}"), 2048 * MIB))
                 for node in second.nodes]
        self.open_sites(site(nodes=1, groups=1), second)

        def crowd(disk):
            disk.resize(2048 * MIB - disk.free() + 330 * MIB)  # Enough for the member's own log.

        def rejected():
            send(self.first, "T", b"more")
            return "its disk is full" in str(self.rows()[A]["problems"])

        self.first.create_topic("T", 1)
        self.manual.run("start --standby")
        self.wait_row(A, "equal hashes", lambda row: row.get("verifiedIndex"))
        for disk in disks:
            crowd(disk)
        wait_for("the disks' state", lambda: all(
            second.status(node, A)["diskAvailableBytes"] < 340 * MIB for node in second.nodes))
        self.assertIn("its disk is full", self.manual.run("cutover --yes", (1,)))
        send(self.first, "T", b"served again")
        for disk in disks[1:]:
            disk.resize(2048 * MIB)
        wait_for("the problem", rejected)
        index = self.first.status(1, A)["appliedIndex"]
        self.wait_row(A, "the others' copies", lambda row: row["index"] >= index, 20)
        expected = delivered(self.first, "T", A)
        self.manual.run("cutover --yes")
        self.assertEqual(delivered(second, "T", A), expected)

    def test_kills_in_each_step_of_a_cut_over(self):
        groups = [A, B, C, "broker-d", "broker-e"]
        self.open_sites(site(nodes=1, groups=5),
                        site(groups=5, settings={"leaderBalanceDelayMs": 0}))
        second = self.second
        self.first.create_topic("T", 1)
        self.manual.run("start --standby")
        steps = ["fencing the source", "bringing the copies", "taking over the copy\"",
                 "taking over the copy of", "taking over the copy\""]
        for number, (group, step) in enumerate(zip(groups, steps, strict=True)):
            send(self.first, "T", *numbered(group, 20), group=group)
            self.wait_level(group)
            leader = second.wait_leader(group)
            seen = second.log(leader).count(step)
            command = subprocess.Popen(
                [second.cli_program, "migrate", "cutover", "--yes", "-b", group],
                env=self.manual.environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
            while second.log(leader).count(step) == seen and command.poll() is None:
                pass
            victims = second.nodes if number == len(steps) - 1 else [leader]
            for node in victims:
                second.kill(node)
            for node in victims:
                second.start(node)
            output, _ = command.communicate(timeout=200)
            self.assertEqual(command.returncode, 0, output)
            self.assertEqual(delivered(second, "T", group), numbered(group, 20))
            second.wait_ready(60)
