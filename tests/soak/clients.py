"""Commands the stock Java clients of java/, and feeds their journal to the audit."""

import os
import subprocess
import threading
import time
from pathlib import Path

from tests.interop.agent import Agent
from tests.soak.audit import STUCK_MS, Audit
from tests.soak.deployment import FirstSite
from tests.soak.plan import KIB, ORDERED_PER_SECOND, Plan
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.secured import secret_of

HERE = Path(__file__).resolve().parent
VERSION = "5.5.0"
USER = "shop"
STUCK_SECONDS = STUCK_MS / 1000
SPREAD_TOPICS = "Plain", "Delayed", "Orders"
TOPICS = *SPREAD_TOPICS, "Ordered", "Again"
READERS = {"Push": ("push", "Plain"), "Pop": ("pop", "Plain"), "InOrder": ("orderly", "Ordered"),
           "Timers": ("push", "Delayed"), "Billing": ("push", "Orders"),
           "Anew": ("steady", "Again")}
LATE_READER = "Late"


def compile_application(classes: Path) -> str:
    """Returns the class path. The jars are those of tests/run, or else fetched."""
    jars = Path(os.environ["RAFTMQ_INTEROP"], f"java-{VERSION}", "lib")
    if not jars.exists():
        subprocess.run(["mvn", "-q", "-B", "-f", HERE.parent / "interop/java/pom.xml",
                        f"-Drocketmq.version={VERSION}", "dependency:copy-dependencies",
                        f"-DoutputDirectory={jars}"], check=True)
    subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-nowarn", "-d", classes,
                    "-cp", f"{jars}/*", *HERE.glob("java/*.java")], check=True)
    return f"{classes}:{jars}/*"


class Clients:
    """A context manager. Hold `lock` to use `audit` while the sampler runs."""

    def __init__(self, site: FirstSite, plan: Plan, directory: Path) -> None:
        self.site, self.plan = site, plan
        self.audit, self.lock = Audit(), threading.Lock()
        self.sending: list[str] = []
        self.lives = 0
        path = directory / "journal"
        path.touch()
        self.agent = Agent([
            "java", "-XX:+UseSerialGC", "-Xmx768m", "-XX:TieredStopAtLevel=1",
            "-XX:+ExitOnOutOfMemoryError", f"-Duser.home={directory}",
            "-Drocketmq.client.rebalance.waitInterval=3000",
            "-cp", compile_application(directory / "classes"), "Soak",
            site.namesrv, USER, secret_of(USER), path], directory / "clients.log")
        self.journal = path.open(errors="replace")
        self.partial = ""

    def __enter__(self) -> "Clients":
        return self

    def __exit__(self, *_: object) -> None:
        self.agent.__exit__()
        self.journal.close()

    def catch_up(self) -> None:
        with self.lock:
            for line in self.journal:
                self.partial += line
                if self.partial.endswith("\n"):
                    whole, self.partial = self.partial, ""
                    self.audit.feed(whole)

    def note(self, *words: object) -> None:
        self.agent("note", *words)

    def begin(self) -> None:
        self.site.add_user(USER, "Pub,Sub,Get", "Topic:*", "Group:*")
        for topic in TOPICS:
            self.create_topic(topic)
        for reader in (*READERS, LATE_READER):
            self.site.cli("group", "create", reader, *(["--orderly"] * (reader == "InOrder")))
        self.site.set_pop_mode("Pop", "Plain")
        for reader in READERS:
            self.read(reader)
        self.send("plain", "plain", "Plain", 16 * KIB, 50)
        self.send("batch", "batch", "Plain", 8 * KIB, 200)
        self.send("ordered", "ordered", "Ordered", self.plan.ordered_size,
                  1000 // ORDERED_PER_SECOND)
        self.send("delayed", "delayed", "Delayed", 2 * KIB, 100)
        self.send("transaction", "transaction", "Orders", 2 * KIB, 50)
        self.begin_life()

    def create_topic(self, topic: str) -> None:
        # One broker group each: keys keep their queues, and no retirement touches the topic.
        where = {"Ordered": ["-b", "broker-a"], "Again": ["-b", "broker-b"]}.get(topic, [])
        self.site.cli("topic", "create", topic, "-q", 2, *where)

    def read(self, reader: str) -> None:
        self.agent("read", reader, *READERS[reader])

    def send(self, stream: str, kind: str, topic: str, size: int, interval_ms: int) -> None:
        self.note("stream", stream, kind, *(name for name in READERS if READERS[name][1] == topic))
        self.agent("send", stream, kind, topic, size, interval_ms)
        self.sending.append(stream)

    def begin_life(self) -> None:
        """Each life of the topic Again has a stream of its own."""
        self.lives += 1
        self.send(f"life{self.lives}", "plain", "Again", KIB, 200)

    def finish(self, *streams: str) -> None:
        for stream in streams:
            self.agent("finish", stream)
            self.note("finished", stream)
            self.sending.remove(stream)

    def wait_sends(self, count: int = 3) -> None:
        def acknowledged(stream: str) -> int:
            self.catch_up()
            return self.audit.counts[f"ack of {stream}"]

        goals = {stream: acknowledged(stream) + count for stream in self.sending}
        for stream, goal in goals.items():
            wait_for(f"sends of {stream}", lambda s=stream, g=goal: acknowledged(s) >= g,
                     STUCK_SECONDS)

    def wait_delivered(self, *streams: str, seconds: float = STUCK_SECONDS) -> bool:
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            self.catch_up()
            with self.lock:
                if not any(self.audit.owed(*streams)):
                    return True
            time.sleep(0.5)
        return False

    def read_history(self) -> None:
        self.note("history", LATE_READER)
        self.agent("history", LATE_READER, ",".join(TOPICS), seconds=self.plan.retention)
        self.note("history-end", LATE_READER, int(self.plan.retention * 1000))
