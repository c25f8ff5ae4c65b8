"""Consumer groups in each state, for the tests of `group list` and of the console."""

from tests.testkit.clients.applications import Application, Consumer
from tests.testkit.clients.operations import call
from tests.testkit.clusters.web import commit_offset, dead_letter, send
from tests.testkit.codes import Request

SETTINGS = {"findingDelayMs": 4000, "electionTimeoutMs": 3000}
# The worst first. Each group reads the topic of its own name.
STATES = {"hung": "stuck", "poisoned": "failing", "gone": "unattended", "slow": "lagging",
          "buried": "dead-letters", "well": "healthy", "unused": "offline"}


def stage_consumers(stage):
    """Also adds the user `team`, which may see only `hung` and `well`."""
    cluster = stage.cluster
    for name in STATES:
        cluster.create_topic(name, 2)
        cluster.cli("group", "create", name)
    cluster.add_user("team", "Sub,Get", "Topic:hung", "Topic:slow", "Group:hung", "Group:well")
    sender = Application(stage)
    for topic, count, broker in (("hung", 3, "broker-a"), ("hung", 4, "broker-b"),
                                 ("gone", 5, "broker-a"), ("slow", 120, "broker-a")):
        sender.send(topic, count, broker)
    commit_offset(sender.at("broker-a"), "gone", "gone", 0)
    dead_letter(sender.at("broker-b"), "buried", send(sender.at("broker-b"), "buried"))
    Application(stage, lambda it: [it.send(topic, 2) for topic in ("poisoned", "slow", "well")])
    Consumer(stage, "hung", "hung", speed=0, brokers=("broker-a", "broker-b"))
    Consumer(stage, "poisoned", "poisoned", fails=True)
    Consumer(stage, "slow", "slow", "hare", (1,))
    Consumer(stage, "slow", "slow", "tortoise", speed=1)
    Consumer(stage, "well", "well")


def abandon_groups(cluster, names, topic):
    """Each has an offset of 0 in broker-a, and no consumer."""
    with cluster.connect("broker-a") as broker:
        for first in range(0, len(names), 200):
            call(broker, Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST,
                 {"groupConfigList": [{"groupName": name} for name in names[first:first + 200]]})
        for name in names:
            commit_offset(broker, name, topic, 0)
