"""An S3 bucket in memory, and a token service that asks Kubernetes whose token it was given."""

import http.server
import ssl
import threading
from urllib.parse import parse_qsl, unquote, urlsplit

from tests.testkit.archive.scripted_s3 import error, issued
from tests.testkit.hosts.network import GATEWAY

PORT = 9000
URL = f"https://{GATEWAY}:{PORT}"
ISSUED_KEY = "Issued"


class Request(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def exchange(self, form):
        review = self.server.plane.call("POST", "/apis/authentication.k8s.io/v1/tokenreviews", {
            "spec": {"token": form["WebIdentityToken"], "audiences": ["sts.amazonaws.com"]}})
        if not review["status"].get("authenticated"):
            return error(400, "InvalidIdentityToken", "<ErrorResponse>{}</ErrorResponse>")
        self.server.roles.add((review["status"]["user"]["username"], form["RoleArn"]))
        return issued(ISSUED_KEY)

    def act(self, body):
        url, objects = urlsplit(self.path), self.server.objects
        if self.command == "POST":
            return self.exchange(dict(parse_qsl(body.decode())))
        self.server.signers.add(self.headers["Authorization"].split("=")[1].split("/")[0])
        key = unquote(url.path)[1:].partition("/")[2]
        if not key:
            query = dict(parse_qsl(url.query))
            rows = "".join(f"<Contents><Key>{name}</Key><Size>{len(data)}</Size></Contents>"
                           for name, data in sorted(objects.copy().items())
                           if name.startswith(query.get("prefix", "")))
            return 200, (f"<ListBucketResult><IsTruncated>false</IsTruncated>{rows}"
                         "</ListBucketResult>").encode()
        if self.command == "PUT":
            objects[key] = body
            return 200, b""
        if self.command == "DELETE":
            objects.pop(key, None)
            return 204, b""
        return (200, objects[key]) if key in objects else error(404, "NoSuchKey")

    def respond(self):
        status, body = self.act(self.rfile.read(int(self.headers.get("Content-Length", 0))))
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = do_POST = do_DELETE = respond


def start(plane, certificate, key):
    """Returns the server, with its `objects`, the `signers` of requests and the assumed `roles`."""
    with plane.network.router.entered():
        server = http.server.ThreadingHTTPServer((GATEWAY, PORT), Request, bind_and_activate=False)
    server.socket.bind((GATEWAY, PORT))  # server_bind() would look the address up.
    server.server_activate()
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, key)
    server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    server.plane, server.objects, server.signers, server.roles = plane, {}, set(), set()
    threading.Thread(target=server.serve_forever, daemon=True).start()
    plane.network.stack.callback(server.server_close)
    plane.network.stack.callback(server.shutdown)
    return server
