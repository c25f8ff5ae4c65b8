"""Runs the Spring service of week/, its database and its consumer, and reads their journal."""

import collections
import contextlib
import dataclasses
import os
import re
import socket
import subprocess
import time
from pathlib import Path

from tests.testkit.cluster import wait_for
from tests.testkit.paths import ROOT

BUILT = Path(os.environ.get("RAFTMQ_INTEROP", ""), "week").absolute()
SCHEMA = ROOT / "deploy/examples/spring/src/main/resources/payer.sql"
BUSY, RARE = TOPICS = ("Busy", "Rare")
PRODUCER_GROUP = "payer"
ORDINARY, THROWS = "ORDINARY", "THROWS"  # Service.Fate.
UNCOMMITTED, COMMITTED = "HELD_BEFORE_COMMIT", "HELD_AFTER_COMMIT"
DEADLINE = 300  # Seconds, for each condition.
COLD_STARTS = 3


class Ended(AssertionError):
    """A process exited by itself."""


def is_built():
    return (BUILT / "bank/Service.class").exists()


@dataclasses.dataclass
class Line:
    time: float
    instance: str
    kind: str
    detail: str


class Transaction:
    """All that the application saw of one transaction id."""

    def __init__(self, identifier, reference):
        self.id = identifier
        began, self.topic, self.fate, self.sender, _ = reference.split("/")
        self.began = int(began) / 1000
        self.lines = []

    def of(self, *kinds):
        return [line for line in self.lines if line.kind in kinds]

    @property
    def was_told(self):
        """Whether the sender or a checker gave the client an outcome."""
        return any(line.detail != "UNKNOWN" for line in self.of("reported", "checked"))

    @property
    def seems_committed(self):
        """For waiting only: the audit reads the database."""
        return any(line.detail == "COMMIT" for line in self.lines)

    @property
    def places(self):
        return {line.detail for line in self.of("received")}

    @property
    def wait(self):
        """Seconds from the local commit to the first delivery."""
        return self.of("received")[0].time - (self.of("committed") or self.lines)[0].time

    def history(self):
        return f"{self.id} on {self.topic}: " + ", ".join(
            f"{line.time - self.began:.1f} s {line.instance} {line.kind} {line.detail}"
            for line in self.lines)


