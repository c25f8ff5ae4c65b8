"""What people expect of a CLI, and of the figures that it shows, on the default cluster."""

import json
import os
import pty
import select
import subprocess
import unittest
from pathlib import Path

from tests.integration.remoting import message_position, send_fields
from tests.testkit import servers
from tests.testkit.clients.operations import call, end, heartbeat
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.web import commit_offset, dead_letter
from tests.testkit.codes import Request

FAILED, USAGE, NOT_FOUND = 1, 2, 3
A = "broker-a"


class Habits(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(secured=True, settings={
            "leaderBalanceDelayMs": 0, "transactionTimeOut": 3600000}))
        cls.cluster.level = 5
        cls.cluster.wait_ready()

    def words(self, line):
        return [self.cluster.cli_program, "-n", self.cluster.namesrv,
                "--credentials", self.cluster.credentials("admin"), *line.split()]

    def run_cli(self, line, expect=0, data=b""):
        done = servers.check_command(subprocess.run(
            self.words(line), input=data, capture_output=True, timeout=120, check=False))
        self.assertEqual(done.returncode, expect, done)
        return done.stdout.decode(), done.stderr.decode()

    def json(self, line):
        return json.loads(self.run_cli(f"{line} -o json")[0])

    def bodies(self, topic):
        self.cluster.wait_applied()
        printed, _ = self.run_cli(f"message tail {topic} --offset 0 -o json")
        return [json.loads(line)["body"] for line in printed.splitlines()]

    def status(self):
        return json.loads(self.cluster.cli("cluster", "status", "-ojson", expect=None).split(
            "\nraftmq: ")[0])

    def on_terminal(self, line, answer, *launcher):
        """Returns the exit status and the screen. `answer` is typed if a question comes."""
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        with subprocess.Popen([*launcher, *self.words(line)],
                              stdin=theirs, stdout=theirs, stderr=theirs) as cli:
            os.close(theirs)
            screen = b""
            try:
                while select.select([ours], [], [], 60)[0]:
                    screen += os.read(ours, 4096)
                    if screen.endswith(b"[y/N] "):
                        os.write(ours, answer)
                cli.kill()
            except OSError:  # The program has closed the terminal.
                pass
        return cli.returncode, screen.decode()

    def test_topic_create_takes_several_names_and_a_type(self):
        line = "topic create One Two One --type FIFO --retention 2d -A +unique.key.window=5"
        planned = self.json(f"{line} --dry-run")
        self.run_cli("topic describe One", NOT_FOUND)
        rows = self.json(line)
        for each in planned, rows:
            self.assertEqual([row["topic"] for row in each], ["One"] * 3 + ["Two"] * 3)
        with self.cluster.connect(A) as connection:
            self.assertLessEqual(
                {"message.type": "FIFO", "unique.key.window": "5"}.items(),
                json.loads(call(connection, Request.GET_TOPIC_CONFIG,
                                topic="Two").body)["attributes"].items())
        printed, notes = self.run_cli("topic create TBW102 Three", FAILED)
        self.assertIn("Three", printed)
        self.assertIn("failed for topic TBW102", notes)
        for stray, advice in ("16", "--queues"), ("fifo", "--type"):
            self.assertIn(advice, self.run_cli(f"topic create Four {stray}", USAGE)[1])

    def test_a_transaction_is_sent_and_decided_or_left_open(self):
        self.cluster.create_topic("Pay", 1)
        for body, flag, state in (("yes", "", "committed"), ("no", "--rollback", "rolledback"),
                                  ("later", "--open -g bank", "pending")):
            sent = self.json(f"txn send Pay {body} {flag}")
            shown = self.json(f"txn show {sent['transaction']}")
            self.assertEqual((sent["state"], shown["state"]), (state, state))
        self.assertEqual(self.bodies("Pay"), ["yes"])
        self.assertEqual(len(self.json("txn list --producer-group bank")), 1)
        self.run_cli(f"txn commit {sent['transaction']}")
        wait_for("the commit", lambda: self.bodies("Pay") == ["yes", "later"])

    def test_a_repeated_option_does_not_replace_the_first(self):
        for line in ("topic delete Orders -b broker-a -b broker-b",
                     "quota set --user app --user other messagesIn=5"):
            self.assertIn("takes one value", self.run_cli(line, USAGE)[1])
        self.assertIn("the last one counts", self.run_cli("txn list -m 5 -m 6 -o json")[1])

    def test_lines_end_as_in_any_editor(self):
        self.cluster.create_topic("Lines", 1)
        inputs = (b"a\nb\n", b"a\rb\r", b"a\r\n\r\nb", b"\xef\xbb\xbfa\r\nb\r\n")
        for data in inputs:
            self.run_cli("message send Lines --lines", data=data)
        for encoding in "utf-16", "utf-16-le", "utf-16-be", "utf-32":
            _, notes = self.run_cli("message send Lines --lines", USAGE,
                                    "text\nb\n".encode(encoding))
            self.assertIn(f"iconv -f {encoding[:6].upper()}", notes)
        self.assertIn("nothing was sent", self.run_cli("message send Lines --lines")[1])
        self.run_cli("message send Lines", data=b"a\rb")
        self.run_cli("message send Lines --lines", data=b'1,"x\ry"\r\nz\rz')
        self.assertEqual(self.bodies("Lines"),
                         ["a", "b"] * len(inputs) + ["a\rb", '1,"x\ry"', "z\rz"])

    def test_a_deletion_of_messages_asks_on_a_terminal_only(self):
        for topic in "Full", "Confirmed", "Scripted", "Open", "Later", "Empty":
            self.cluster.create_topic(topic, 1)
        for topic in "Full", "Confirmed", "Scripted":
            self.run_cli(f"message send {topic} body")
        self.run_cli("txn send Open body --open")
        self.run_cli("message send Later body --delay-ms 1h")
        with self.cluster.connect(A) as connection:
            for group, offset in ("Behind", 0), ("Forced", 0), ("Quiet", 0), ("Done", 1):
                self.run_cli(f"group create {group}")
                commit_offset(connection, group, "Full", offset)
        self.cluster.wait_applied()
        for line, told in (("topic delete Full", "1 stored"), ("topic delete Open", "1 delayed or"),
                           ("topic delete Later -b broker-a", "1 delayed or"),
                           ("group delete Behind", "Unread messages: 1.")):
            for answer in b"\n", b"no\n", b"\x04":
                status, screen = self.on_terminal(line, answer)
                self.assertEqual(status, FAILED, screen)
                self.assertRegex(screen, f"(?s){told}.*nothing was changed")
        for line in ("group delete Done", "group delete Forced --yes", "topic delete Empty",
                     "topic delete Full --dry-run", "topic delete Confirmed --yes"):
            status, screen = self.on_terminal(line, b"\n")
            self.assertEqual((status, "[y/N]" in screen), (0, False), screen)
        self.assertEqual(self.on_terminal("group delete Never", b"\n")[0], NOT_FOUND)
        self.run_cli("group delete Quiet")
        script = "setsid", "--ctty", "--wait", "sh", "-ec", '"$@"; exit', "script"
        status, screen = self.on_terminal("topic delete Scripted", b"\n", *script)
        self.assertEqual((status, "[y/N]" in screen), (0, False), screen)
        self.assertEqual(self.on_terminal("topic delete Full", b"\n", *script[:3])[0], FAILED)
        self.assertEqual(self.bodies("Full"), ["body"])
        for line in "group delete Behind", "topic delete Full":
            self.assertEqual(self.on_terminal(line, b"y\n")[0], 0)
            self.run_cli(line, NOT_FOUND)

    def test_a_capped_list_says_so_beside_its_json(self):
        self.cluster.create_topic("Many", 1)
        self.run_cli("topic create Rooms --type lite")
        self.run_cli("group create Failing")
        with self.cluster.connect(A) as connection:
            for number in range(12):
                sent = connection.send(send_fields("Many", 0, {"KEYS": "k", "TAGS": "t"}), b"x")
                if number < 3:
                    dead_letter(connection, "Failing", message_position(sent.fields["msgId"]))
                    connection.send(send_fields("Rooms", 0, {"__LITE_TOPIC": f"r{number}"}), b"x")
        self.run_cli("message send Many --lines --delay-ms 1h", data=b"1\n2\n3")
        self.run_cli("txn send Many --lines --open", data=b"1\n2\n3")
        wait_for("the dead letters", lambda: self.cluster.cli(
            "dlq", "show", "Failing", expect=None).count("broker-a:") == 3)
        for line, note in (
                ("message query Many k --max 2", "--cursor"), ("message trace Many k", "--cursor"),
                ("message tail Many --max 1", "--cursor"), ("message tail Many -T t", "last 10"),
                ("dlq show Failing --max 2", "--cursor"), ("txn list -T Many --max 2", "--max"),
                ("message delayed Many --max 2", "--time"), ("topic lite Rooms -m 2", "--after"),
                ("dlq replay Failing --all --max 2", "more messages")):
            with self.subTest(line):
                printed, notes = self.run_cli(f"{line} -o json")
                self.assertIn(note, notes)
                json.loads(printed.splitlines()[-1] if "tail" in line else printed)
        self.assertEqual(self.run_cli("message query Many k --max 12 -o json")[1], "")

    def test_every_message_that_becomes_visible_counts_once(self):
        def counts():
            with self.cluster.connect("broker-c") as connection:
                table = json.loads(connection.invoke(Request.GET_BROKER_RUNTIME_INFO).body)["table"]
            return self.status()[2]["messages"], int(table["msgPutTotalTodayNow"])

        self.cluster.create_topic("Counted", 1)
        self.assertEqual(counts(), (0, 0))
        with self.cluster.connect("broker-c") as connection:
            connection.send(send_fields("Counted", 0, {}), b"plain")
            connection.send(send_fields("Counted", 0, {"TIMER_DELAY_MS": "300"}), b"delayed")
            for key, commits, more in (("committed", True, {}), ("rolled-back", False, {}),
                                       ("both", True, {"TIMER_DELAY_MS": "1000"})):
                fields = send_fields("Counted", 0, {
                    "UNIQ_KEY": key, "TRAN_MSG": "true", "PGROUP": "P", **more})
                sent = connection.send({**fields, "f": "4"}, key.encode()).fields
                end(connection, {"producerGroup": "P", "tranStateTableOffset": sent["queueOffset"],
                                 "commitLogOffset": message_position(sent["msgId"])}, commits)
        wait_for("four messages", lambda: len(self.bodies("Counted")) == 4)
        self.assertEqual(counts(), (4, 4))

    def clients(self):
        return sum(replica["clients"] for group in self.status() for replica in group["replicas"])

    def test_only_applications_are_clients(self):
        cluster = self.cluster
        cluster.create_topic("Busy", 1)
        self.run_cli("message send Busy first")
        node = cluster.wait_leader(A)
        follower = next(other for other in cluster.nodes if other != node)
        log = Path(cluster.directory, "tail.txt")
        tail = servers.Server("tail", self.words("message tail Busy --follow"), log)
        self.addCleanup(tail.wait)
        self.addCleanup(tail.terminate)
        wait_for("the CLI to read", lambda: "first" in log.read_text())
        with cluster.connect(A, node) as producer, cluster.connect(A, follower) as consumer:
            wait_for("no clients", lambda: self.clients() == 0, 10)
            producer.send(send_fields("Busy", 0, {}), b"x")
            heartbeat(consumer, "Readers", "Busy")
            self.assertEqual(self.clients(), 2)
            _, notes = self.run_cli(f"node drain {node} --wait --within 2", FAILED)
            self.assertIn("clients may still use it", notes)
            # A producer has routes to all nodes, but connects only when it sends.
            third = next(other for other in cluster.nodes if other not in (node, follower))
            self.run_cli(f"node drain {third} --force --wait --within 2", FAILED)
            self.run_cli(f"node drain {third} --undo")
        wait_for("no clients", lambda: self.clients() == 0)
        # It would fail if it waited for the 30 seconds in which clients refresh their routes.
        self.run_cli(f"node drain {node} --wait --within 10")
        self.run_cli(f"node drain {node} --undo")

    def test_a_node_is_named_by_its_host_or_address(self):
        def drained():
            return {row["id"] for row in self.json("node list") if row["drained"]}

        self.assertIn("both at localhost", self.run_cli("node drain localhost", USAGE)[1])
        self.assertIn("no node is at", self.run_cli("node drain 127.0.0.99", USAGE)[1])
        self.run_cli(f"node drain --force localhost:{self.cluster.node_ports[2]}")
        wait_for("the drain", lambda: drained() == {2})
        self.run_cli(f"node drain --undo {self.cluster.address(2, 'broker-b')}")
        wait_for("its end", lambda: not drained())
        self.cluster.wait_ready()
