"""`acl grant --add` removes nothing, and the other changes of rights name what they remove."""

from concurrent.futures import ThreadPoolExecutor

from tests.testkit.cli.every_command import CommandCase, two_separate_groups

LAN = "10.0.0.0/8"


class AddedRights(CommandCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(two_separate_groups())

    def change(self, line):
        done = self.run_cli(f"acl {line}")
        self.assertEqual(done.returncode, 0, done.stderr)
        return done

    def entries(self, resource, *more):
        return sorted((row["decision"], sorted(row["actions"]), row["sourceIps"])
                      for row in self.change(" ".join(("list app", *more))).json
                      if row["resource"] == resource)

    def test_an_addition_keeps_the_other_actions_addresses_and_denies(self):
        self.change("grant app Pub,Sub Topic:Kept")
        self.change(f"deny app Pub,Get Topic:Kept -s {LAN}")
        self.change(f"grant --add app Delete Topic:Kept -s {LAN}")
        before = self.entries("Topic:Kept")
        planned = self.change("grant --add app Get topic:Kept --dry-run")
        self.assertEqual(self.entries("Topic:Kept"), before)
        self.assertIn(["Pub", "Sub", "Get"], [row["actions"] for row in planned.json])
        for _ in "first", "repeated":
            done = self.change("grant --add app Get topic:Kept")
            self.assertEqual(([row["removed"] for row in done.json], done.stderr), ([[], []], ""))
            self.assertEqual(self.entries("Topic:Kept"), [
                ("Allow", ["Delete"], [LAN]), ("Allow", ["Get", "Pub", "Sub"], []),
                ("Deny", ["Pub"], [LAN])])

    def test_an_addition_to_all_or_to_nothing(self):
        self.change("grant app All Topic:Whole")
        self.change("grant --add app Get Topic:Whole Topic:New")
        self.assertEqual(self.entries("Topic:Whole"), [("Allow", ["All"], [])])
        self.assertEqual(self.entries("Topic:New"), [("Allow", ["Get"], [])])

    def test_simultaneous_additions_to_a_broker_group_all_count(self):
        actions = ["Create", "Delete", "Get", "Pub", "Sub"]
        with ThreadPoolExecutor(len(actions)) as pool:
            list(pool.map(self.change, [f"grant --add app {action} Topic:Raced -b broker-a"
                                        for action in actions]))
        self.assertEqual(self.entries("Topic:Raced", "-b broker-a"), [("Allow", actions, [])])
        self.change("revoke app Topic:Raced")

    def test_a_change_and_its_dry_run_name_the_rights_that_they_remove(self):
        for earlier, line, removed, text in (
                ("Pub,Sub", "grant app Get", {"actions": ["Pub", "Sub"]}, "Pub,Sub on Topic:Lost"),
                ("All", "grant app pub,Sub,Get,List,Create", {"actions": ["Update", "Delete"]},
                 "Update,Delete on Topic:Lost"),
                ("Pub", f"grant -s {LAN} app Pub", {"actions": ["Pub"], "exceptSourceIps": [LAN]},
                 f"Pub on Topic:Lost except from {LAN}"),
                ("Pub,Sub", "deny app Sub,Get", {"actions": ["Sub"]}, "Sub on Topic:Lost"),
                ("Pub", f"deny -s {LAN} app All", {"actions": ["Pub"], "sourceIps": [LAN]},
                 f"Pub on Topic:Lost from {LAN}")):
            removed = [{"resource": "Topic:Lost", "sourceIps": [], **removed}]
            for flag in "--dry-run", "":
                with self.subTest(line=line, flag=flag):
                    self.change(f"grant app {earlier} Topic:Lost")
                    done = self.change(f"{line} Topic:Lost {flag}")
                    self.assertEqual([row["removed"] for row in done.json if "removed" in row],
                                     [removed] * (1 if flag else 2))
                    self.assertEqual("--add" in done.stderr, line.startswith("grant"))
                    self.change(f"grant app {earlier} Topic:Lost")
                    table = self.cluster.cli("acl", *f"{line} Topic:Lost {flag}".split())
                    self.assertRegex(table, rf"(?ms) REMOVED$.*  {text}$")
            self.change("revoke app Topic:Lost")

    def test_a_denial_advises_an_addition(self):
        self.assertIn("`raftmq acl grant --add`", self.run_cli("topic create Mine", "app").stderr)

    def test_a_grant_that_removes_nothing_prints_the_usual_table(self):
        self.change("grant app Pub Topic:Wider")
        table = self.cluster.cli("acl", "grant", "app", "Pub,Sub", "Topic:Wider")
        self.assertEqual(table.split(), "GROUP RESULT broker-a done broker-b done".split())
