"""What a TLS client tells a server of its name, and what programs say about an encrypted key."""

import socket
import ssl
import subprocess

import pytest

from tests.integration.cluster import BINARIES


@pytest.fixture
def identity(tmp_path):
    certificate, key = tmp_path / "tls.crt", tmp_path / "tls.key"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "group:P-256", "-nodes",
                    "-subj", "/CN=localhost", "-out", certificate, "-keyout", key], check=True)
    return certificate, key


@pytest.mark.parametrize(("host", "sent"), [("localhost", "localhost"), ("127.0.0.1", None)])
def test_a_client_names_the_server(identity, host, sent):
    names = []
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*identity)
    context.sni_callback = lambda _socket, name, _context: names.append(name)
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(60)
        address = f"{host}:{server.getsockname()[1]}"
        command = [f"{BINARIES}/raftmq", "topic", "list", "--tls", "-n", address]
        with subprocess.Popen(command) as client:
            context.wrap_socket(server.accept()[0], server_side=True).close()
            client.kill()
    assert names == [sent]


@pytest.mark.parametrize("form", [[], ["-traditional"]])
def test_an_encrypted_key_is_called_so(identity, form, tmp_path):
    certificate, plain = identity
    key = tmp_path / "locked.key"
    subprocess.run(["openssl", "pkey", "-in", plain, "-aes128", "-passout", "pass:secret", *form,
                    "-out", key], check=True)
    config = tmp_path / "namesrv.conf"
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
        config.write_text(f"tls.server.certPath={certificate}\ntls.server.keyPath={key}\n"
                          f"bindAddress=127.0.0.1\nlistenPort={port}\n"
                          f"kvConfigPath={tmp_path}/kv.json\n")
        for command in ([f"{BINARIES}/raftmq-nameserver", "-c", config],
                        [f"{BINARIES}/raftmq", "topic", "list", "-n", f"127.0.0.1:{port}",
                         "--tls-cert", certificate, "--tls-key", key]):
            done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
            assert done.returncode != 0
            assert "it is encrypted; decrypt it with `openssl pkey" in done.stderr
