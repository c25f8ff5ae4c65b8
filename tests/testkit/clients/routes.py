"""The addresses that a nameserver gives out for the topic T, or for the cluster."""

import re

from tests.integration.remoting import Connection
from tests.testkit.codes import Request


def addresses(nameserver, code=Request.GET_ROUTEINFO_BY_TOPIC):
    with Connection(nameserver) as connection:
        body = connection.invoke(code, {"topic": "T"}, expect=None).body.decode()
    return re.findall(r'"([\w.]+:\d+)"', body)
