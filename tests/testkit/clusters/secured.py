"""Clusters with a cluster key and access control, and connections that sign their requests."""

import base64
import hmac
import json
import secrets
import time
from pathlib import Path

from tests.integration.remoting import Connection
from tests.testkit.codes import Response


def secret_of(user):
    return f"secret-of-{user}"


def denied(frame):
    """Other settings reject with the same code."""
    return frame.code == Response.NO_PERMISSION and frame.remark.startswith(
        ("access denied", "no permission"))


class Signed(Connection):
    """Signs as `user`, unless that is None."""

    def __init__(self, address, user, secret=None, timeout=10.0, tls=None):
        super().__init__(address, timeout, tls)
        self.user = user
        self.secret = secret or secret_of(user)
        self.unused = (time.monotonic(), address, timeout, tls)

    def _renew_if_unused(self):
        """A broker closes a connection that is silent for its first 10 seconds."""
        unused, self.unused = self.unused, None
        if unused and time.monotonic() - unused[0] > 5:
            self.close()
            Connection.__init__(self, *unused[1:])

    def sign(self, fields, body=b""):
        if self.user is None:
            return fields
        self._renew_if_unused()
        fields = {**(fields or {}), "AccessKey": self.user}
        text = "".join(fields[name] for name in sorted(fields)).encode() + body
        digest = hmac.digest(self.secret.encode(), text, "sha1")
        return {**fields, "Signature": base64.b64encode(digest).decode()}

    def invoke(self, code, fields=None, body=b"", expect=0):
        if isinstance(body, dict):
            body = json.dumps(body).encode()
        return super().invoke(code, self.sign(fields, body), body, expect)

    def allowed(self, code, fields=None, body=b""):
        return not denied(self.invoke(code, fields, body, expect=None))


class SecuredPart:
    """What Cluster(secured=True) adds."""

    def _secure(self):
        self.key_file = Path(self.directory, "cluster.key")
        self.key_file.write_text(secrets.token_hex(32) + "\n")
        self.nameserver_settings["clusterKeyPath"] = self.key_file
        self.settings = {
            "clusterKeyPath": self.key_file, "adminCredentialsPath": self.credentials("admin"),
            "authenticationEnabled": "true", "authorizationEnabled": "true", **self.settings}

    def credentials(self, user):
        """The path of a user's file, or "" without access control."""
        if not self.secured:
            return ""
        path = Path(self.directory, f"{user}.credentials")
        if not path.exists():
            path.write_text(f"accessKey={user}\nsecretKey={secret_of(user)}\n")
        return str(path)

    def add_user(self, user, actions=None, *resources):
        self.cli("user", "create", user, "--file", self.credentials(user))
        if actions:
            self.cli("acl", "grant", user, actions, *resources)
        self.wait_applied()
