"""The archive's back ends: a directory, real S3 servers, and a scripted one for S3's failures."""

import os
import re
import subprocess

import pytest

from tests.testkit.archive.archives import (
    ACCESS_KEY,
    SECRET_KEY,
    DirectoryArchive,
    Minio,
    SeaweedFS,
)
from tests.testkit.archive.scripted_s3 import CHUNK, DATA, Calls, OnScript, page
from tests.testkit.cluster import BINARIES

OVERHEAD = 40


class Directory(Calls):
    def setUp(self):
        self.archive = self.enterContext(DirectoryArchive())

    def test_contract(self):
        self.check_contract("x")

    def test_a_missing_mount_is_an_error_and_not_an_empty_archive(self):
        self.archive.stop()
        for words in (("put", "k"), ("get", "k"), ("list", ""), ("remove", "k")):
            self.fails("^IO: No such file", *words)
        self.assertFalse(self.archive.root.exists())

    def test_changed_cut_and_moved_objects_are_not_served(self):
        self.call("put", "k", data=DATA)
        self.call("put", "other", data=DATA)
        file = self.archive.root / "k"
        good = file.read_bytes()
        other = (self.archive.root / "other").read_bytes()
        step = CHUNK + OVERHEAD
        self.assertNotIn(DATA[:16], good)
        for bad in (good[:100] + bytes([good[100] ^ 1]) + good[101:], good[:2 * step], good[:-1],
                    b"", good + b"x", other, good[:step] + other[step:],
                    good[step:2 * step] + good[:step] + good[2 * step:]):
            file.write_bytes(bad)
            self.fails("^CORRUPT", "get", "k")

    def test_keys_rotate(self):
        self.call("put", "k", data=b"old")
        old = self.archive.key_file.read_text()
        self.archive.key_file.write_text("ab" * 32)
        self.fails("^DENIED: the key file lacks", "get", "k")
        self.call("put", "l", data=b"new")
        self.archive.key_file.write_text("ab" * 32 + "\r\n" + old)
        self.assertEqual(self.call("get", "k") + self.call("get", "l"), b"oldnew")

    def test_bad_settings_are_rejected_with_the_reason(self):
        s3 = {"archiveUrl": "s3://b", "archiveS3Endpoint": "http://127.0.0.1:1"}
        for settings, reason in (
                ({"archiveUrl": "backups"}, "absolute path"),
                ({"archiveKeyFile": ""}, "openssl rand"),
                ({"archiveKeyFile": "/no/such"}, "does not exist"),
                ({"archiveBytesPerSecond": 5}, "at least 1MiB"),
                ({**s3, "archiveUrl": "/tmp"}, "has no endpoint"),
                ({**s3, "archiveUrl": ""}, "needs archiveUrl"),
                ({**s3, "archiveUrl": "s3://"}, "bucket's name"),
                ({**s3, "archiveUrl": "s3://b/a b"}, "S3 prefix"),
                ({**s3, "archiveS3Endpoint": "127.0.0.1:1"}, "S3 endpoint is"),
                ({**s3, "archiveS3Endpoint": "http://127.0.0.1:1/b"}, "S3 endpoint is"),
                ({**s3, "archiveS3AddressStyle": "dns"}, "auto, path or virtual"),
                ({**s3, "archiveS3TrustFile": "/no/such"}, "CA bundle"),
                ({**s3, "archiveS3CredentialsFile": "/no/such"}, "S3 credentials"),
                ({**s3, "archiveS3Encryption": "yes"}, "AES256"),
                ({**s3, "archiveS3KmsKeyId": "k"}, "needs archiveS3Encryption"),
                ({**s3, "archiveS3Encryption": "aws:kms", "archiveS3KmsKeyId": "a b"}, "KMS key"),
                (s3, "AWS_ACCESS_KEY_ID")):
            done = subprocess.run(
                [os.path.join(BINARIES, "raftmq-broker"), "--check-config",
                 *(f"--set={key}={value}"
                   for key, value in {**self.archive.settings, **settings}.items())],
                capture_output=True, text=True, env={}, check=False)
            self.assertNotEqual(done.returncode, 0, settings)
            self.assertIn(reason, done.stderr)


class RealMinio(Calls):
    @classmethod
    def setUpClass(cls):
        cls.archive = cls.enterClassContext(Minio(tls=True))

    def test_contract_in_both_address_styles(self):
        self.check_contract("path")
        self.check_contract("virtual", archiveS3AddressStyle="virtual")

    def test_an_unknown_certificate_a_wrong_secret_and_a_missing_bucket(self):
        self.fails("^IO: .*certificate", "list", "", archiveS3TrustFile="")
        self.fails("^DENIED: .*SignatureDoesNotMatch", "put", "k", archiveS3CredentialsFile="",
                   environment={"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": "wrong"})
        self.fails("^IO: .*NoSuchBucket", "get", "k", archiveUrl="s3://missing")

    def test_a_session_token_from_the_environment(self):
        settings = self.archive.settings
        issued = subprocess.run(
            ["curl", "-sS", "--cacert", settings["archiveS3TrustFile"], "--aws-sigv4",
             "aws:amz:us-east-1:sts", "-u", f"{ACCESS_KEY}:{SECRET_KEY}", "-d",
             "Action=AssumeRole&Version=2011-06-15", settings["archiveS3Endpoint"] + "/"],
            capture_output=True, text=True, check=True).stdout
        environment = {name: re.search(f"<{tag}>(.*)</{tag}>", issued)[1] for name, tag in (
            ("AWS_ACCESS_KEY_ID", "AccessKeyId"), ("AWS_SECRET_ACCESS_KEY", "SecretAccessKey"),
            ("AWS_SESSION_TOKEN", "SessionToken"))}
        self.call("put", "token", data=b"x", environment=environment, archiveS3CredentialsFile="")
        del environment["AWS_SESSION_TOKEN"]
        self.fails("^DENIED", "get", "token", environment=environment, archiveS3CredentialsFile="")

    @pytest.mark.long
    def test_a_listing_of_several_pages(self):
        self.call("fill", "many/", 2100)
        self.assertEqual(self.call("list", "many/").decode().split()[::2],
                         [f"many/{i:06}" for i in range(2100)])


