"""What clients can do, as rows of a table in compatibility.md: tests say which of them they
show. With COMPATIBILITY naming a file, what held is noted there for compatibility.py."""

import functools
import json
import os
import unittest

CLIENTS = ("Java 5.5.0", "Java 5.3.3", "Java 4.9.8", "ali-ons", "rocketmq")

# Name: in words. In the order of the table.
FEATURES = {
    "send": "synchronous send",
    "async": "asynchronous send",
    "oneway": "one-way send",
    "send to": "send to a chosen queue",
    "batch": "batches, including split ones",
    "zlib": "compressed bodies: zlib",
    "lz4": "compressed bodies: LZ4, Zstandard",
    "sizes": "a body of `maxMessageSize`; a larger one gets MESSAGE_ILLEGAL",
    "properties": "properties of any characters, empty tags, several keys",
    "delay": "delays by level and by time",
    "recall": "recalling a delayed message",
    "transactions": "transactions and check-backs",
    "request": "request and reply",
    "push": "push consumers with long polling",
    "tags": "tag filters",
    "sql": "SQL92 filters",
    "broadcast": "broadcasting consumers",
    "orderly": "orderly consumers during rebalancing",
    "retry": "retries of failed messages",
    "dead letter": "dead-letter messages",
    "offsets": "resuming from committed offsets",
    "begin": "starting at the first offset, the last offset or a timestamp",
    "members": "immediate notification of membership changes",
    "AVG": "queue allocation: AllocateMessageQueueAveragely",
    "AVG_BY_CIRCLE": "… AveragelyByCircle",
    "CONFIG": "… ByConfig",
    "MACHINE_ROOM": "… ByMachineRoom",
    "MACHINE_ROOM_NEARBY": "… AllocateMachineRoomNearby",
    "CONSISTENT_HASH": "… ConsistentHash",
    "lite subscribe": "lite pull: subscribe, poll, commit; offsets survive a killed leader",
    "lite assign": "lite pull: assign, seek, pause, offset by time",
    "pull": "pull consumer: queues, pull, wait, offsets",
    "pop": "push consumers that pop",
    "lookup": "lookup by key, unique key and offset id, under any leader",
    "time": "queue offset by time",
    "boundary": "… with lower and upper boundary",
    "reset": "offset reset with running consumers",
    "tls": "TLS (`tls.enable=true`)",
    "trace": "message traces of sends, consumptions, transactions",
    "killed": "no failed send of one thread when a leader is killed",
    "transfer": "no failed request during a leadership transfer",
}

# What a client cannot do is looked up in it. Java: a class and its method that are not there.
# Node.js: what none of its sources has.
LACKS_JAVA = {
    "recall": ("client.producer.DefaultMQProducer", "recallMessage"),
    "lz4": ("client.producer.DefaultMQProducer", "setCompressType"),
    "pop": ("client.consumer.DefaultMQPushConsumer", "setPopInvisibleTime"),
    "boundary": ("tools.admin.DefaultMQAdminExt", "searchUpperBoundaryOffset"),
}
LACKS_NODE = {
    "oneway": "sendOneway",
    "batch": "[sS]endBatch|BatchMessage",
    "lz4": "LZ4|[zZ][sS][tT][dD]",
    "recall": "[rR]ecallMessage",
    "transactions": "TransactionProducer|sendMessageInTransaction",
    "request": "ReplyMessage",
    "sql": "SQL92|bySql",
    "orderly": "[oO]rderly",
    "AVG_BY_CIRCLE": "[cC]ircle",
    "CONFIG": "[bB]yConfig",
    "MACHINE_ROOM": "[mM]achine_?[rR]oom",
    "MACHINE_ROOM_NEARBY": "[nN]earby",
    "CONSISTENT_HASH": "[cC]onsistent",
    "lite subscribe": "[lL]ite_?[pP]ull",
    "lite assign": "[lL]ite_?[pP]ull",
    "pull": "(MQ|Default)PullConsumer",
    "pop": "POP_MESSAGE|[pP]opMessage",
    "lookup": "queryMessage|QueryResult",
    "boundary": "[bB]oundary",
    "tls": "tls\\.connect|TLSSocket",
    "trace": "[tT]race_?(Topic|Dispatcher|On)|TRACE_",
}


def note(client, feature, word):
    """For the table: "yes", "fails", or "–" where the client has no such thing."""
    assert client in (*CLIENTS, "Java 5.5.1") and feature in FEATURES, (client, feature)
    path = os.environ.get("COMPATIBILITY")
    if path:
        with open(path, "a", encoding="utf-8") as out:
            out.write(json.dumps({"client": client, "feature": feature, "word": word}) + "\n")


def note_library(profile):
    """The smoke test of a library in probes.py has passed."""
    path = os.environ.get("COMPATIBILITY")
    if path:
        with open(path, "a", encoding="utf-8") as out:
            out.write(json.dumps(["library", profile]) + "\n")


def may_note(*features):
    """Declares the cells of self.client_name that a test, or a step of one, fills by itself."""

    def decorate(test):
        test.features = features
        return test

    return decorate


def shows(*features):
    """A test, or a step of one, that shows these features of self.client_name if it passes."""

    def decorate(test):
        @may_note(*features)
        @functools.wraps(test)
        def run(self, *arguments):
            try:
                test(self, *arguments)
            except unittest.SkipTest:
                raise
            except Exception:
                for feature in features:
                    note(self.client_name, feature, "fails")
                raise
            for feature in features:
                note(self.client_name, feature, "yes")

        return run

    return decorate
