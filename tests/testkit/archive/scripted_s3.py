"""A script in the place of S3 and of its token service, and calls of archive_tool."""

import collections
import http.server
import os
import random
import subprocess
import threading
import unittest

from tests.integration.ports import port_run
from tests.testkit.archive.archives import DirectoryArchive
from tests.testkit.archive.backups import TOOL

CHUNK = 64 * 1024
DATA = random.Random(1).randbytes(3 * CHUNK + 100)
ROLE = "arn:aws:iam::123456789012:role/raftmq+archive"


class Calls(unittest.TestCase):
    def run_tool(self, words, data, environment, settings):
        settings = {**self.archive.settings, **settings}
        inherited = {key: value for key, value in os.environ.items() if not key.startswith("AWS_")}
        return subprocess.run(
            [TOOL, *map(str, words), *(f"{key}={value}" for key, value in settings.items())],
            input=data, capture_output=True, env={**inherited, **(environment or {})},
            timeout=300, check=False)

    def call(self, *words, data=b"", environment=None, **settings):
        done = self.run_tool(words, data, environment, settings)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def fails(self, pattern, *words, data=b"", environment=None, **settings):
        done = self.run_tool(words, data, environment, settings)
        self.assertRegex(done.stderr.decode(), pattern)
        self.assertEqual((done.returncode != 0, done.stdout), (True, b""))

    def check_contract(self, folder, **settings):
        for name, data in (("a/b", DATA), ("a-c", b""), ("a.d", DATA[:CHUNK])):
            self.call("put", f"{folder}/{name}", data=data, **settings)
            self.assertEqual(self.call("get", f"{folder}/{name}", **settings), data)
        key = f"{folder}/a/b"
        for offset, size in ((CHUNK - 1, 2), (CHUNK, 2 * CHUNK + 100)):
            self.assertEqual(self.call("read", key, offset, size, len(DATA), **settings),
                             DATA[offset:offset + size])
        for believed in (len(DATA), 10 * CHUNK):
            self.fails("^CORRUPT", "read", key, len(DATA) - 1, 2, believed, **settings)
            self.fails("^CORRUPT", "read", key, 9 * CHUNK, 1, believed, **settings)
        self.assertEqual(self.call("list", f"{folder}/a", **settings).decode().splitlines(), [
            f"{folder}/a-c 0", f"{folder}/a.d {CHUNK}", f"{key} {len(DATA)}"])
        for _ in range(2):
            self.call("remove", key, **settings)
        self.fails("^NOT_FOUND", "get", key, **settings)
        self.assertEqual(self.call("list", f"{folder}/a/", **settings), b"")


class Scripted(http.server.BaseHTTPRequestHandler):
    """Responds with the next (status, body) of its script; a status of None breaks off."""

    def respond(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.seen.append((self.path, self.headers, body))
        status, body = self.server.script.popleft()
        self.send_response(status or 200)
        self.send_header("Content-Length", str(len(body) + (status is None)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = do_DELETE = do_POST = respond

    def log_message(self, *_):
        pass


def page(keys, token=None):
    return 200, ("<ListBucketResult>" + "".join(
        f"<Contents><Key>{key}</Key><Size>41</Size></Contents>" for key in keys) +
        f"<IsTruncated>{'true' if token else 'false'}</IsTruncated>"
        f"<NextContinuationToken>{token or ''}</NextContinuationToken></ListBucketResult>").encode()


class OnScript(Calls):
    def setUp(self):
        self.archive = self.enterContext(DirectoryArchive())
        self.server = self.enterContext(
            http.server.HTTPServer(("127.0.0.1", port_run(1)), Scripted))
        self.server.seen = []
        threading.Thread(target=self.server.serve_forever, args=(0.01,)).start()
        self.addCleanup(self.server.shutdown)
        credentials = self.archive.directory / "credentials"
        credentials.write_text("aws_access_key_id=a\naws_secret_access_key=b\n")
        self.archive.settings.update(
            archiveUrl="s3://b/p/", archiveS3CredentialsFile=credentials,
            archiveS3Endpoint=f"http://127.0.0.1:{self.server.server_port}/")

    def script(self, *responses):
        self.server.script = collections.deque(responses)


def issued(name):
    return 200, f"""<AssumeRoleWithWebIdentityResponse
        xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleWithWebIdentityResult>
      <Credentials>
        <SessionToken>session/{name}==</SessionToken><SecretAccessKey>secret</SecretAccessKey>
        <Expiration>2100-01-01T00:00:00Z</Expiration><AccessKeyId>{name}</AccessKeyId>
      </Credentials>
    </AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>""".encode()


def error(status, code, wrap="{}"):
    return status, wrap.format(f"<Error><Code>{code}</Code></Error>").encode()
