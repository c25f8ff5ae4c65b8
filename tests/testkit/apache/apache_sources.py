"""Apache RocketMQ as its users run it, as the source of a migration. Use each as a context manager:

    Masters()          a nameserver and the 5.5.0 masters broker-a and broker-b, under ACL 2.0
    MasterAndSlave()   a nameserver, and a 5.5.0 master and slave of broker-a
    ControlledGroup()  a nameserver with a controller, and two 5.5.0 replicas of broker-a
    OldMaster()        a nameserver and the 4.9.4 master broker-a
    DLedgerGroup()     a nameserver and three 5.5.0 replicas of broker-a

A server is a broker's name, or `broker-a/n0` and so on in a group. Version 4.9 and
replication listen on all interfaces, so start these only in a private network namespace.
"""

import json
import re
import shutil
import signal
import ssl
import subprocess
import unittest
from pathlib import Path

from tests.integration.ports import port_run
from tests.interop.apache import BROKER_SETTINGS, START_SECONDS, Apache, built
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.secured import Signed, secret_of
from tests.testkit.codes import Request
from tests.testkit.paths import BUILT

CLUSTER = BROKER_SETTINGS["brokerClusterName"]
ADMIN = "admin"  # A super user, with the same secret as in a secured Cluster.
PROVIDERS = "org.apache.rocketmq.auth"
ACL_2 = {
    "authenticationEnabled": "true",
    "authorizationEnabled": "true",
    "authenticationMetadataProvider":
        f"{PROVIDERS}.authentication.provider.LocalAuthenticationMetadataProvider",
    "authorizationMetadataProvider":
        f"{PROVIDERS}.authorization.provider.LocalAuthorizationMetadataProvider",
    "initAuthenticationUser": json.dumps({"username": ADMIN, "password": secret_of(ADMIN)}),
    "innerClientAuthenticationCredentials":
        json.dumps({"accessKey": ADMIN, "secretKey": secret_of(ADMIN)}),
}
SOURCE_SETTINGS = {
    **BROKER_SETTINGS,
    "timerWheelEnable": "true",
    "enableMixedMessageType": "true",
    "reviveQueueNum": 2,  # Each of the default eight has a thread that polls.
    # Whatever else fills the disk of this machine.
    "cleanFileForciblyEnable": "false",
    "diskMaxUsedSpaceRatio": 95,
}


def jars(version):
    return BUILT / "grpc-proxy/lib" if version == "5.5.0" else Path(built(version))


def require(*versions):
    """Skips the test unless these versions are installed."""
    for version in versions:
        if not jars(version).is_dir() or shutil.which("java") is None:
            raise unittest.SkipTest(f"Apache RocketMQ {version} is not available")


def loose_json(body):
    """Parses Apache's JSON, whose numeric keys may lack quotes."""
    text = body.decode() if isinstance(body, bytes) else body
    return json.loads(re.sub(r'("(?:[^"\\]|\\.)*")|(?<=[{,])\s*(-?\d+)\s*:',
                             lambda found: found[1] or f'"{found[2]}":', text))


