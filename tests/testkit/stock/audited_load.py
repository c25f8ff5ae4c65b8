"""The stock Java client at its defaults sends and consumes, and keeps its own accounts."""

import collections
import contextlib
import itertools
import os
import types
from unittest import mock

from tests.testkit.cluster import wait_for
from tests.testkit.clusters.secured import secret_of
from tests.testkit.stock.probes import probe, repeat_if_cold

USER = "shop"


class AuditedLoad:
    """Transactions go to Orders and keyed messages to Keyed. It signs as USER."""

    def __init__(self, host, namesrv, hosts_file):
        self.host, self.hosts_file = host, hosts_file
        self.cluster = types.SimpleNamespace(directory=host.network.directory, namesrv=namesrv)
        self.audits = itertools.count()

    def start_client(self, group):
        """With consumers of both topics."""
        with (self.host.entered(),
              mock.patch.dict(os.environ, ACCESS_KEY=USER, SECRET_KEY=secret_of(USER))):
            client = probe(self.cluster, group, main="Audit", hosts=self.hosts_file)
        with contextlib.ExitStack() as on_failure:
            on_failure.enter_context(client)
            client("consume", group, "Orders")
            client("orderly", f"{group}InOrder", "Keyed")
            on_failure.pop_all()
        return client

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            self.client = stack.enter_context(repeat_if_cold(self.start_client, "Running"))
            self.client("transactions", "Orders")
            self.client("keyed", "Keyed")
            self.wait_progress()
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *_):
        self.stack.close()

    def told(self, what):
        return self.client(what).split()

    def wait_progress(self):
        sent, committed = len(self.told("sent")), len(self.told("committed"))
        wait_for("sends and commits", lambda: len(self.told("sent")) > sent + 50
                 and len(self.told("committed")) > committed + 50, 180)

    def stop(self):
        self.wait_progress()
        self.client("stop")
        self.sent, self.committed = self.told("sent"), self.told("committed")
        self.check(self.client)
        print(f"\n{len(self.sent)} sends and {len(self.committed)} commits were delivered; "
              f"{len(self.told('failed'))} calls failed")

    def audit(self):
        """After stop(). A new consumer finds what was lost after the running one had got it."""
        # A failed attempt may have consumed, so each has its own group.
        with repeat_if_cold(lambda: self.start_client(f"Audit{next(self.audits)}")) as client:
            self.check(client)

    def check(self, client):
        places = collections.defaultdict(set)  # In the order of first delivery.

        def complete():
            for body, place in (each.split("@") for each in client("received").split()):
                places[body].add(place)
            return places.keys() >= {*self.sent, *self.committed}

        wait_for("all that was acknowledged", complete, 240)
        copies = {body: len(found) for body, found in places.items() if body.startswith("txn:")}
        assert copies == dict.fromkeys(self.committed, 1), "a second copy, or a rolled-back message"
        acknowledged = set(self.sent)
        for key in {body.rpartition(":")[0] + ":" for body in self.sent}:
            received = [body for body in places if body.startswith(key) and body in acknowledged]
            assert received == [body for body in self.sent if body.startswith(key)], key


def create_user(cli):
    """`cli` runs a command where the administrator's raftmq is."""
    file = f"/tmp/{USER}.credentials"
    cli("sh", "-c", 'printf "accessKey=%s\\nsecretKey=%s\\n" "$1" "$2" >"$0"', file, USER,
        secret_of(USER))
    cli("raftmq", "user", "create", USER, "--file", file)
    cli("raftmq", "acl", "grant", USER, "Pub,Sub", "Topic:*", "Group:*")


def create_topics(cli):
    cli("raftmq", "topic", "create", "Orders", "-q", 2)
    # In one group, so that a key keeps its queue when a route lacks a group for a moment.
    cli("raftmq", "topic", "create", "Keyed", "-q", 4, "-b", "broker-c")
