"""A `raftmq agent` on a loopback address of this lane."""

import json
import os
import re
import subprocess
import tempfile
import urllib.request
from pathlib import Path

from tests.integration.remoting import Connection
from tests.testkit import servers
from tests.testkit.cluster import BINARIES
from tests.testkit.codes import Request
from tests.testkit.lane import lane


class LocalAgent:
    """By default it holds requests for so long that no slow machine makes one fail."""

    def __init__(self, nameservers, *options, hold="15s"):
        host = f"127.0.{40 + lane()}.1"
        self.namesrv, self.http, self.grpc = (f"{host}:{port}" for port in (9876, 9877, 8081))
        self.command = [os.path.join(BINARIES, "raftmq"), "agent", "-n", nameservers, "--listen",
                        host, "--http-listen", self.http, "--hold", hold, *options]

    def start(self):
        self.process = servers.Server("the agent", self.command, self.errors.name,
                                      stdout=subprocess.PIPE)
        self.servers.append(self.process)
        with self.process.stdout as output:
            assert b"ready" in output.readline(), self.log()

    def restart(self):
        self.process.kill()
        self.process.wait()
        self.start()

    def log(self):
        return Path(self.errors.name).read_text(errors="replace")

    def __enter__(self):
        self.errors = tempfile.NamedTemporaryFile(prefix="raftmq-test-agent-")
        self.servers = []
        self.start()
        return self

    def __exit__(self, *_):
        with self.errors:
            self.process.terminate()
            assert self.process.wait(60) == 0, self.log()
            servers.check(self.servers)

    def route(self, topic):
        with Connection(self.namesrv, 30) as connection:
            return json.loads(connection.invoke(Request.GET_ROUTEINFO_BY_TOPIC,
                                                {"topic": topic}).body)

    def addresses(self, topic):
        return {data["brokerName"]: data["brokerAddrs"]["0"]
                for data in self.route(topic)["brokerDatas"]}

    def metric(self, name):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://{self.http}/metrics", timeout=30) as response:
            text = response.read().decode()
        return int(re.search(rf"^raftmq_agent_{name}{{.*}} (\d+)$", text, re.M)[1])
