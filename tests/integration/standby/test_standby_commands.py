"""The commands of docs/guide/standby.md between two clusters, and what can go wrong."""

import re
import shutil
import signal
import unittest
from pathlib import Path

import pytest

from tests.testkit.cli.manual import DEGRADED, Manual
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request, Response
from tests.testkit.mirrors.mirror import FOREIGN_POSITION
from tests.testkit.mirrors.mirroring import GROUP, Mirror, keys, send
from tests.testkit.sizes import MIB

NOT_FOUND = 3
ORDER = {"namespace": "ORDER_TOPIC_CONFIG", "key": "Orders"}


class Sites(unittest.TestCase):
    def begin(self, **options):
        self.first, self.second = Cluster(secured=True, **options), Cluster(secured=True, **options)
        self.second.key_file.write_text(self.first.key_file.read_text())
        for site in (self.first, self.second):
            self.enterContext(site)
        for site in (self.first, self.second):
            site.wait_ready()
        self.first.create_topic("Orders", 1)
        self.manual = mirror_of(self.first, self.second)

    def column(self, name):
        return [row.get(name) for row in self.manual.rows("status")]


def mirror_of(source, target, user="admin"):
    return Manual("guide/standby.md", target, source.namesrv, source.credentials(user))


def send_to(site, topic, key):
    with site.connect(GROUP) as connection:
        return send(connection, topic, 0, key).fields


class ThereAndBack(Sites):
    """The steps share two default clusters, and each goes on from the one before."""

    def test_a_planned_switch_and_the_way_back(self):
        self.begin()
        self.first.add_user("shop", "Pub", "Topic:*")
        with self.first.open(self.first.namesrv) as nameserver:
            nameserver.invoke(Request.PUT_KV_CONFIG, ORDER | {"value": "broker-a:1"})
        self.old_id = send_to(self.first, "Orders", "first")["msgId"]
        for step in (self.throttle, self.switch, self.mirror_back):
            step()

    def throttle(self):
        for command, rate in (("start --rate 50", 50), ("start --rate 7", 7), ("start", 7),
                              ("set --rate 9", 9)):
            self.manual.run(command)
            self.assertEqual(self.column("rate"), [rate * MIB] * 3, command)
        wrong = self.first.credentials("nobody")
        self.manual.run(f"set --source {self.first.namesrv} --source-credentials {wrong}", (1,))
        self.manual.run(f"set --source {self.first.namesrv}")
        self.manual.run("abort")
        self.manual.run("start")
        self.assertEqual(self.column("rate"), [9 * MIB] * 3)

    def switch(self):
        for verb in ("cutover", "abort", "promote --force"):
            self.assertEqual(self.manual.run(f"{verb} --dry-run").count("would be requested"), 3)
        self.assertEqual(self.column("phase"), ["copying"] * 3)
        self.manual.run("cutover --yes --pause 0")
        self.second.wait_ready()
        with self.second.open(self.second.namesrv) as nameserver:
            order = nameserver.invoke(Request.GET_KV_CONFIG, ORDER).fields["value"]
        self.assertEqual(order, "broker-a:1")
        new_id = send_to(self.second, "Orders", "second")["msgId"]
        self.assertIn("second", self.second.cli("message", "get", new_id, "-b", GROUP))
        # The source's address, with a position at which this group has a message.
        clash = self.old_id[:16] + new_id[16:]
        self.assertIn("has replaced", self.second.cli("message", "get", clash, "-b", GROUP,
                                                      expect=NOT_FOUND))
        with self.second.connect(GROUP) as consumer:
            consumer.invoke(Request.HEART_BEAT, {}, {"clientID": "c", "consumerDataSet": [
                {"groupName": "Billing", "consumeType": "CONSUME_PASSIVELY",
                 "messageModel": "CLUSTERING", "subscriptionDataSet": []}]})
            refusal = Mirror(self.second).ask(Request.CONSUME_MESSAGE_DIRECTLY, {
                "consumerGroup": "Billing", "clientId": "c", "msgId": clash},
                                              expect=Response.SYSTEM_ERROR)
        self.assertEqual(refusal.fields["status"], FOREIGN_POSITION)

    def mirror_back(self):
        self.manual.run("finish --yes")
        for node in self.first.nodes:
            self.first.kill(node)
            shutil.rmtree(Path(self.first.directory, f"node-{node}"))
        self.first._end("nameserver-0", signal.SIGTERM)
        self.first.start_nameserver(0)
        for node in self.first.nodes:
            self.first.start(node)
        self.first.wait_ready()
        self.manual = mirror_of(self.second, self.first)
        self.manual.run("start")
        self.manual.run("cutover --yes --pause 0")
        self.assertEqual(send_to(self.first, "Orders", "third")["queueOffset"], "2")
        with self.first.connect(GROUP) as connection:
            self.assertEqual(keys(connection, "Orders"), ["first", "second", "third"])
        self.assertIn("shop", self.first.cli("user", "list", expect=None))


