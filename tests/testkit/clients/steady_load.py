"""A producer that keeps sending to broker-a in the background."""

import threading

from tests.integration.remoting import RemotingError, send_fields
from tests.testkit.cluster import wait_for
from tests.testkit.codes import Request


class Load:
    """Sends until told to stop; counts only what was acknowledged."""

    def __init__(self, cluster, size=100):
        self.cluster = cluster
        self.size = size
        self.sent = []
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.run)

    def run(self):
        number = 0
        while not self.stopping.is_set():
            try:
                with self.cluster.connect("broker-a") as connection:
                    while not self.stopping.is_set():
                        number += 1
                        body = f"load-{number}-".encode().ljust(self.size, b".")
                        connection.invoke(Request.SEND_MESSAGE_V2, send_fields("Load", 0, {}), body)
                        self.sent.append(body)
            except (OSError, RemotingError):
                continue  # Its leader went; what was not acknowledged does not count.

    def __enter__(self):
        self.thread.start()
        wait_for("some load", lambda: len(self.sent) > 10)
        return self

    def __exit__(self, *_):
        self.stopping.set()
        self.thread.join()