class Source(Apache):
    """A nameserver and `servers`, a dict from each server to the settings that only it has.

    `settings` apply to all brokers. With `tls`, every server requires TLS and shows `certificate`.
    With `namesrv`, the brokers register there and no nameserver is started.
    """

    def __init__(self, version, servers, *, acl=False, settings=None, tls=False, namesrv=None):
        super().__init__(version)
        self.jars = jars(version)
        self.user = ADMIN if acl else None
        self.settings = {**SOURCE_SETTINGS, **(ACL_2 if acl else {}), **(settings or {})}
        self.servers = servers
        self.ports = {server: port_run(4) + 2 for server in servers}
        self.names = sorted({server.split("/")[0] for server in servers})
        self.running = {}
        self.nameserver_settings = {}
        self.foreign_namesrv = namesrv
        self.tls = self.certificate = None
        if tls:
            self._require_tls()

    @property
    def namesrv(self):
        return self.foreign_namesrv or super().namesrv

    def __enter__(self):
        try:
            self.launch()
            self.wait_ready()
        except BaseException:
            self.__exit__(True)
            raise
        return self

    def launch(self):
        """Starts the processes without waiting for the brokers; entering then only waits."""
        if self.processes:
            return
        if not self.foreign_namesrv:
            self._start("namesrv.NamesrvStartup",
                        {"listenPort": self.nameserver_port, "bindAddress": "127.0.0.1",
                         **self.nameserver_settings}, "64m")
            # A broker that finds no nameserver tries again only after ten seconds.
            wait_for("the nameserver", self._brokers, START_SECONDS)
        for server in self.servers:
            self.start(server, wait=False)

    def wait_ready(self):
        for name in self.names:
            self._wait_for_statistics(
                wait_for(f"a master of {name}", lambda name=name: self.master(name), START_SECONDS))

    def _wait_for_statistics(self, server):
        """A broker can register before its first sample, and fails this request until then."""
        with self.connect(server) as connection:
            wait_for(f"the first statistics of {server}", lambda: connection.invoke(
                Request.GET_BROKER_RUNTIME_INFO, expect=None).code == 0)

    def address(self, server):
        return f"127.0.0.1:{self.ports[server]}"

    def routes(self):
        """By broker name and id, the addresses that the nameserver lists."""
        table = loose_json(self._brokers())["brokerAddrTable"]
        return {name: data["brokerAddrs"] for name, data in table.items()}

    def master(self, name):
        """The running server that the nameserver lists as master of a broker name, or None."""
        address = self.routes().get(name, {}).get("0")
        return next((server for server in self.running if self.address(server) == address), None)

    def open(self, address, timeout=30.0, user=None):
        """A connection that signs as `user`, by default as the administrator if there is one."""
        return Signed(address, user or self.user, timeout=timeout, tls=self.tls)

    def connect(self, server, **options):
        """To a server, whatever the nameserver says; to a DLedger group's master by its name."""
        if server not in self.ports:
            server = wait_for(f"a master of {server}", lambda: self.master(server), START_SECONDS)
        return self.open(self.address(server), **options)

    def connect_nameserver(self):
        return self.open(self.namesrv.split(";")[0])

    def credentials(self, user=None):
        """The path of a credentials file for raftmq's programs."""
        user = user or self.user
        path = Path(self.directory, f"{user}.credentials")
        path.write_text(f"accessKey={user}\nsecretKey={secret_of(user)}\n")
        return str(path)

    def start(self, server, wait=True):
        """Starts a server, with the data that it had if it ran before."""
        port = self.ports[server]
        store = Path(self.directory, server)
        self._start("broker.BrokerStartup", {
            **self.settings, "brokerName": server.split("/")[0], "namesrvAddr": self.namesrv,
            "listenPort": port, "haListenPort": port + 1, "storePathRootDir": store,
            "storePathCommitLog": store / "commitlog", **self.servers[server]}, "384m")
        self.running[server] = self.processes[-1]
        if wait:
            wait_for(f"the start of {server}", lambda: self.address(server) in self.routes().get(
                server.split("/")[0], {}).values(), START_SECONDS)
            self._wait_for_statistics(server)

    def stop(self, server):
        """An orderly stop: the broker saves its state and unregisters."""
        self._end(server, signal.SIGTERM)

    def kill(self, server):
        self._end(server, signal.SIGKILL)

    def restart(self, server):
        self.stop(server)
        self.start(server)

    def config(self, server):
        with self.connect(server) as connection:
            lines = connection.invoke(Request.GET_BROKER_CONFIG).body.decode().splitlines()
        return dict(line.split("=", 1) for line in lines if "=" in line)

    def tables(self):
        """All that a reader must leave as it is."""
        tables = []
        for name in self.names:
            with self.connect(name) as connection:
                tables += [loose_json(connection.invoke(code).body)[member] for code, member in (
                    (Request.GET_ALL_TOPIC_CONFIG, "topicConfigTable"),
                    (Request.GET_ALL_SUBSCRIPTIONGROUP_CONFIG, "subscriptionGroupTable"),
                    (Request.GET_ALL_CONSUMER_OFFSET, "offsetTable"))]
                tables.append(loose_json(connection.invoke(
                    Request.GET_BROKER_RUNTIME_INFO).body)["table"]["commitLogMaxOffset"])
            tables.append(self.config(name))
        return tables

    def configure(self, server, **settings):
        with self.connect(server) as connection:
            connection.invoke(Request.UPDATE_BROKER_CONFIG, {}, "".join(
                f"{key}={value}\n" for key, value in settings.items()).encode())

    def create_topic(self, topic, queues=4, names=None, **fields):
        """On every broker, or on `names`; waits for the route. `fields` are those of request 17."""
        names = names or self.names
        self._on_masters(names, Request.UPDATE_AND_CREATE_TOPIC, {
            "topic": topic, "defaultTopic": "TBW102", "readQueueNums": str(queues),
            "writeQueueNums": str(queues), "perm": "6", "topicFilterType": "SINGLE_TAG",
            "order": "false", **fields})

        def routed():
            with self.connect_nameserver() as connection:
                frame = connection.invoke(Request.GET_ROUTEINFO_BY_TOPIC, {"topic": topic},
                                          expect=None)
            return frame.code == 0 and set(names) <= {
                data["brokerName"] for data in loose_json(frame.body)["queueDatas"]}

        wait_for(f"a route to {topic}", routed, START_SECONDS)

    def create_group(self, group, **config):
        """`config` holds fields of Apache's SubscriptionGroupConfig."""
        self._on_masters(self.names, Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, {},
                         {"groupName": group, **config})

    def add_user(self, user, actions=None, *resources, source_ips=()):
        """A normal user of ACL 2.0, who is allowed `actions` ("Pub,Sub") on `resources`."""
        self._on_masters(self.names, Request.AUTH_CREATE_USER, {"username": user}, {
            "username": user, "password": secret_of(user), "userType": "Normal"})
        if actions:
            entries = [{"resource": resource, "actions": actions.split(","),
                        "sourceIps": list(source_ips), "decision": "Allow"}
                       for resource in resources]
            self._on_masters(self.names, Request.AUTH_CREATE_ACL, {"subject": f"User:{user}"}, {
                "subject": f"User:{user}",
                "policies": [{"policyType": "Custom", "entries": entries}]})

    def _on_masters(self, names, *request):
        for name in names:
            with self.connect(name) as connection:
                connection.invoke(*request)

    def _end(self, server, how):
        process = self.running.pop(server)
        process.send_signal(how)
        process.wait(START_SECONDS)
        self.processes.remove(process)

    def _brokers(self):
        for process in self.processes:
            if process.poll() is not None:
                raise AssertionError(f"{process.args[-3]} ended with {process.returncode}")
        with self.connect_nameserver() as connection:
            return connection.invoke(Request.GET_BROKER_CLUSTER_INFO).body.decode()

    def _require_tls(self):
        self.certificate, key = (str(Path(self.directory, f"tls.{end}")) for end in ("pem", "key"))
        subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=source",
             "-addext", "subjectAltName=IP:127.0.0.1", "-days", "2", "-out", self.certificate,
             "-keyout", key], check=True, capture_output=True)
        self.tls = ssl.create_default_context(cafile=self.certificate)
        self.tls.check_hostname = False
        self.jvm_options = (
            *self.jvm_options, "-Dtls.enable=true", "-Dtls.server.mode=enforcing",
            "-Dtls.test.mode.enable=false", f"-Dtls.server.certPath={self.certificate}",
            f"-Dtls.server.keyPath={key}")