@pytest.mark.long
class RealSeaweedFS(Calls):
    def test_contract_and_a_listing_of_several_pages(self):
        self.archive = self.enterContext(SeaweedFS())
        self.check_contract("x")
        self.call("fill", "many/", 1100)
        self.assertEqual(self.call("list", "many/").decode().split()[::2],
                         [f"many/{i:06}" for i in range(1100)])


class Failures(OnScript):
    def test_retries_and_a_server_that_ignores_ranges(self):
        self.script((503, b"<Error><Code>SlowDown</Code></Error>"), (None, b""), (200, b""))
        self.call("put", "k", data=DATA)
        (path, headers, stored), = {(p, h["Content-MD5"], b) for p, h, b in self.server.seen}
        self.assertEqual((path, len(headers), len(self.server.seen)), ("/b/p/k", 24, 3))
        self.script((None, stored[:CHUNK + 500]), (200, stored))
        self.assertEqual(self.call("read", "k", CHUNK + 5, 10, len(DATA)),
                         DATA[CHUNK + 5:CHUNK + 15])
        self.script(*[(500, b"<Error><Message>a&#10;b</Message></Error>")] * 4)
        self.fails(r"^IO: .* responded 500 : a\?b\n$", "get", "k")

    def test_no_range_reaches_beyond_the_end(self):
        self.script((200, b""))
        self.call("put", "k", data=DATA)
        stored = self.server.seen[0][2]
        last = 3 * (CHUNK + OVERHEAD)
        self.script((206, stored[last:]), (200, stored))
        self.assertEqual(self.call("read", "k", len(DATA) - 9, 9, len(DATA)), DATA[-9:])
        self.assertEqual(self.call("get", "k"), DATA)
        self.assertEqual([headers["Range"] for _, headers, _ in self.server.seen[1:]],
                         [f"bytes={last}-{len(stored) - 1}", None])

    def test_an_error_with_status_200_is_a_failure(self):
        error = b'\n <?xml version="1.0"?><Error><Code>InternalError</Code></Error>'
        for words in (("put", "k"), ("remove", "k"), ("get", "k")):
            self.script(*[(200, error)] * 4)
            self.fails("^IO: .* 200 InternalError", *words)
        self.script((200, b"<html>Please log in</html>"), (200, b""))
        self.call("put", "k")
        self.assertFalse(self.server.script)

    def test_only_uploads_ask_for_server_side_encryption(self):
        key = "arn:aws:kms:eu-central-1:1:alias/a"
        self.archive.settings.update(archiveS3Encryption="aws:kms", archiveS3KmsKeyId=key)
        self.script((200, b""))
        self.call("put", "k")
        self.script((200, self.server.seen[0][2]))
        self.call("get", "k")
        names = ("x-amz-server-side-encryption", "x-amz-server-side-encryption-aws-kms-key-id")
        put, get = (headers for _, headers, _ in self.server.seen)
        self.assertEqual([put[name] for name in names], ["aws:kms", key])
        self.assertIn(";".join(names), put["Authorization"])
        self.assertEqual([get[name] for name in names], [None, None])

    def test_a_listing_in_another_order_is_sorted(self):
        self.script(page(["p/c", "p/a"], "x"), page(["p/b", "p/a"]))
        self.assertEqual(self.call("list", ""), b"a 1\nb 1\nc 1\n")

    def test_only_s3_can_say_that_an_object_is_missing(self):
        self.script((404, b"<html>no route</html>"), (301, b""))
        self.fails("^IO: .* 404", "get", "k")
        self.fails("^IO: .* 301", "get", "k")

    def test_pages_are_followed_and_a_doubtful_listing_fails(self):
        self.script(page(["p/a", "p/a b"], "x/+=&amp;"), page([], "y"), page(["p/c"]))
        self.assertEqual(self.call("list", ""), b"a 1\nc 1\n")
        self.assertEqual(self.server.seen[1][0],
                         "/b/?continuation-token=x%2F%2B%3D%26&list-type=2&prefix=p%2F")
        for response in ((200, b"<html/>"), (200, page([])[1][:-1]), page(["q/a"]),
                         (200, b'<!DOCTYPE a [<!ENTITY e "x">]>' + page([])[1])):
            self.script(response)
            self.fails("^IO", "list", "")
