"""Whatever a server rejects is in its account. What lasts is a finding, unless it is a probe."""

import contextlib
import json
import os
import pty
import re
import socket
import ssl
import subprocess
import time

import pytest

from tests.integration.remoting import encode, send_fields
from tests.testkit.cli.findings import is_about_this_machine, of_doctor
from tests.testkit.cli.remedies import type_remedy, wait_gone
from tests.testkit.clients.applications import Application, Consumer, Producer, Stage, findings
from tests.testkit.clients.operations import call, heartbeat, pop
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.clusters.secured import Signed
from tests.testkit.clusters.web import basic
from tests.testkit.codes import Request, Response

DELAY = 2
PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
GET = b"GET / HTTP/1.0\r\n\r\n"
PROXY = b"PROXY TCP4 10.0.0.7 10.0.0.1 1 1\r\n"
FRAME = encode(Request.GET_BROKER_CLUSTER_INFO, {})
SSL3_HELLO = bytes.fromhex("160300002d010000290300") + bytes(32) + bytes.fromhex("00000200040100")


# What is not repeated is a finding for one delay, which must outlast a run of doctor.
happens_once = pytest.mark.parametrize("delay", [60])


@pytest.fixture
def delay():
    return DELAY


@pytest.fixture
def cluster(delay):
    with Cluster(secured=True, grpc=True, http=True, conf="", settings={
            "findingDelayMs": 1000 * delay, "transactionCheckInterval": 300,
            "transactionCheckMax": 10000, "leaderBalanceDelayMs": 0}) as started:
        started.wait_ready()
        started.create_topic("T", 1)
        yield started


def ports_of(cluster):
    raft = cluster.node_ports[1] + cluster.raft_offset
    return {"broker": cluster.address(1, "broker-a"), "nameserver": cluster.namesrv,
            "grpc": cluster.endpoints(1), "raft": f"127.0.0.1:{raft}"}


def knock(address, data=b"", tls=None):
    """Sends the bytes, and reads until the server closes the connection."""
    host, port = address.split(":")
    with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
        connection = stack.enter_context(socket.create_connection((host, int(port)), 10))
        if tls:
            connection = stack.enter_context(tls.wrap_socket(connection, server_hostname="mq"))
        connection.sendall(data)
        while data and connection.recv(4096):
            pass


def unverified(*protocols):
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.set_alpn_protocols(protocols)
    return context


def account(cluster, *options):
    return json.loads(cluster.cli("rejection", "list", "-ojson", *options))


def wait_rejected(cluster, keep_trying=lambda: None, code="requests-rejected"):
    def found():
        keep_trying()
        return [row for row in of_doctor(cluster.cli) if row["code"] == code]

    return wait_for(f"the finding {code}", found, 60)


