"""deploy/examples/spring keeps both accounts right through kills of a leader and of the payer."""

import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.paths import ROOT

EXAMPLE = ROOT / "deploy/examples/spring"
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
        "-cp", "target/classes:target/dependency/*"]
# Holds the payer beside its database commit, so that a kill leaves the outcome to the checker.
STALL = """package bank;

import org.springframework.transaction.support.DefaultTransactionStatus;

@org.springframework.stereotype.Component
@org.springframework.context.annotation.Profile("payer")
class Stall extends org.springframework.jdbc.support.JdbcTransactionManager {
    Stall(javax.sql.DataSource source) { super(source); }

    @Override
    protected void doCommit(DefaultTransactionStatus status) {
        stall("before-commit");
        super.doCommit(status);
        stall("after-commit");
    }

    private void stall(String point) {
        if (new java.io.File(point).delete()) {
            System.out.println("stalled " + point);
            new java.util.concurrent.Semaphore(0).acquireUninterruptibly();
        }
    }
}
"""


@unittest.skipUnless(shutil.which("mvn"), "Maven is not available")
class SpringExample(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="raftmq-test-")))
        shutil.copytree(EXAMPLE / "src", self.folder / "src")
        shutil.copy(EXAMPLE / "pom.xml", self.folder)
        (self.folder / "src/main/java/bank/Stall.java").write_text(STALL)
        subprocess.run(["mvn", "-q", "-B", "compile", "dependency:copy-dependencies"],
                       cwd=self.folder, check=True, timeout=600)
        self.services = {}
        cluster = self.cluster = self.enterContext(Cluster(secured=True))
        cluster.wait_ready()
        cluster.create_topic("Payments")
        from_cli = self.folder / "payer.credentials"
        cluster.cli("user", "create", "bank", "--file", str(from_cli))
        as_from_console = re.sub(r': "(.*)"', r"=\1", from_cli.read_text())
        (self.folder / "payee.credentials").write_text(as_from_console)
        cluster.cli("acl", "grant", "bank", "Pub,Sub", "Topic:Payments", "Group:payee")

    def log(self, service):
        return Path(self.cluster.directory, f"{service}.log")

    def start(self, service):
        with self.log(service).open("a") as log:
            process = self.services[service] = self.enterContext(subprocess.Popen(
                [*JAVA, f"-Duser.home={self.folder}", "bank.Bank",
                 f"--spring.profiles.active={service}", f"--nameserver={self.cluster.namesrv}",
                 f"--credentials={service}.credentials"],
                cwd=self.folder, stdin=subprocess.PIPE, stdout=log, stderr=log, text=True))
        self.addCleanup(process.kill)

    def kill(self, service):
        self.services[service].kill()
        self.services[service].wait()

    def wait_line(self, service, start, offset=0):
        """Returns the rest of the line."""
        def printed():
            text = self.log(service).read_text()
            self.assertIsNone(self.services[service].poll(), text)
            return re.search(f"^{start}(.*)\n", text[offset:], re.MULTILINE)

        return wait_for(f"'{start}' from the {service}", printed, 180)[1]

    def pay(self, reference, amount):
        """Repeats a payment that was not sent, as a user would. Returns the payer's last line."""
        def sent():
            offset = len(self.log("payer").read_text())
            print(reference, amount, file=self.services["payer"].stdin, flush=True)
            outcome = self.wait_line("payer", f"(?:{reference}:|stalled) ", offset)
            return not outcome.startswith("not sent") and outcome

        return wait_for(f"the payment {reference}", sent, 180)

    def kill_payer_at(self, point, reference, amount):
        (self.folder / point).touch()
        self.assertEqual(self.pay(reference, amount), point)
        self.kill("payer")

    def audit(self, service, payments, balance):
        self.assertEqual(self.select(service, "SELECT * FROM payment"), payments)
        self.assertEqual(self.select(service, "SELECT * FROM account"), balance)

    def select(self, service, query):
        table = subprocess.check_output(
            [*JAVA, "org.h2.tools.Shell", "-url", f"jdbc:h2:./data/{service}", "-user", "sa",
             "-sql", query], cwd=self.folder, text=True, timeout=60)
        return {key: int(value) for key, value in re.findall(r"(\S+) +\| (\d+)", table)}

    def test_every_debit_is_credited_once(self):
        cluster = self.cluster
        self.start("payee")
        self.start("payer")
        self.assertEqual(self.pay("rent", 30), "COMMIT_MESSAGE")
        self.assertEqual(self.pay("rent", 30), "ROLLBACK_MESSAGE")
        self.assertEqual(self.pay("yacht", 5000), "ROLLBACK_MESSAGE")
        self.wait_line("payee", "rent: credited 30")
        cluster.cli("message", "send", "Payments", '{"reference": "rent", "amount": 30}')
        self.wait_line("payee", "rent: already credited")

        self.kill_payer_at("before-commit", "abandoned", 7)
        self.start("payer")
        paid = {f"bill-{amount}": amount for amount in range(1, 31)}
        for reference, amount in paid.items():
            if reference == "bill-15":
                cluster.kill(cluster.wait_leader("broker-a"))
            self.assertEqual(self.pay(reference, amount), "COMMIT_MESSAGE")
        self.kill_payer_at("after-commit", "unreported", 11)
        self.start("payer")

        paid |= {"rent": 30, "unreported": 11}
        for reference in paid:
            self.wait_line("payee", f"{reference}: credited")
        wait_for("every transaction's outcome",
                 lambda: "Payments" not in cluster.cli("txn", "list"), 180)
        self.kill("payer")
        self.kill("payee")
        self.audit("payer", paid, {"A": 1000 - sum(paid.values())})
        self.audit("payee", paid, {"B": sum(paid.values())})
        outcomes = self.select(
            "payer", "SELECT outcome, COUNT(*) FROM transaction_log GROUP BY outcome")
        self.assertEqual(outcomes["COMMIT"], len(paid))
        self.assertIn("ROLLBACK", outcomes)
