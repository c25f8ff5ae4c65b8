"""Archives for clusters under test: a directory, a real MinIO or a real SeaweedFS. All are context
managers."""

import contextlib
import fcntl
import http.client
import json
import os
import pathlib
import secrets
import shutil
import signal
import ssl
import subprocess
import tempfile
import unittest

from tests.integration.ports import port_run
from tests.testkit import tier
from tests.testkit.cluster import BINARIES, wait_for

ACCESS_KEY, SECRET_KEY = "archivist", "a/secret+with=signs"
BUCKET, PREFIX = "raftmq", "some/prefix"


def conda_program(name, package, folder):
    """From PATH, else conda-forge's. Without it the test is skipped, or fails if CI=true."""
    tier.leave_to_long()
    if found := shutil.which(name):
        return found
    place = pathlib.Path(BINARIES).resolve().parents[1] / folder
    program = place / "bin" / name
    if shutil.which("micromamba"):
        with open(f"{place}.lock", "w", encoding="ascii") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if not program.exists():
                shutil.rmtree(place, ignore_errors=True)
                subprocess.run(["micromamba", "create", "-qy", "-p", place, "-c", "conda-forge",
                                package], capture_output=True, timeout=600, check=False)
        if program.exists():
            return str(program)
    lack = f"there is no {name}, and micromamba could not install it"
    raise AssertionError(lack) if os.environ.get("CI") == "true" else unittest.SkipTest(lack)


class Archive:
    """`settings` are a broker's. `stop()` and `start()` make an outage."""

    def __init__(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="raftmq-archive-"))
        self.key_file = self.directory / "archive.key"
        self.key_file.write_text(secrets.token_hex(32) + "\n")
        self.settings = {"archiveKeyFile": str(self.key_file)}

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.stop()
        shutil.rmtree(self.directory, ignore_errors=True)


class DirectoryArchive(Archive):
    def __init__(self):
        super().__init__()
        self.root = self.directory / "objects"
        self.away = self.directory / "unmounted"
        self.away.mkdir()
        self.settings["archiveUrl"] = str(self.root)

    def start(self):
        self.away.rename(self.root)

    def stop(self):
        if self.root.exists():
            self.root.rename(self.away)

    def keys(self):
        """The names of all objects."""
        return sorted(os.path.relpath(os.path.join(folder, name), self.root)
                      for folder, _, names in os.walk(self.root) for name in names
                      if not folder.endswith(".incoming"))


class S3Server(Archive):
    def __init__(self, ports):
        super().__init__()
        self.port = port_run(ports)
        self.process = None
        self.credentials_file = self.directory / "credentials"
        self.credentials_file.write_text(
            f"[default]\naws_access_key_id = {ACCESS_KEY}\naws_secret_access_key = {SECRET_KEY}\n")
        self.settings.update(archiveUrl=f"s3://{BUCKET}/{PREFIX}",
                             archiveS3Endpoint=f"http://127.0.0.1:{self.port}",
                             archiveS3CredentialsFile=str(self.credentials_file))

    def stop(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()
            self.process = None

    def hang(self, hung=True):
        self.process.send_signal(signal.SIGSTOP if hung else signal.SIGCONT)


class SeaweedFS(S3Server):
    def __init__(self):
        self.program = conda_program("weed", "seaweedfs", "seaweedfs")
        super().__init__(8)
        (self.directory / "data").mkdir()
        (self.directory / "s3.json").write_text(json.dumps({"identities": [{
            "name": ACCESS_KEY, "actions": ["Admin", "Read", "List", "Write"],
            "credentials": [{"accessKey": ACCESS_KEY, "secretKey": SECRET_KEY}]}]}))

    def start(self):
        ports = [f"-{part}.{kind}={self.port + 2 * i + k}"
                 for i, part in enumerate(("s3", "master", "volume", "filer"))
                 for k, kind in enumerate(("port", "port.grpc"))]
        with open(self.directory / "weed.log", "ab") as log:
            self.process = subprocess.Popen(
                [self.program, "server", "-s3", "-dir=data", "-s3.config=s3.json", *ports,
                 "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-s3.port.iceberg=0",
                 "-master.telemetry=false", "-master.volumeSizeLimitMB=256", "-volume.max=32",
                 "-volume.minFreeSpace=0", f"-filer.localSocket={self.directory}/filer.sock",
                 f"-s3.localSocket={self.directory}/s3.sock"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.directory,
                env={"HOME": str(self.directory)})
        wait_for("SeaweedFS", lambda: self._put("") in ("200", "409") and self._put("/up") == "200",
                 120)

    def _put(self, path):
        return subprocess.run(
            ["curl", "-s", "-o", os.devnull, "-w", "%{http_code}", "--noproxy", "*", "-X", "PUT",
             "--aws-sigv4", "aws:amz:us-east-1:s3", "-u", f"{ACCESS_KEY}:{SECRET_KEY}",
             "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", *(["-d", "up"] if path else []),
             f"http://127.0.0.1:{self.port}/{BUCKET}{path}"],
            capture_output=True, text=True, check=False).stdout


class Minio(S3Server):
    def __init__(self, tls=False):
        self.program = conda_program("minio", "minio-server", "minio")
        super().__init__(2)
        self.tls = tls
        self.root = self.directory / "data" / BUCKET / PREFIX
        (self.directory / "data" / BUCKET).mkdir(parents=True)  # MinIO takes it for a bucket.
        certificates = self.directory / "certs"
        certificates.mkdir()
        if tls:
            self.settings["archiveS3Endpoint"] = f"https://localhost:{self.port}"
            self.settings["archiveS3TrustFile"] = str(certificates / "public.crt")
            subprocess.run(
                ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                 "-nodes", "-subj", "/CN=minio", "-days", "2", "-addext",
                 f"subjectAltName=DNS:localhost,DNS:{BUCKET}.localhost",
                 "-out", certificates / "public.crt", "-keyout", certificates / "private.key"],
                check=True, capture_output=True)

    def start(self):
        with open(self.directory / "minio.log", "ab") as log:
            self.process = subprocess.Popen(
                [self.program, "server", self.directory / "data", "--quiet",
                 "--address", f"127.0.0.1:{self.port}",
                 "--console-address", f"127.0.0.1:{self.port + 1}",
                 "--certs-dir", self.directory / "certs"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env={"HOME": str(self.directory), "MINIO_ROOT_USER": ACCESS_KEY,
                     "MINIO_ROOT_PASSWORD": SECRET_KEY, "MINIO_UPDATE": "off",
                     "MINIO_BROWSER": "off", "MINIO_DOMAIN": "localhost", "MINIO_CI_CD": "on"})
        wait_for("MinIO", self._ready, 120)

    def connect(self):
        if not self.tls:
            return http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)
        context = ssl.create_default_context(cafile=self.settings["archiveS3TrustFile"])
        return http.client.HTTPSConnection("localhost", self.port, timeout=30, context=context)

    def _ready(self):
        with contextlib.closing(self.connect()) as connection:
            connection.request("GET", "/minio/health/cluster")
            return connection.getresponse().status == 200

    def keys(self):
        """The names of all objects, from MinIO's own files."""
        return sorted(os.path.relpath(folder, self.root)
                      for folder, _, names in os.walk(self.root) if "xl.meta" in names)
