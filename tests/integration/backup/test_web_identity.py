"""The archive's credentials from a token that rotates, against a scripted store and token service.
unit/archive/test_web_identity.c has what depends on time."""

import subprocess
from pathlib import Path
from urllib.parse import parse_qsl

from tests.testkit.archive.scripted_s3 import ROLE, OnScript, error, issued
from tests.testkit.cluster import BINARIES

STORED = 200, b""


class WebIdentity(OnScript):
    def setUp(self):
        super().setUp()
        self.file = self.archive.settings.pop("archiveS3CredentialsFile")
        self.token = self.archive.directory / "token"
        self.token.write_bytes(b"first.token\r\n")
        self.variables = {
            "AWS_WEB_IDENTITY_TOKEN_FILE": str(self.token), "AWS_ROLE_ARN": ROLE,
            "AWS_ENDPOINT_URL_STS": self.archive.settings["archiveS3Endpoint"] + "sts"}

    def signers(self):
        return [headers.get("Authorization", "=").split("=")[1].split("/")[0] or path
                for path, headers, _ in self.server.seen]

    def test_credentials_serve_until_the_store_rejects_them(self):
        self.script((503, b""), issued("A"), STORED, error(400, "ExpiredToken"), issued("B"),
                    STORED, STORED)
        self.call("fill", "k", 3, environment=self.variables)
        self.assertEqual(self.signers(), ["/sts", "/sts", "A", "A", "/sts", "B", "B"])
        self.assertEqual(self.server.seen[-1][1]["x-amz-security-token"], "session/B==")
        self.assertEqual(dict(parse_qsl(self.server.seen[0][2].decode())), {
            "Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15", "RoleArn": ROLE,
            "RoleSessionName": "raftmq", "WebIdentityToken": "first.token"})

    def test_a_failure_names_its_cause(self):
        denied = error(403, "AccessDenied")
        for pattern, *responses in (
                ("credentials: .*/sts responded 400 InvalidIdentityToken",
                 error(400, "InvalidIdentityToken", "<ErrorResponse>{}</ErrorResponse>")),
                ("^DENIED: 127.* AccessDenied", issued("A"), denied, issued("B"), denied),
                ("^IO: .*/sts responded 404", error(404, "NoSuchKey")),  # No word on the object.
                ("no usable keys", (200, b""), (200, b"<html>"), issued(""), issued("a&#10;b")),
                ("too large", issued("A" * 40000))):
            self.script(*responses)
            self.fails(pattern, "get", "k", environment=self.variables)
            self.assertFalse(self.server.script)

    def test_a_file_or_a_key_comes_first(self):
        self.script(STORED, STORED)
        self.call("put", "k", environment=self.variables, archiveS3CredentialsFile=self.file)
        self.call("put", "k", environment=self.variables | {
            "AWS_ACCESS_KEY_ID": "own", "AWS_SECRET_ACCESS_KEY": "secret"})
        self.assertEqual(self.signers(), ["a", "own"])

    def test_the_configuration_is_checked_without_a_request(self):
        for variables, settings, reason in (
                ({}, {}, ""),
                ({"AWS_ENDPOINT_URL_STS": ""}, {}, "needs AWS_ENDPOINT_URL_STS"),
                ({"AWS_ENDPOINT_URL_STS": "127.0.0.1:1"}, {}, "http[s]://"),
                ({"AWS_ENDPOINT_URL_STS": "", "AWS_ROLE_ARN": ""}, {"archiveS3Endpoint": ""},
                 "needs AWS_ROLE_ARN"),
                ({"AWS_WEB_IDENTITY_TOKEN_FILE": f"{self.token}.no"}, {}, "names no file")):
            done = subprocess.run(
                [Path(BINARIES, "raftmq-broker"), "--check-config",
                 *(f"--set={k}={v}" for k, v in (self.archive.settings | settings).items())],
                capture_output=True, text=True, env=self.variables | variables, check=False)
            self.assertEqual(done.returncode != 0, bool(reason), done.stderr)
            self.assertIn(reason, done.stderr)
        self.assertEqual(self.server.seen, [])
