"""A real Prometheus that scrapes a cluster and evaluates the shipped alert rules."""

import contextlib
import json
import subprocess
import urllib.parse
import urllib.request
from pathlib import Path

from tests.integration.ports import port_run
from tests.testkit.paths import ROOT

MONITORING = ROOT / "deploy" / "monitoring"


@contextlib.contextmanager
def prometheus(cluster, interval="1s"):
    """Yields a function that returns the series of an instant query."""
    folder = Path(cluster.directory)
    address = f"127.0.0.1:{port_run(1)}"
    targets = [f"127.0.0.1:{port}" for port in cluster.http_ports.values()]
    (folder / "prometheus.yml").write_text(json.dumps({
        "global": {"scrape_interval": interval, "evaluation_interval": "5s"},
        "rule_files": [str(MONITORING / "alerts.yml")],
        "scrape_configs": [{"job_name": "raftmq", "static_configs": [{"targets": targets}]}]}))

    def query(expression):
        url = f"http://{address}/api/v1/query?query={urllib.parse.quote(expression)}"
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(url, timeout=30) as response:
            return json.load(response)["data"]["result"]

    with (folder / "prometheus.log").open("w") as log, subprocess.Popen(
            ["prometheus", f"--config.file={folder}/prometheus.yml",
             f"--storage.tsdb.path={folder}/tsdb", f"--web.listen-address={address}"],
            stderr=log) as server:
        try:
            yield query
        finally:
            server.kill()
