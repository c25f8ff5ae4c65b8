"""The store host in a Go client's messages, to which an orderly consumer sends its dead letters."""

import contextlib
import json
import socket
import struct

import pytest

from tests.integration.ports import port_run
from tests.integration.remoting import Connection, encode, pull, send_fields
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request

EXTERNAL = "203.0.113.5:30911"
STORE_HOST_AT = 64


class Client(Connection):
    """Connects from a chosen address, and states a language."""

    def __init__(self, address, source, language="GO", header=b""):
        super().__init__(address)
        peer = self.socket.getpeername()
        self.socket.close()
        self.socket = socket.create_connection(peer, 10, (source, 0))
        self.language = f'"{language}"'.ljust(7).encode()
        self.send_raw(header)

    def invoke(self, code, fields=None, body=b"", expect=0):
        self.send_raw(encode(code, fields or {}, body).replace(b'"OTHER"', self.language))
        while not (frame := self.receive()).flag & 1:
            pass
        assert expect in (None, frame.code), frame.remark
        return frame


class Site(Cluster):
    def __init__(self, **settings):
        super().__init__(groups=1, nameservers=2,
                         settings={"externalAddress": EXTERNAL, **settings})
        self.external_port = port_run(1)
        self.clients = contextlib.ExitStack()
        self.inner = self.address(1, "broker-a")

    def start_nameserver(self, number):
        """Only the second has an external port."""
        self.nameserver_settings["externalListenPort"] = self.external_port if number == 1 else 0
        super().start_nameserver(number)

    def ask(self, source, external, **options):
        """The connection stays open, as a stock client's does."""
        address = f"127.0.0.1:{self.external_port}" if external else self.namesrv.split(";")[0]
        client = self.clients.enter_context(Client(address, source, **options))
        client.invoke(Request.GET_ROUTEINFO_BY_TOPIC, {"topic": "T"})

    def store_host(self, source, stated="172.17.0.2", **options):
        with Client(self.inner, source, **options) as client:
            client.invoke(Request.HEART_BEAT, {}, json.dumps({
                "clientID": f"{stated}@1",
                "consumerDataSet": [{"groupName": "G", "subscriptionDataSet": []}]}).encode())
            body = wait_for("the messages", lambda: pull(client, "T", 0, 0).body)
        ((host, port),) = {struct.unpack_from(">4sI", body, at + STORE_HOST_AT)
                           for at in (0, len(body) // 2)}
        return f"{socket.inet_ntoa(host)}:{port}"

    def wait_external(self, source, **options):
        wait_for("the external address", lambda: self.store_host(source, **options) == EXTERNAL)


@pytest.fixture
def start_site():
    with contextlib.ExitStack() as stack:
        def start(**settings):
            site = stack.enter_context(Site(**settings))
            stack.enter_context(site.clients)
            site.wait_ready()
            site.create_topic("T", 1)
            with site.connect("broker-a") as leader:
                for _ in range(2):
                    leader.send(send_fields("T", 0, {}), b"x")
            return site

        yield start


def test_only_a_go_client_that_got_external_routes_gets_the_external_address(start_site):
    site = start_site()
    site.ask("127.0.0.2", external=False)
    site.ask("127.0.0.3", external=True, language="JAVA")
    site.ask("127.0.0.4", external=True)
    site.wait_external("127.0.0.4")
    assert site.store_host("127.0.0.4", language="JAVA") == site.inner
    for behind_nat in "127.0.0.2", "127.0.0.3", "127.0.0.5":
        assert site.store_host(behind_nat) == site.inner

    site.stop(1)
    site.start(1)
    site.wait_ready()
    site.wait_external("127.0.0.4")


def test_an_address_that_inner_clients_use_too_proves_nothing(start_site):
    site = start_site()
    for source, first in ("127.0.0.2", False), ("127.0.0.3", True):
        site.ask(source, external=first)
        site.ask(source, external=not first)
    site.ask("127.0.0.4", external=True)
    site.wait_external("127.0.0.4")
    wait_for("both nameservers' reports",
             lambda: site.store_host("127.0.0.2") == site.store_host("127.0.0.3") == site.inner)


def test_the_balancer_of_a_stable_address_must_name_the_client(start_site):
    site = start_site(stableAddress="203.0.113.6:10911", trustedProxies="127.0.0.2")
    site.ask("127.0.0.2", external=True)
    site.ask("127.0.0.4", external=True)
    site.wait_external("127.0.0.2", header=b"PROXY TCP4 127.0.0.4 10.0.0.1 4711 10911\r\n")
    assert site.store_host("127.0.0.2") == site.inner


def test_inner_networks_decide_by_the_client_id(start_site):
    site = start_site(innerNetworks="172.17.0.0/16")
    assert site.store_host("127.0.0.2") == site.inner
    assert site.store_host("127.0.0.2", stated="192.168.1.2") == EXTERNAL
    assert site.store_host("127.0.0.2", stated="named-by-hand") == site.inner


def test_an_address_that_all_routes_name_needs_no_evidence(start_site):
    assert start_site(stableAddress=EXTERNAL).store_host("127.0.0.2") == EXTERNAL
