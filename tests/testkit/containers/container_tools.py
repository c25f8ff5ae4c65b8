"""Installs the tools of the image's and the chart's tests, from Debian and conda-forge."""

import fcntl
import os
import shutil
import subprocess
import unittest

from tests.testkit.paths import ROOT

PLACE = ROOT / "build/deploy-tests"
# Environment: its packages. Both major versions of Helm are in use.
CONDA = {
    "kubernetes": ("etcd", "kubernetes-server=1.34", "kubernetes-client=1.34", "kubernetes-helm=4"),
    "helm3": ("kubernetes-helm=3",),
}


def run(*command, **options):
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          check=False, **options)
    assert done.returncode == 0, f"{command}\n{done.stdout[-3000:]}{done.stderr[-3000:]}"
    return done.stdout


def is_installed(package):
    return "ok installed" in subprocess.run(["dpkg-query", "-W", "-f", "${Status}", package],
                                            capture_output=True, text=True, check=False).stdout


def from_debian(*packages):
    if os.geteuid() != 0 or shutil.which("apt-get") is None:
        raise unittest.SkipTest("the container tests need root on Debian")
    if missing := [package for package in packages if not is_installed(package)]:
        apt = "apt-get", "-qq", "-o", "DPkg::Lock::Timeout=600"
        subprocess.run([*apt, "update"], check=False)  # Old lists may do.
        run(*apt, "install", "-y", "--no-install-recommends", *missing,
            env={**os.environ, "DEBIAN_FRONTEND": "noninteractive"})


def from_conda(name):
    """Returns the directory with the programs of an environment in CONDA."""
    prefix, wanted = PLACE / name, " ".join(CONDA[name])
    PLACE.mkdir(parents=True, exist_ok=True)
    with (PLACE / f"{name}.installed").open("a+") as mark:
        fcntl.flock(mark, fcntl.LOCK_EX)  # Two lanes may want it at once.
        mark.seek(0)
        if mark.read() != wanted or not prefix.exists():
            if shutil.which("micromamba") is None:
                raise unittest.SkipTest(
                    f"micromamba is missing, which installs {wanted}: put bin/micromamba from "
                    "conda-forge's package of that name on PATH, and run this test again")
            shutil.rmtree(prefix, ignore_errors=True)
            run("micromamba", "create", "-qy", "-p", prefix, "--override-channels",
                "-c", "conda-forge", *CONDA[name])
            mark.truncate(0)
            mark.write(wanted)
    return prefix / "bin"
