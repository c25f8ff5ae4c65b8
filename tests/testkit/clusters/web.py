"""Clusters with HTTP ports, and the traffic that their metrics and pages are to show."""

import base64
import contextlib
import http.client
import json
import re
import urllib.parse

from tests.integration.cluster import wait_for
from tests.integration.ports import port_run
from tests.integration.remoting import message_position, send_fields
from tests.testkit.clients.operations import call
from tests.testkit.clusters.secured import secret_of
from tests.testkit.codes import Request


class HttpPart:
    """What Cluster(http=True) adds. `http_ports` is indexed by node; 0 is the nameserver."""

    def _open_http_ports(self):
        self.https = None  # An ssl.SSLContext.
        self.http_ports = {node: port_run(1) for node in [0, *self.nodes]}
        self.nameserver_settings["httpPort"] = self.http_ports[0]
        for node in self.nodes:
            self.node_settings.setdefault(node, {})["httpPort"] = self.http_ports[node]

    def http(self, node, path, method="GET", body=None, headers=None):
        """The response, with its body as `text`."""
        address = ("127.0.0.1", self.http_ports[node])
        connection = (http.client.HTTPSConnection(*address, timeout=60, context=self.https)
                      if self.https else http.client.HTTPConnection(*address, timeout=60))
        with contextlib.closing(connection):
            connection.request(method, path, body, headers or {})
            response = connection.getresponse()
            response.text = response.read().decode()
        return response

    def get(self, endpoint, expect=200, headers=None, **parameters):
        path = f"/api/v1/{endpoint}?{urllib.parse.urlencode(parameters)}"
        return _result(self.http(1, path, headers=headers), expect)

    def post(self, endpoint, expect=200, headers=None, **parameters):
        headers = {"Content-Type": "application/json", **(headers or {})}
        return _result(
            self.http(1, f"/api/v1/{endpoint}", "POST", json.dumps(parameters), headers), expect)

    def samples(self, name, **labels):
        """The values of a metric's matching series on all running nodes."""
        text = "".join(self.http(n, "/metrics").text for n in self.nodes if self.running(n))
        return [float(value) for found, value in re.findall(rf"^{name}{{(.*)}} (\S+)$", text, re.M)
                if all(f'{label}="{wanted}"' in found for label, wanted in labels.items())]

    def wait_metric(self, name, total, **labels):
        def reached():
            values = self.samples(name, **labels)
            return values and sum(values) == total

        wait_for(f"{name}{labels} = {total}", reached)

    def wait_readiness(self, node, status, text, path="/readyz"):
        def reached():
            response = self.http(node, path)
            return response.status == status and text in response.text

        wait_for(f"{status} {text} at {path} of node {node}", reached)


def _result(response, expect):
    assert expect in (None, response.status), (response.status, response.text)
    return json.loads(response.text)


def send(connection, topic, body=b"body", queue=0, **properties):
    """Returns the message's position in the log."""
    response = connection.send(send_fields(topic, queue, properties), body)
    return message_position(response.fields["msgId"])


def dead_letter(connection, group, position):
    call(connection, Request.CONSUMER_SEND_MSG_BACK, group=group, offset=position, delayLevel=-1)


def commit_offset(connection, group, topic, offset, queue=0):
    call(connection, Request.UPDATE_CONSUMER_OFFSET, consumerGroup=group, topic=topic,
         queueId=queue, commitOffset=offset)


def basic(user, password=None):
    pair = f"{user}:{password or secret_of(user)}"
    return {"Authorization": f"Basic {base64.b64encode(pair.encode()).decode()}"}
