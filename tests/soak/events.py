"""The faults and operators' commands that a seed draws."""

import random
import signal
import time
from collections.abc import Callable

from tests.soak.clients import SPREAD_TOPICS, Clients
from tests.soak.deployment import GROUPS, FirstSite
from tests.testkit.archive.archives import DirectoryArchive
from tests.testkit.cluster import NotInTime

# Node 1 and nameserver 1 never restart and keep their work, so that a leak can accumulate.
MORTAL_NODES = 2, 3, 4
MORTAL_NAMESERVERS = 2, 3


class Events:
    """Each event ends its own fault. Choices depend on the seed alone, not on the cluster."""

    def __init__(self, seed: int, site: FirstSite, archive: DirectoryArchive, clients: Clients,
                 say: Callable[[str], None]) -> None:
        self.random = random.Random(seed)
        self.site, self.archive, self.clients, self.say = site, archive, clients, say
        self.replicas = {group: [1, 2, 3] for group in GROUPS}
        self.added = 0

    def deal(self) -> list[Callable[[], None]]:
        """Every event once. Those between the two of the extra broker group meet it too."""
        deck = [self.kill, self.pause, self.restart, self.restart_nameserver, self.archive_outage,
                self.transfer, self.drain, self.move, self.recreate_topic, self.read_history]
        self.random.shuffle(deck)
        first = self.random.randrange(len(deck) - 3)
        deck.insert(first, self.add_group)
        deck.insert(first + 4, self.retire_group)
        return deck

    def hold(self) -> None:
        """The length of a fault is part of the fault."""
        time.sleep(self.random.uniform(1, 3 + self.clients.plan.rest))

    def leading_victim(self) -> int:
        """A node that may restart, and that has just been made a leader."""
        group = self.random.choice(GROUPS)
        node = self.random.choice(self.replicas[group][1:])
        self.lead(group, node)
        return node

    def lead(self, group: str, node: int) -> None:
        self.say(f"  node {node} is to lead {group}")
        if self.site.groups()[group].get("leaderId") != node:
            self.site.cli_when_well("leader", "transfer", group, "--member", str(node),
                                    "--temporary")

    def kill(self) -> None:
        node = self.leading_victim()
        self.site.end(f"node-{node}", signal.SIGKILL)
        self.hold()
        self.site.start(node)

    def pause(self) -> None:
        node = self.random.choice((1, self.leading_victim()))
        self.say(f"  node {node} freezes")
        process = self.site.processes[f"node-{node}"]
        process.send_signal(signal.SIGSTOP)
        try:
            self.hold()
        finally:
            process.send_signal(signal.SIGCONT)

    def restart(self) -> None:
        node = self.leading_victim()
        self.site.end(f"node-{node}", signal.SIGTERM)
        self.site.start(node)

    def restart_nameserver(self) -> None:
        number = self.random.choice(MORTAL_NAMESERVERS)
        how = self.random.choice((signal.SIGKILL, signal.SIGTERM))
        self.say(f"  {how.name} to nameserver {number}")
        self.site.end(f"nameserver-{number}", how)
        self.hold()
        self.site.start_nameserver(number)
        self.site.wait_routes(number)

    def archive_outage(self) -> None:
        self.archive.stop()
        try:
            self.hold()
            self.clients.wait_sends()
        finally:
            self.archive.start()

    def transfer(self) -> None:
        group = self.random.choice(GROUPS)
        self.lead(group, self.random.choice(self.replicas[group]))

    def drain(self) -> None:
        node = self.leading_victim()
        self.site.cli_when_well("node", "drain", str(node), "--wait", "--client-refresh", "2")
        self.site.cli("node", "drain", node, "--undo")

    def move(self) -> None:
        group = self.random.choice(GROUPS)
        nodes = self.replicas[group]
        source = self.random.choice(nodes[1:])
        (target,) = set(MORTAL_NODES) - set(nodes)
        self.say(f"  {group} from node {source} to node {target}")
        self.site.operate("broker-group", "move", group, "--from", source, "--to", target)
        nodes[nodes.index(source)] = target

    def add_group(self) -> None:
        self.added += 1
        group = f"extra-{self.added}"
        self.site.operate("broker-group", "add", group, "--nodes", "1,{},{}".format(
            *self.random.sample(MORTAL_NODES, 2)))
        self.site.group_count += 1
        for topic in SPREAD_TOPICS:
            self.site.cli("topic", "expand", topic, "-b", group, "--move-keys")

    def retire_group(self) -> None:
        group = f"extra-{self.added}"
        self.site.operate("broker-group", "retire", group)
        self.site.group_count -= 1
        self.clients.note("retired", group)

    def recreate_topic(self) -> None:
        """The consumer keeps running, with its offsets in the deleted topic."""
        stream = f"life{self.clients.lives}"
        self.clients.finish(stream)
        if not self.clients.wait_delivered(stream):
            raise NotInTime(f"the consumer of the topic Again did not get all of {stream}")
        self.site.cli("topic", "delete", "Again")
        self.clients.note("deleted", stream)
        self.clients.create_topic("Again")
        self.clients.begin_life()

    def read_history(self) -> None:
        self.clients.read_history()
