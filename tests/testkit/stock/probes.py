"""Starts the clients that libraries/build has built."""

import os
import re
import socket
import sys
import unittest

from tests.interop.agent import Agent, AgentError

# Profile: name in docs/reference/compatibility.md, main class, whether its API has transactions.
LIBRARIES = {
    "go": ("rocketmq-client-go 2.1.2", None, True),
    "java44": ("rocketmq-client 4.4.0", "Java44", True),
    "spring": ("rocketmq-spring-boot-starter 2.3.3", "Spring", True),
    "openmessaging": ("rocketmq-openmessaging 5.5.0", "OpenMessaging", False),
    "jms": ("ons-jms 1.1.8 (JMS 1.1 publish/subscribe)", "Jms", False),
}
# The Java client's names for a connection or a request that took too long.
COLD_TIMEOUT = re.compile(
    "RemotingConnectException|RemotingTimeoutException|sendDefaultImpl call timeout")


def repeat_if_cold(action, *arguments):
    """For a client's first request only. A JVM loads its network classes within that request's
    3-second timeout, which a loaded machine can exceed. Any other error, or a second, is raised."""
    try:
        return action(*arguments)
    except AgentError as error:
        if not COLD_TIMEOUT.search(str(error)):
            raise
        print(f"\nrepeating a cold client's first request after: {error}", file=sys.stderr)
    return action(*arguments)


def probe(cluster, topic, profile="stock", main="Stock", hosts=None):
    main = LIBRARIES[profile][1] if profile in LIBRARIES else main
    place = os.path.join(os.environ.get("RAFTMQ_INTEROP", ""), f"library-{profile}")
    if not os.path.exists(f"{place}/{main}.class" if main else place):
        raise unittest.SkipTest(f"the {profile} client could not be built")
    log = os.path.join(cluster.directory, f"{topic}.log")
    if main is None:
        return Agent([place, cluster.namesrv, topic], log, cluster.directory)
    # Some libraries fall back to their vendor's discovery service: no outside name may resolve.
    if hosts is None:
        hosts = os.path.join(cluster.directory, "hosts")
        with open(hosts, "w", encoding="utf-8") as file:
            file.write(f"127.0.0.1 localhost {socket.gethostname()}\n")
    return repeat_if_cold(Agent, [
        "java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx512m", f"-Dtopic={topic}",
        f"-Duser.home={cluster.directory}", f"-Djdk.net.hosts.file={hosts}",
        f"-Drocketmq.namesrv.addr={cluster.namesrv}", "-Drocketmq.client.logLevel=ERROR",
        *(f"--add-opens=java.base/{package}=ALL-UNNAMED" for package in ("java.lang", "java.nio")),
        "-cp", f"{place}:{place}/lib/*", main,
    ], log, cluster.directory)
