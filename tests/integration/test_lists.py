"""Lists and descriptions of topics and consumer groups, and the console's endpoints for them."""

import base64
import json
import re
import unittest

from cluster import wait_for
from operations import call, heartbeat, send_half
from secured import secret_of
from web import SecuredWebCluster, commit_offset, send

NOT_FOUND = 3


def basic(user):
    token = base64.b64encode(f"{user}:{secret_of(user)}".encode()).decode()
    return {"Authorization": f"Basic {token}"}


ADMIN = basic("admin")


class Lists(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(SecuredWebCluster(settings={"electionTimeoutMs": 1500}))
        cls.cluster.wait_ready(60)
        cls.cluster.create_topic("orders", queues=2)
        cls.cluster.cli("topic", "create", "orders", "-A", "+message.type=NORMAL")
        # Of 5 + 3 messages, `early` has 4 + 1 left and `late` 2 + 2.
        for name, sent, early, late in (("broker-a", 5, 1, 3), ("broker-b", 3, 2, 1)):
            with cls.cluster.connect(name) as broker:
                for _ in range(sent):
                    send(broker, "orders")
                commit_offset(broker, "early", "orders", early)
                commit_offset(broker, "late", "orders", late)
        for group in ("early", "late", "idle"):
            cls.cluster.cli("group", "create", group)
        wait_for("the cluster record", lambda: cls.cluster.get(
            "cluster/record", None, ADMIN).get("topology"), 60)
        wait_for("all groups to know the readers", lambda: all(
            len(row.get("consumers", ())) == 2
            for row in cls.cluster.get("topic/describe", 200, ADMIN, topic="orders")["items"]))

    def json(self, *words):
        return json.loads(self.cluster.cli(*words, "-o", "json"))

    def table(self, *words):
        head, *lines = self.cluster.cli(*words).splitlines()
        rows = [dict(zip(head.split(), line.split(), strict=False)) for line in lines]
        by_name = {row[head.split()[0]]: row for row in rows}
        self.assertEqual(len(by_name), len(rows), "one row per name")
        return by_name

    def test_a_table_has_totals_and_json_has_each_broker_group(self):
        row = self.table("topic", "list")["orders"]
        self.assertEqual([row[key] for key in ("BROKERS", "QUEUES", "MESSAGES", "LAG")],
                         ["3", "6", "8", "5"])
        self.assertEqual(row["ATTRIBUTES"], "message.type=NORMAL")
        self.assertGreater(int(row["BYTES"]), 8 * len(b"body"))
        groups = self.table("group", "list")
        self.assertEqual([groups[name]["LAG"] for name in ("early", "late", "idle")],
                         ["5", "4", "-"])
        self.assertEqual([(row["broker"], row["readQueues"], row["messages"], row.get("lag"))
                          for row in self.json("topic", "list") if row["topic"] == "orders"],
                         [("broker-a", 2, 5, 4), ("broker-b", 2, 3, 2), ("broker-c", 2, 0, 0)])
        items = self.cluster.get("group/list", 200, ADMIN, sort="lag", filter="l")["items"]
        self.assertEqual([item["group"] for item in items if item["group"] != "mailer"],
                         ["early", "late", "idle"])
        self.cluster.get("group/list", 400, ADMIN, sort="brokers")

    def test_a_list_is_whole_across_pages_and_a_deleted_cursor_is_told(self):
        names = [f"wide-{number:02}" for number in range(40)]
        with self.cluster.connect("broker-c") as broker:
            call(broker, "UPDATE_AND_CREATE_TOPIC_LIST", {"topicConfigList": [
                {"topicName": name, "readQueueNums": 1024, "writeQueueNums": 1024, "perm": 6}
                for name in names]})
            for name in names:
                send(broker, name, queue=1023)
                commit_offset(broker, "wide", name, 0, queue=1023)
            pages = {table: json.loads(call(broker, "RAFTMQ_SUMMARY", table=table).body)
                     for table in ("topics", "lags")}
            self.assertTrue(all("next" in page for page in pages.values()))
            self.assertEqual([(row["topic"], row["lag"]) for row in self.json("topic", "list")
                              if row["topic"].startswith("wide")], [(name, 1) for name in names])
            call(broker, "DELETE_TOPIC_IN_BROKER", topic=pages["topics"]["next"])
            self.assertEqual(json.loads(call(broker, "RAFTMQ_SUMMARY", table="topics",
                                             raftmqPage=pages["topics"]["next"]).body),
                             {"rows": [], "stale": True})

    def test_a_topic_shows_its_attributes_and_consumers(self):
        text = self.cluster.cli("topic", "describe", "orders")
        self.assertEqual(text.count("message.type=NORMAL"), 3)
        self.assertEqual(re.findall(r"^(early|late) +(\d+)$", text, re.M),
                         [("early", "5"), ("late", "4")])

    def test_a_topic_shows_only_the_lags_that_the_user_may_read(self):
        self.cluster.add_user("team", "Get", "Topic:orders", "Group:late")
        result = self.cluster.get("topic/describe", 200, basic("team"), topic="orders")
        self.assertEqual({group for row in result["items"] for group in row["consumers"]}, {"late"})
        self.assertEqual(result["notice"].count("needs Get"), 1)

    def test_a_group_shows_owners_ages_and_who_disagrees(self):
        self.cluster.create_topic("mail", queues=2)
        clients = {name: self.enterContext(self.cluster.connect("broker-a")) for name in "xyz"}
        send(clients["x"], "mail", queue=1)

        def disagreeing():
            members = self.json("group", "describe", "mailer")["members"]
            return sorted(member["clientId"] for member in members if member["disagrees"])

        for name, tags, marked in (("x", "*", []), ("y", "a", ["x", "y"]), ("z", "*", ["y"])):
            heartbeat(clients[name], "mailer", "mail", tags, client=name)
            self.assertEqual(disagreeing(), marked)
        commit_offset(clients["y"], "mailer", "mail", 0, queue=1)
        call(clients["x"], "PULL_MESSAGE", expect=None, consumerGroup="mailer", topic="mail",
             queueId=0, queueOffset=0, maxMsgNums=1, sysFlag=0, commitOffset=0,
             suspendTimeoutMillis=0, subVersion=0)
        with self.cluster.connect("broker-a") as tool:
            commit_offset(tool, "mailer", "mail", 0)
        group = self.json("group", "describe", "mailer")
        self.assertEqual([(row["owner"], row["lagMs"] > 0) for row in group["queues"]
                          if row["broker"] == "broker-a"], [("x", False), ("y", True)])
        self.assertEqual(group["lagMs"], group["queues"][1]["lagMs"])
        self.assertIn("mail: a (disagrees)", self.cluster.cli("group", "describe", "mailer"))
        clients["y"].close()
        wait_for("no owner",
                 lambda: "owner" not in self.json("group", "describe", "mailer")["queues"][1])

    def test_an_idle_group_differs_from_a_mistyped_one(self):
        self.assertIn("does not exist",
                      self.cluster.cli("group", "describe", "idel", expect=NOT_FOUND))
        self.assertIn("no offsets", self.cluster.cli("group", "describe", "idle", expect=NOT_FOUND))
        self.cluster.get("group/describe", 404, ADMIN, group="idel")
        idle = self.cluster.get("group/describe", 200, ADMIN, group="idle")
        self.assertEqual(len(idle["settings"]), 3)

    def test_the_history_counts_each_message_once(self):
        def stored():
            slots = self.cluster.get("cluster/history", 200, ADMIN)["slots"]
            return sum(slot["stored"] for slot in slots)

        statuses = [self.cluster.status(self.cluster.wait_leader(group), group)
                    for group in self.cluster.group_names]
        total = sum(status["counters"]["messages"] for status in statuses)
        # Around an election, replicas may count a few messages in different slots.
        wait_for(f"most of {total} messages in complete slots", lambda: stored() > total / 2)
        self.assertLess(stored(), total * 1.5)

    def test_actions_need_their_right_and_dry_runs_change_nothing(self):
        self.cluster.add_user("viewer", "Get,List", "*")
        self.cluster.create_topic("halves")
        with self.cluster.connect("broker-a") as broker:
            send_half(broker, "halves", "half")
        self.cluster.cli("quota", "set", "--topic", "halves", "delays=5")

        def state():
            return [*(self.json(noun, "list") for noun in ("acl", "user", "config", "operation")),
                    self.json("topic", "describe", "orders"),
                    [row["id"] for row in self.json("txn", "list")],
                    [(row["limit"], row["value"]) for row in self.json("quota", "list")]]

        before = state()
        previewed = {
            "topic/delete": {"topic": "orders"}, "topic/purge": {"topic": "orders", "all": True},
            "group/delete": {"group": "late"}, "user/delete": {"user": "viewer"},
            "offset/reset": {"group": "late", "topic": "orders", "earliest": True},
            "txn/resolve": {"action": "rollback", "state": "pending", "yes": True},
            "acl/revoke": {"user": "viewer", "resource": "*"},
            "quota/delete": {"topic": "halves"}, "config/unset": {"key": "transactionCheckMax"},
            "config/set": {"key": "transactionCheckMax", "value": "3"}}
        direct = {
            "message/send": {"topic": "orders", "body": "x"}, "operation/cancel": {"id": 1},
            "acl/grant": {"user": "viewer", "actions": "All", "resource": "*"},
            "acl/deny": {"user": "viewer", "actions": "Get", "resource": "*"},
            "user/update": {"user": "viewer", "type": "super"},
            "group/create": {"group": "late", "max-retries": 1},
            "quota/set": {"topic": "halves", "limit": "delays=1"},
            "broker-group/move": {"broker": "broker-a", "from": 1, "yes": True}}
        for endpoint, given in (previewed | direct).items():
            with self.subTest(endpoint):
                self.cluster.post(endpoint, 403, basic("viewer"), **given)
                if endpoint in previewed:
                    result = self.cluster.post(endpoint, 200, ADMIN, **given, **{"dry-run": True})
                    self.assertTrue(result["items"])
        self.assertEqual(state(), before)

    def test_no_endpoint_takes_a_file_or_shows_a_secret(self):
        self.cluster.post("user/update", 400, ADMIN, user="admin",
                          file=self.cluster.credentials("admin"))
        self.cluster.post("user/create", 404, ADMIN, user="new")
        self.assertIn("required",
                      self.cluster.post("message/send", 400, ADMIN, topic="orders")["error"])
        self.cluster.post("acl/grant", 400, ADMIN, user="admin", actions="All", resource="*",
                          **{"dry-run": True})
        for endpoint in ("user/list", "acl/list", "cluster/record", "doctor", "config/list"):
            given = {"all": "true"} if endpoint == "config/list" else {}
            text = json.dumps(self.cluster.get(endpoint, 200, ADMIN, **given))
            self.assertNotIn("secret-of-", text)
            self.assertNotIn(self.cluster.key_file.read_text().strip(), text)


if __name__ == "__main__":
    unittest.main()