def test_a_bad_request_of_each_kind_to_each_port_is_in_the_account(cluster):
    ports = ports_of(cluster)
    wanted = set()
    for port, data, tls, reason in [
        *[(port, *case) for port in ("broker", "nameserver", "grpc") for case in [
            (GET + GET, None, "NOT_A_CLIENT"), (PROXY, None, "PROXY_UNTRUSTED"),
            (b"", ssl.create_default_context(), "TLS_FAILED")]],
        ("broker", PREFACE, None, "GRPC_CLIENT"),
        ("nameserver", b"", unverified("h2"), "GRPC_CLIENT"),
        ("grpc", FRAME, None, "REMOTING_CLIENT"),
        ("broker", FRAME + b"\x7f" * 8, None, "MALFORMED"),
        ("nameserver", FRAME + b"\x7f" * 8, None, "MALFORMED"),
        ("grpc", PREFACE + bytes(9), None, "MALFORMED"),
        ("raft", GET, None, "CLUSTER_KEY"),
    ]:
        knock(ports[port], data, tls)
        wanted.add((port, "CONNECT", reason, None, None))
    follower = next(node for node in cluster.nodes if node != cluster.wait_leader("broker-a"))
    with cluster.connect("broker-a", follower) as broker, cluster.open(cluster.namesrv) as names:
        call(broker, 9999, expect=None)
        call(names, 9999, expect=None)
        call(names, Request.GET_ROUTEINFO_BY_TOPIC, expect=None, topic="Absent")
        call(names, Request.GET_ROUTEINFO_BY_TOPIC, expect=None, topic="%RETRY%none")
        call(broker, Request.QUERY_CONSUMER_OFFSET, expect=None, consumerGroup="g", topic="No",
             queueId=0)
        broker.invoke(Request.SEND_MESSAGE_V2, send_fields("T", 99, {}), b"x", None)  # Relayed.
        broker.oneway(Request.SEND_MESSAGE_V2, broker.sign(send_fields("a\nb", 0, {}), b"x"), b"x")
    with Signed(ports["broker"], "a-misplaced-secret") as stranger:
        stranger.invoke(Request.SEND_MESSAGE_V2, send_fields("T", 0, {}), b"x", None)
    cluster.http(1, "/missing")
    cluster.http(0, "/metrics", "DELETE")
    wanted |= {("broker", "OTHER", "NOT_SUPPORTED", "admin", None),
               ("nameserver", "OTHER", "NOT_SUPPORTED", None, None),
               ("nameserver", "GET_ROUTEINFO_BY_TOPIC", "TOPIC_UNKNOWN", None, "Absent"),
               ("broker", "SEND_MESSAGE_V2", "QUEUE_INVALID", "admin", "T"),
               ("broker", "SEND_MESSAGE_V2", "TOPIC_INVALID", "admin", "a?b"),
               ("broker", "SEND_MESSAGE_V2", "DENIED", None, "T"),
               ("http", "GET", "NOT_FOUND", None, None),
               ("http", "GET", "METHOD_NOT_ALLOWED", None, None)}

    def complete():
        rows = {tuple(map(row.get, ("port", "request", "reason", "user", "topic"))): row["count"]
                for row in account(cluster)}
        if not wanted <= set(rows):
            raise OSError(f"{wanted - set(rows)} are not in {rows}")
        return rows

    counts = wait_for("all rejections", complete)
    assert {counts[key] for key in wanted} == {1}
    assert not {"%RETRY%none", "No"} & {key[4] for key in counts}
    assert [row["topic"] for row in account(cluster, "-u", "admin", "-T", "T", "-s", "1h")] == ["T"]
    assert "a-misplaced-secret" not in cluster.cli("rejection", "list")
    assert sum(cluster.samples("raftmq_rejections_total", reason="QUEUE_INVALID")) == 1
    assert 'port="nameserver",reason="GRPC_CLIENT"} 1' in cluster.http(0, "/metrics").text
    assert "new rejection port=grpc request=CONNECT reason=REMOTING_CLIENT" in cluster.log(1)
    assert cluster.get("rejection/list", headers=basic("admin"), topic="a?b")["total"] == 1
    cluster.stop(3)
    assert "not shown: node 3" in cluster.cli("rejection", "list", expect=4)


def test_probes_are_no_finding_and_a_wrong_endpoint_is_one(cluster):
    ports = ports_of(cluster)
    end = time.monotonic() + 2 * DELAY  # Only time can show that nothing lasts.
    while time.monotonic() < end:
        for address in ports.values():
            for data, tls in [(b"", None), (GET + GET, None), (SSL3_HELLO, None),
                              (b"", unverified("h2", "http/1.1"))]:
                knock(address, data, tls)
        cluster.http(1, "/admin.php")
    assert [row for row in of_doctor(cluster.cli) if not is_about_this_machine(row)] == []
    (found,) = wait_rejected(cluster, lambda: knock(cluster.namesrv, PREFACE))
    assert "a gRPC client has this port as its endpoint" in found["detail"]
    assert "grpcServerPort" in found["remedy"]
    assert (found["severity"], found["status"]) == ("warning", "ok")


