"""The two systems of test_week.py behind one interface, with default transaction settings."""


from tests.integration.remoting import Connection
from tests.interop.apache import BROKER, BROKER_SETTINGS, Apache
from tests.testkit.cli import findings
from tests.testkit.clients.operations import call
from tests.testkit.cluster import wait_for
from tests.testkit.clusters.secured import secret_of
from tests.testkit.clusters.written import WrittenCluster
from tests.testkit.codes import Request
from tests.testkit.scenarios.week_service import PRODUCER_GROUP, TOPICS

APACHE_VERSION = "5.5.0"
QUEUES = 12  # Of a topic, over all broker groups.
USER = "shop"


class System:
    """A subclass has `broker_names` and `connect_to(name)`. Only the restart changes anything."""

    def knows_producer(self, pid):
        """Whether every broker could send a check to this process."""
        for name in self.broker_names:
            with self.connect_to(name) as connection:
                frame = call(connection, Request.GET_PRODUCER_CONNECTION_LIST, expect=None,
                             producerGroup=PRODUCER_GROUP)
            if f"@{pid}#".encode() not in frame.body:
                return False
        return True

    def places(self):
        """Every queue offset that has a message, as the recipient writes it."""
        found = set()
        for name in self.broker_names:
            with self.connect_to(name) as connection:
                for topic in TOPICS:
                    for queue in range(QUEUES // len(self.broker_names)):
                        end = call(connection, Request.GET_MAX_OFFSET, topic=topic, queueId=queue)
                        found |= {f"{topic}/{name}/{queue}/{offset}"
                                  for offset in range(int(end.fields["offset"]))}
        return found


class RaftmqSystem(System, WrittenCluster):
    name = "raftmq"
    broker_names = ("broker-a", "broker-b", "broker-c")
    client_options = tuple(
        f"--rocketmq.{side}.{key}-key={value}" for side in ("producer", "consumer")
        for key, value in (("access", USER), ("secret", secret_of(USER))))

    def prepare(self):
        self.wait_well()
        for topic in TOPICS:
            self.cli("topic", "create", topic, "-q", QUEUES // len(self.broker_names))
        self.add_user(USER, "Pub,Sub", *(f"Topic:{topic}" for topic in TOPICS))
        self.cli("acl", "grant", USER, "Sub", "Group:*")

    def connect_to(self, name):
        return self.leader_connection(name)

    def restart_brokers(self):
        for node in self.founders:
            assert self.stop(node) == 0
            self.start(node)
            self.wait_well()

    def undecided(self, state):
        """The ids of the transactions that are "pending" or "expired"."""
        rows = self.json("txn", "list", "--state", state, "--max", 1000, expect=0)
        return {row["transactionId"] for row in rows}

    def blame(self):
        """The findings of `doctor` and `cluster status` about applications."""
        codes = {row["code"] for row in self.json("doctor", "--list", expect=0)
                 if row["check"] == "application"}
        assert "producer-group-shared" in codes, codes
        return {f"{row['code']}: {row['detail']}"
                for row in findings.of_doctor(self.cli) + findings.of_status(self.cli)
                if row["code"] in codes}


class ApacheSystem(System, Apache):
    name = "apache"
    broker_names = (BROKER,)
    client_options = ()
    broker_settings = {key: value for key, value in BROKER_SETTINGS.items()
                       if not key.startswith("transaction")}

    def __init__(self):
        super().__init__(APACHE_VERSION)

    def prepare(self):
        for topic in TOPICS:
            with self.connect_to(BROKER) as connection:
                call(connection, Request.UPDATE_AND_CREATE_TOPIC, topic=topic,
                     defaultTopic="TBW102", perm=6,
                     readQueueNums=QUEUES, writeQueueNums=QUEUES, topicFilterType="SINGLE_TAG",
                     order=False)
            with Connection(self.namesrv, timeout=30) as connection:
                wait_for(f"a route to {topic}", lambda topic=topic: call(
                    connection, Request.GET_ROUTEINFO_BY_TOPIC, expect=None,
                    topic=topic).code == 0, 60)

    def connect_to(self, _):
        return Connection(f"127.0.0.1:{self.port}", timeout=30)

    def restart_brokers(self):
        self.restart_broker()

    def undecided(self, _):
        """Apache lists none. The journal still shows those whose outcome it never learned."""
        return set()

    def blame(self):
        return set()