@pytest.mark.long
class ChangesThatTheMirrorMisses(Sites):
    def test_a_deleted_user_and_a_topic_that_was_made_anew(self):
        self.begin()
        self.first.create_topic("Again", 1)
        self.first.add_user("fired", "Pub", "Topic:*")
        send_to(self.first, "Again", "old")
        self.manual.run("start")
        wait_for("the copy", lambda: self.column("messages") == [1, 0, 0])
        wait_for("the user", lambda: re.search(
            "fired .* broker-a,broker-b,broker-c", self.second.cli("user", "list", expect=None)))
        self.change_while_stopped()
        self.copy_a_topic_again()
        with self.second.connect(GROUP) as connection:
            self.assertEqual(keys(connection, "Again"), ["new"])

    def change_while_stopped(self):
        self.manual.run("abort")
        self.first.cli("user", "delete", "fired")
        self.first.cli("topic", "delete", "Again")
        self.first.create_topic("Again", 1)
        self.manual.run("start")
        wait_for("a warning of the deleted user", lambda: "the user fired" in str(
            self.column("warnings")))
        self.second.cli("user", "delete", "fired")
        wait_for("the warning's end", lambda: "fired" not in str(self.column("warnings")))

    def copy_a_topic_again(self):
        wait_for("the divergence", lambda: "made the topic anew" in str(self.column("problems")))
        remedy = re.findall(r"`raftmq ([^`]+)`", self.manual.run("status", (DEGRADED,)))
        self.assertTrue(remedy)
        for noun, *rest in map(str.split, remedy):
            if noun == "migrate":
                self.manual.run(" ".join(rest))
            else:
                self.second.cli(noun, *rest)
        send_to(self.first, "Again", "new")
        wait_for("a healthy copy", lambda: [
            (row["messages"], row["problems"]) for row in self.manual.rows("status")
        ] == [(2, []), (0, []), (0, [])])


class CutOversThatFail(Sites):
    def test_a_user_who_may_not_fence_and_a_source_that_is_lost(self):
        self.begin(nodes=1, groups=2)
        self.first.add_user("reader", "Sub,Get,List", "Topic:*", "Group:*", "Cluster:*")
        self.second.add_user("reader")  # It may not read secrets, so the mirror cannot bring it.
        reader = mirror_of(self.first, self.second, "reader")
        reader.run("start")
        mirrors = [Mirror(self.second, group) for group in self.second.group_names]
        reader.run("cutover --yes --no-wait")
        for mirror in mirrors:
            status = mirror.wait("the abort's end", lambda status: status["phase"] == "copying"
                                 and "failure" in status["report"], 20)
            self.assertIn("cannot change the source's fence", status["report"]["failure"])

        # The promotion meets one group in its cut-over, and the other in an abort.
        self.manual.run(f"set --source {self.first.namesrv}")
        self.first.kill(1)
        self.manual.run("cutover --yes --no-wait")
        for mirror in mirrors:
            mirror.wait("the cut-over", lambda status: status["report"].get("step") not in (
                None, "copying"))
        self.manual.run("abort --yes --no-wait -b broker-b")
        self.manual.run("promote --yes --force")
        self.first.start(1)
        for group in self.first.group_names:
            wait_for("the returned source's fence", lambda group=group: not self.second.running(1)
                     or Mirror(self.first, group).status()["fence"] == "replaced")
        self.assertTrue(self.second.running(1), self.second.log(1)[-500:])
        wait_for("no problem", lambda: self.column("problems") == [[], []])