def test_late_acknowledgments_are_named_until_they_end(cluster):
    def overrun(application):
        broker = application.at("broker-a")
        heartbeat(broker, "workers", "T", consumeType="CONSUME_POP")
        held.extend(pop(broker, "workers", "T", invisibleTime=100))
        if len(held) > 1:
            call(broker, Request.ACK_MESSAGE, expect=None, **held.pop(0).receipt)

    held = []
    cluster.cli("group", "create", "workers", "--max-retries", "10000")
    with Stage(cluster) as stage:
        Application(stage).send("T")
        worker = Application(stage, overrun)
        (found,) = wait_rejected(cluster)
        assert found["subject"] == "broker/ACK_MESSAGE/DELIVERY_OVER/admin/T/workers"
        assert "invisible time" in found["remedy"]
        assert set(found["evidence"]["clients"]) <= worker.addresses
        assert re.search(r"workers +(warning|failing)", cluster.cli("group", "list"))
    wait_for("its end", lambda: found["code"] not in [row["code"] for row in findings(cluster)])


def test_a_consumer_that_acknowledges_nothing_is_told_so(cluster):
    def forget(application):
        broker = application.at("broker-a")
        heartbeat(broker, "workers", "T", consumeType="CONSUME_POP")
        pop(broker, "workers", "T", invisibleTime=100, maxMsgNums=32)

    cluster.cli("group", "create", "workers", "--max-retries", "10000")
    with Stage(cluster) as stage:
        producer = Application(stage)
        for _ in range(20):
            producer.send("T")
        Application(stage, forget)
        (found,) = wait_for("the warning", lambda: [
            row for row in findings(cluster) if row["severity"] == "warning"], 60)
        assert "must also acknowledge" in found["remedy"]
        assert re.search(r"workers +failing", cluster.cli("group", "list"))


def test_a_grant_for_other_addresses_is_not_widened_to_all(cluster):
    cluster.add_user("moved", "Pub", "Topic:T", "--source", "10.1.2.0/24")
    with Stage(cluster) as stage:
        application = Application(stage, user="moved")
        (found,) = wait_for("the finding of a denial that goes on",
                            lambda: application.try_send("T").code != 0 and findings(cluster))
        assert "from their address" in found["detail"]
        assert found["remedy"].endswith("Topic:T --source 127.0.0.1`.")
        type_remedy(cluster.cli, found)
        wait_for("the right", lambda: application.try_send("T").code == 0)


