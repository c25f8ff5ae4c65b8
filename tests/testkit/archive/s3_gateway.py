"""An HTTP gateway before a real S3 server, which makes it slow or odd and notes each request."""

import collections
import contextlib
import http.client
import http.server
import re
import socket
import threading
import time

from tests.integration.ports import port_run

DISTANT_S = 0.08
Request = collections.namedtuple("Request", "method path range beyond_end size")


def error_document(code):
    return f"<Error><Code>{code}</Code><Message>scripted</Message></Error>".encode()


def sorted_by_time(listing):
    """As `rclone serve s3` once did, and newest first, so that the order is always wrong."""
    entries = re.findall(rb"<Contents>.*?</Contents>", listing, re.DOTALL)
    order = iter(sorted(entries, key=lambda entry: re.search(rb"<LastModified>([^<]*)", entry)[1],
                        reverse=True))
    return re.sub(rb"<Contents>.*?</Contents>", lambda _: next(order), listing, flags=re.DOTALL)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def setup(self):
        super().setup()
        self.store = http.client.HTTPConnection("127.0.0.1", self.server.gateway.store.port,
                                                timeout=120)

    def finish(self):
        self.store.close()
        super().finish()

    def forward(self, body):
        gateway = self.server.gateway
        if self.command != "GET" and gateway.writes is not None:
            return gateway.writes[0], {}, error_document(gateway.writes[1])
        self.store.request(self.command, self.path, body, dict(self.headers))
        response = self.store.getresponse()
        data = response.read()
        if gateway.lists_by_time and "list-type=2" in self.path:
            data = sorted_by_time(data)
        return response.status, {name: response.headers[name] for name in ("Content-Range", "ETag")
                                 if name in response.headers}, data

    def respond(self):
        gateway = self.server.gateway
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        with gateway.counted(self.command):
            time.sleep(gateway.latency)
            status, headers, data = self.forward(body)
        asked = self.headers.get("Range")
        beyond = status == 416 or (status == 206 and int(asked.split("-")[1]) >= int(
            headers["Content-Range"].split("/")[1]))
        gateway.requests.append(Request(self.command, self.path, asked, beyond, len(data)))
        self.send_response(status)
        for name, value in {**headers, "Content-Length": len(data)}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(data)

    do_GET = do_PUT = do_DELETE = respond

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = socket.SOMAXCONN

    def handle_error(self, *_):
        """Clients are killed, and cancel requests."""


class Gateway:
    """Wraps an archive of archives.py, and has `settings` like it. A context manager.

    `latency` is in seconds. `writes` is None, or the status and error code of every write."""

    def __init__(self, store, latency=0):
        self.store = store
        self.latency = latency
        self.writes = None
        self.lists_by_time = False
        self.lock = threading.Lock()
        self.reads = 0
        self.forget()
        self.server = Server(("127.0.0.1", port_run(1)), Handler)
        self.server.gateway = self
        self.settings = {**store.settings,
                         "archiveS3Endpoint": f"http://127.0.0.1:{self.server.server_port}"}

    def __enter__(self):
        self.stack = contextlib.ExitStack()
        self.stack.enter_context(self.store)
        self.stack.enter_context(self.serving())
        return self

    def __exit__(self, *_):
        self.stack.close()

    @contextlib.contextmanager
    def serving(self):
        """For a store that runs already."""
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield
        finally:
            self.server.shutdown()
            self.server.server_close()

    def forget(self):
        self.requests = []
        self.most_reads = 0  # That were under way at once.

    @contextlib.contextmanager
    def counted(self, method):
        with self.lock:
            self.reads += method == "GET"
            self.most_reads = max(self.most_reads, self.reads)
        try:
            yield
        finally:
            with self.lock:
                self.reads -= method == "GET"

    def history_reads(self):
        return [request for request in self.requests
                if request.method == "GET" and re.search(r"/history/\w+$", request.path)]