class Service:
    """Use as a context manager. Instances have names; files go to the system's directory."""

    def __init__(self, system, database_port):
        self.system = system
        self.folder = Path(system.directory, "service")
        self.database_port = database_port
        self.url = f"jdbc:h2:tcp://127.0.0.1:{database_port}/payer;WRITE_DELAY=0;DB_CLOSE_DELAY=-1"
        self.processes = {}
        self.started = 0
        self.noted = collections.defaultdict(set)  # The processes that are "listening", "resting".
        self._transactions = {}
        self.folder.mkdir()
        (self.folder / "hosts").write_text(f"127.0.0.1 localhost {socket.gethostname()}\n")
        (self.folder / "journal").touch()
        self._journal_offset = 0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for name in list(self.processes):
            self.kill(name)

    def _java(self, name, *arguments):
        return ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx192m",
                f"-Dinstance={name}", f"-Duser.home={self.folder / name}",
                "-Djdk.net.hosts.file=hosts", "-Dh2.bindAddress=127.0.0.1",
                "-cp", f"{BUILT}:{BUILT}/lib/*", *arguments]

    def _spawn(self, name, *arguments):
        with (self.folder / f"{name}.log").open("ab") as log:
            self.processes[name] = subprocess.Popen(
                self._java(name, *arguments), cwd=self.folder, stdin=subprocess.PIPE, stdout=log,
                stderr=log, bufsize=0)

    def _spawn_spring(self, name, main, *options):
        self._spawn(name, main, f"--rocketmq.name-server={self.system.namesrv}",
                    "--logging.level.root=warn", *self.system.client_options, *options)

    def _sql(self, statements):
        output = subprocess.check_output(
            self._java("shell", "org.h2.tools.Shell", "-url", self.url, "-user", "sa",
                       "-sql", statements), cwd=self.folder, text=True, timeout=DEADLINE)
        assert "Error" not in output, output
        return output

    def start_database(self):
        def listens():
            socket.create_connection(("127.0.0.1", self.database_port)).close()
            return True

        self._spawn("database", "org.h2.tools.Server", "-tcp", "-tcpPort", str(self.database_port),
                    "-ifNotExists", "-baseDir", str(self.folder))
        self.wait("the database", listens)

    def create_tables(self):
        # Held payments would otherwise wait for each other's lock on the one account.
        self._sql(f"RUNSCRIPT FROM '{SCHEMA}'; DELETE FROM account")

    def committed(self):
        """The transaction ids that the database has committed."""
        rows = self._sql("SELECT id FROM transaction_log WHERE outcome = 'COMMIT'")
        return set(re.findall(r"^[0-9A-F]{32,}", rows, re.MULTILINE))

    def start_recipient(self):
        """On a loaded machine, a cold JVM can miss the timeout of its first request, and exit."""
        for _ in range(COLD_STARTS):
            self._spawn_spring("recipient", "bank.Recipient")
            with contextlib.suppress(Ended):
                self.wait("the recipient", lambda: self.noted["listening"])
                return
            self.kill("recipient")
        raise Ended(f"the recipient does not start: see {self.folder}")

    def start_instance(self):
        """Returns its name at once."""
        self.started += 1
        name = f"instance-{self.started}"
        self._spawn_spring(
            name, "bank.Service", f"--rocketmq.producer.group={PRODUCER_GROUP}",
            f"--spring.datasource.url={self.url}", "--spring.datasource.username=sa",
            # A pool would block the client's only checker thread for 30 s a check in an outage.
            "--spring.datasource.type=org.springframework.jdbc.datasource.SimpleDriverDataSource")
        return name

    def wait_serving(self, name):
        """Until a payment that this instance begins from now on has been delivered."""
        now = time.time()
        self.wait(f"a payment of {name}", lambda: any(
            each.sender == name and each.places for each in self.transactions(now)))

    def command(self, name, *words):
        self.processes[name].stdin.write(" ".join(map(str, words)).encode() + b"\n")

    def stage(self, name, *payments):
        """Starts a payment for each pair of topic and fate. Returns them when they have met it."""
        def staged():
            found = [each for each in self.transactions(now)
                     if each.sender == name and each.of("staged")]
            return found if len(found) == len(payments) else None

        now = int(time.time() * 1000) / 1000
        for topic, fate in payments:
            self.command(name, "stage", topic, fate)
        return self.wait(f"{len(payments)} staged payments of {name}", staged)

    def release(self, name, held):
        self.command(name, "release", len(held))
        self.wait(f"the reports of {name}", lambda: all(each.of("reported") for each in held))

    def kill(self, name):
        self.processes[name].kill()
        self._reap(name)

    def stop(self, name):
        self.processes[name].terminate()
        self._reap(name)

    def _reap(self, name):
        self.processes[name].wait(DEADLINE)
        self.processes.pop(name).stdin.close()

    def transactions(self, since=0.0):
        """As of the last read_journal(), which wait() calls for its condition."""
        return [each for each in self._transactions.values() if each.began >= since]

    def wait(self, what, condition):
        def tried():
            time.sleep(0.25)  # These waits take minutes, on cores that the JVMs need.
            for name, process in self.processes.items():
                if process.poll() is not None:
                    raise Ended(f"{name} ended: see {self.folder}")
            self.read_journal()
            return condition()

        return wait_for(f"{what} on {self.system.name}", tried, DEADLINE)

    def read_journal(self):
        with (self.folder / "journal").open("rb") as journal:
            journal.seek(self._journal_offset)
            text = journal.read()
        text = text[:text.rfind(b"\n") + 1]
        self._journal_offset += len(text)
        for line in text.decode().splitlines():
            milliseconds, instance, kind, identifier, reference, detail = line.split(" ")
            if identifier == "-":
                self.noted[kind].add(instance)
                continue
            if identifier not in self._transactions:
                self._transactions[identifier] = Transaction(identifier, reference)
            self._transactions[identifier].lines.append(
                Line(int(milliseconds) / 1000, instance, kind, detail))
