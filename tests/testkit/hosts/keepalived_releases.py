"""The keepalived of each supported Debian release: 2.2 in bookworm, and 2.3 in trixie."""

import fcntl
import platform
import subprocess
from pathlib import Path
from typing import NamedTuple

from tests.testkit.hosts.network import require
from tests.testkit.paths import ROOT

SAMPLE = "etc/keepalived/keepalived.conf.sample"


class Release(NamedTuple):
    command: tuple[str, ...]
    sample: Path  # Names foreign servers: run it only with --vrrp, on a host without a route out.


def installed() -> Release:
    require("keepalived")
    return Release(("keepalived",), Path("/", SAMPLE))


def other() -> Release:
    """The one that this host does not have. It is unpacked once, and runs on its own glibc."""
    own = platform.freedesktop_os_release().get("VERSION_CODENAME")
    debian = "bookworm" if own == "trixie" else "trixie"
    root = ROOT / f"build/sysroot/keepalived-{debian}"
    architecture = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
    with Path(__file__).open("rb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        subprocess.run([ROOT / "deploy/sysroot", root, debian, architecture, "keepalived"],
                       check=True)
    libraries = root / f"usr/lib/{platform.machine()}-linux-gnu"
    return Release((str(next(libraries.glob("ld-linux-*"))), "--library-path", str(libraries),
                    str(root / "usr/sbin/keepalived")), root / SAMPLE)
