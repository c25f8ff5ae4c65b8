"""A slow command shows its progress on a terminal, and says what it has done if interrupted."""

import contextlib
import fcntl
import json
import os
import pty
import re
import select
import signal
import socket
import subprocess
import termios
from pathlib import Path

import pytest

from tests.integration.ports import port_run
from tests.testkit.cli.terminal import CLI, on_terminal
from tests.testkit.clients.operations import call
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.web import commit_offset
from tests.testkit.codes import Request


@pytest.fixture
def silent():
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(60)
        yield server, f"127.0.0.1:{server.getsockname()[1]}"


@contextlib.contextmanager
def start(*words, stdin=None, output=subprocess.PIPE, errors=None):
    with subprocess.Popen([CLI, *words], text=True, stdin=stdin, stdout=output,
                          stderr=errors or output) as command:
        try:
            yield command
        finally:
            command.kill()


def test_a_terminal_shows_whom_it_waits_for_and_then_only_the_result(silent):
    shown = on_terminal("topic", "list", "-n", silent[1], "-t", "4s")
    assert re.search(r"\r\d+ s: working; waiting for a nameserver\033\[K\r", shown)
    assert shown.rpartition("\r")[2].startswith("\033[Kraftmq: no nameserver responds")


@pytest.mark.parametrize("options", [{"columns": 0}, {"RAFTMQ_PLAIN_OUTPUT": "1"}])
def test_a_script_gets_no_progress(silent, options):
    shown = on_terminal("topic", "list", "-n", silent[1], "-t", "3s", **options)
    assert shown.startswith("raftmq: no nameserver responds")


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
@pytest.mark.parametrize(("line", "said"), [
    ("doctor", "this command has changed nothing"),
    ("topic delete T --dry-run", "this command has changed nothing"),
    ("topic delete T", "a request may still take effect at a nameserver")])
def test_an_interrupt_ends_a_wait_by_its_signal(silent, number, line, said):
    server, address = silent
    with start(*line.split(), "-n", address, "-t", "10m") as command, server.accept()[0]:
        command.send_signal(number)
        assert command.communicate(timeout=60) == ("", f"raftmq: interrupted; {said}\n")
    assert command.returncode == -number


@pytest.mark.parametrize("reader", ["gone", "stuck"])
def test_the_report_does_not_depend_on_the_reader_of_the_output(start_cluster, reader):
    cluster = start_cluster(nodes=1, groups=1)
    cluster.create_topic("Orders", 1)
    reads, writes = os.pipe()
    if reader == "stuck":
        os.write(writes, bytes(fcntl.fcntl(writes, fcntl.F_GETPIPE_SZ)))
    with start("message", "send", "Orders", "--lines", "-n", cluster.namesrv,
               stdin=subprocess.PIPE, output=writes, errors=subprocess.PIPE) as send:
        os.write(send.stdin.fileno(), b"first\nsecond\n")
        wait_for("the messages", lambda: "second" in cluster.cli("message", "tail", "Orders"))
        if reader == "gone":
            os.close(reads)
        send.send_signal(signal.SIGINT)
        assert send.wait(60) == -signal.SIGINT
        assert send.stderr.read().startswith("raftmq: interrupted; sent up to line")
    os.close(writes)
    if reader == "stuck":
        os.close(reads)


def test_an_interrupt_ends_a_container_s_first_process(silent):
    """The kernel does not let a signal's default action end that process."""
    server, address = silent
    with subprocess.Popen(["unshare", "--map-root-user", "--pid", "--kill-child", CLI, "doctor",
                           "-n", address, "-t", "10m"], stderr=subprocess.DEVNULL) as parent:
        try:
            with server.accept()[0]:
                children = Path(f"/proc/{parent.pid}/task/{parent.pid}/children")
                os.kill(int(children.read_text()), signal.SIGTERM)
                assert parent.wait(60) == 128 + signal.SIGTERM
        finally:
            parent.kill()


@pytest.mark.parametrize("closed", ["<&-", ">&-", "2>&-"])
def test_a_closed_standard_stream_is_no_crash(start_cluster, closed):
    cluster = start_cluster(nodes=1, groups=1)
    done = subprocess.run(["sh", "-c", f'exec "$@" {closed}', "sh", CLI, "topic", "list", "-n",
                           cluster.namesrv], capture_output=True, timeout=60, check=False)
    assert done.returncode == (1 if closed == ">&-" else 0), done.stderr


def test_an_interrupted_prune_says_how_far_it_has_come(start_cluster):
    cluster = start_cluster(nodes=1, groups=1)
    cluster.create_topic("Orders", 1)
    names = {f"idle-{number:03}" for number in range(300)}
    with cluster.open(cluster.address(cluster.wait_leader("broker-a"), "broker-a")) as broker:
        for name in names:
            call(broker, Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, {"groupName": name})
            commit_offset(broker, name, "Orders", 0)

    def listed(*words):
        return {row["group"] for row in json.loads(cluster.cli("group", *words, "-ojson"))}

    wait_for("idle groups", lambda: listed("prune", "--idle", "1s", "--dry-run") == names)
    with start("group", "prune", "--idle", "1s", "--yes", "-ojson", "-n", cluster.namesrv) as prune:
        while listed("list") == names:
            assert prune.poll() is None
        prune.send_signal(signal.SIGINT)
        _, err = prune.communicate(timeout=60)
    done = re.match(r"raftmq: interrupted; done with (\d+) of 300 idle groups", err)
    assert done, err
    assert len(names - listed("list")) - int(done[1]) in (0, 1)
    cluster.cli("group", "prune", "--idle", "1s", "--yes")
    assert listed("list") == set()


def test_typing_is_not_overwritten(start_cluster):
    cluster = start_cluster(nodes=1, groups=1)
    cluster.create_topic("Orders", 1)
    ours, theirs = pty.openpty()
    termios.tcsetwinsize(theirs, (24, 80))
    with start("message", "send", "Orders", "--lines", "-n", cluster.namesrv, stdin=theirs,
               output=theirs) as send:
        os.close(theirs)
        assert select.select([ours], [], [], 4)[0] == []  # Twice the time before any progress.
        os.write(ours, b"paid\n")
        wait_for("the message", lambda: "paid" in cluster.cli("message", "tail", "Orders"))
        send.send_signal(signal.SIGINT)
        send.wait(60)
    assert b"raftmq: interrupted; sent up to line 1" in os.read(ours, 4096)
    os.close(ours)


def test_the_agent_logs_to_a_terminal(silent):
    ours, theirs = pty.openpty()
    termios.tcsetwinsize(theirs, (24, 80))
    with start("agent", "-n", silent[1], "--listen", f"127.0.0.1:{port_run(1)}",
               output=theirs) as agent:
        os.close(theirs)
        shown = os.read(ours, 4096)
        agent.send_signal(signal.SIGINT)
        assert agent.wait(60) == 0
    assert b"agent: stopping" in shown + os.read(ours, 4096)
    os.close(ours)