class Masters(Source):
    def __init__(self, names=("broker-a", "broker-b"), *, acl=True, **options):
        super().__init__("5.5.0", {name: {} for name in names}, acl=acl, **options)


class MasterAndSlave(Source):
    def __init__(self, name="broker-a", **options):
        super().__init__("5.5.0", {
            f"{name}/n0": {"brokerIP2": "127.0.0.1"},
            f"{name}/n1": {"brokerRole": "SLAVE", "brokerId": 1, "slaveReadEnable": "true"},
        }, **options)


class ControlledGroup(Source):
    def __init__(self, name="broker-a", **options):
        super().__init__("5.5.0", {f"{name}/n{number}": {} for number in range(2)}, **options)
        controller = f"127.0.0.1:{port_run(1)}"
        self.nameserver_settings = {
            "enableControllerInNamesrv": "true", "controllerDLegerGroup": "controllers",
            "controllerDLegerPeers": f"n0-{controller}", "controllerDLegerSelfId": "n0",
            "controllerStorePath": Path(self.directory, "controller")}
        for server, settings in self.servers.items():
            settings.update(enableControllerMode="true", controllerAddr=controller, brokerId=-1,
                            brokerRole="SLAVE", brokerIP2="127.0.0.1",
                            storePathEpochFile=Path(self.directory, server, "epochs"),
                            storePathBrokerIdentity=Path(self.directory, server, "identity"))


class OldMaster(Source):
    """With `acl`, it has ACL 1.0 and the one account `administrator`: `admin` is too short."""

    def __init__(self, name="broker-a", *, acl=False, **options):
        super().__init__("4.9.4", {name: {"aclEnable": str(acl).lower()}}, **options)
        if acl:
            self.user = "administrator"
            Path(self.directory, "conf/acl").mkdir(parents=True)
            Path(self.directory, "conf/plain_acl.yml").write_text(
                f"accounts:\n- accessKey: {self.user}\n  secretKey: {secret_of(self.user)}\n"
                "  admin: true\n")


class DLedgerGroup(Source):
    def __init__(self, name="broker-a", *, version="5.5.0", **options):
        peers = ";".join(f"n{number}-127.0.0.1:{port_run(1)}" for number in range(3))
        super().__init__(version, {f"{name}/n{number}": {
            "enableDLegerCommitLog": "true", "dLegerGroup": name, "dLegerPeers": peers,
            "dLegerSelfId": f"n{number}"} for number in range(3)}, **options)