@happens_once
def test_a_special_finding_has_what_the_server_knew(cluster):
    with cluster.connect("broker-a") as broker:
        for _ in range(2):
            call(broker, Request.GET_ROUTEINFO_BY_TOPIC, expect=None, topic="T")
        broker.invoke(Request.SEND_MESSAGE_V2, send_fields("T", 0, {
            "TIMER_DELIVER_MS": str(time.time_ns() // 1000)}), b"x", None)
        call(broker, Request.CHECK_CLIENT_CONFIG, {
            "clientId": "c", "group": "picky", "subscriptionData": {
                "topic": "T", "subString": "a >", "expressionType": "SQL92"}}, expect=None)
    found = {row["code"]: row for row in findings(cluster)}
    assert "nameservers' address" in found["requests-rejected"]["remedy"]
    assert "timerMaxDelaySec" in found["message-invalid"]["detail"]
    assert found["filter-invalid"]["subject"] == "picky"


@happens_once
def test_a_finding_and_the_list_read_one_count(cluster):
    limit = int(json.loads(cluster.cli("config", "get", "maxMessageSize", "-ojson"))[0]["value"])
    with cluster.connect("broker-a") as broker:
        for extra in 2, 9, 1:
            broker.invoke(Request.SEND_MESSAGE_V2, send_fields("T", 0, {}), bytes(limit + extra),
                          Response.MESSAGE_ILLEGAL)
    evidence, = (row["evidence"] for row in findings(cluster) if row["code"] == "message-too-large")
    listed, = (row for row in json.loads(cluster.cli("rejection", "list", "-ojson"))
               if row["reason"] == "MESSAGE_ILLEGAL")
    assert (evidence["count"], listed["count"]) == (3, 3)
    assert (evidence["bytes"], evidence["brokers"]) == (limit + 9, ["broker-a"])


def test_each_user_is_told_of_all_its_rights_in_a_command_that_runs(cluster):
    def send(application):
        denied[application.user, "Pub"] = application.try_send("T").code != 0

    def consume(application):
        denied[application.user, "Sub"] = call(application.at("broker-a"), Request.HEART_BEAT, {
            "clientID": application.user, "consumerDataSet": [{
                "groupName": "g", "subscriptionDataSet": [{"topic": "T", "subString": "*"}]}]},
            expect=None).code != 0

    denied = {}
    with Stage(cluster) as stage:
        for user, actions in ("sender", [send]), ("reader", [consume]), ("both", [send, consume]):
            cluster.add_user(user, "Get", "Topic:T")
            for action in actions:
                Application(stage, action, user)
        found = {row["subject"]: row for row in findings(cluster)}
        assert {subject: sorted(row["evidence"]["rights"]) for subject, row in found.items()} == {
            "T/sender": ["Pub"], "T/reader": ["Sub"], "T/both": ["Pub", "Sub"],
            "g/reader": ["Sub"], "g/both": ["Sub"]}
        for row in found.values():
            type_remedy(cluster.cli, row)
        wait_for("the rights", lambda: not any(denied.values()))


def test_a_producer_that_sends_without_registering_is_not_called_absent(cluster):
    with Stage(cluster) as stage:
        producer = Producer(stage, "T", "one", lambda it: it.transact("T"))
        producer.brokers = []  # No heartbeats, as from a gateway that has no Telemetry stream.
        with producer.lock:
            producer.disconnect("broker-a")
        (found,) = wait_rejected(cluster, code="producers-offline")
        assert "send to broker-a, but none has registered" in found["detail"]
        assert "Telemetry" in found["remedy"]
        assert "none has registered" in cluster.cli("txn", "list")


def test_an_open_local_transaction_and_a_message_put_off_draw_only_notes(cluster):
    class PuttingOff(Consumer):
        retry_level = 3

    with Stage(cluster) as stage:
        Application(stage, lambda application: application.send("T", 3))
        PuttingOff(stage, "later", "T", fails=True)  # It fails no message for a third time.
        (storm,) = wait_rejected(cluster, code="retry-storm")
        assert storm["severity"] == "note"
        Producer(stage, "P", "one").transact("T")
        began = time.monotonic()
        (found,) = wait_rejected(cluster, code="transactions-undecided")
        assert found["severity"] == "note" or time.monotonic() - began >= 4.5 * DELAY
        wait_for("a warning", lambda: wait_rejected(
            cluster, code="transactions-undecided")[0]["severity"] == "warning", 60)


def test_a_file_that_would_stop_the_next_start_is_named(cluster):
    cluster.conf_file.write_text("maxMessageSize=large\n")
    wait_for("all nodes", lambda: len(
        wait_rejected(cluster, code="next-start-fails")[0]["evidence"]["servers"]) == 3)
    assert "maxMessageSize" in wait_rejected(cluster, code="next-start-fails")[0]["detail"]
    assert cluster.log(1).count("maxMessageSize") == 1
    cluster.conf_file.write_text("")
    wait_gone(cluster.cli, "next-start-fails")


def test_on_a_terminal_doctor_begins_with_its_verdict(cluster):
    def on_terminal(*options, **variables):
        reader, writer = pty.openpty()
        with subprocess.Popen([cluster.cli_program, "doctor", "-n", cluster.namesrv, *options,
                               "--credentials", cluster.credentials("admin")], stdout=writer,
                              env=os.environ | variables):
            os.close(writer)
            text = b""
            with contextlib.suppress(OSError):
                while part := os.read(reader, 65536):
                    text += part
        os.close(reader)
        return text.decode().splitlines()

    lines = on_terminal()
    assert lines[0].startswith("The cluster ")
    assert lines[-1].startswith("Checks passed: ")
    assert not [line for line in lines if " ok " in line]
    assert on_terminal("--all")[0].startswith("CHECK")
    assert on_terminal(RAFTMQ_PLAIN_OUTPUT="1")[0].startswith("CHECK")
