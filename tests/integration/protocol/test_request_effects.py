"""Requests and fields take effect, or are rejected with the reason."""

import json
import socket
import struct
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.integration.one_cluster import OneCluster
from tests.integration.remoting import messages, pull, read_queue, send_fields
from tests.testkit.clients.operations import call, heartbeat, pop, send_half, wait_for_level
from tests.testkit.cluster import Cluster, wait_for
from tests.testkit.codes import Request, Response


class Effects(OneCluster):
    options = {
        "settings": {
            "electionTimeoutMs": 1000,
            "transactionTimeOut": 100,
            "transactionCheckInterval": 200,
            "messageDelayLevel": "1h",
        }
    }

    def setUp(self):
        self.cluster.wait_ready()
        wait_for_level(self.cluster)
        self.name = self._testMethodName  # Of the topic and of the consumer group.
        self.cluster.create_topic(self.name, 1)
        self.place = {"consumerGroup": self.name, "topic": self.name, "queueId": 0}
        self.leader = self.enterContext(self.cluster.connect("broker-a"))
        self.follower = self.enterContext(self.cluster.connect("broker-a", 2))
        self.nameserver = self.enterContext(self.cluster.open(self.cluster.namesrv))

    def send(self, count):
        for i in range(count):
            self.leader.send(send_fields(self.name, 0, {}), b"%d" % i)

    def pop(self, **fields):
        return pop(self.follower, self.name, self.name, **fields)

    def commit(self, connection, offset):
        call(connection, Request.UPDATE_CONSUMER_OFFSET, commitOffset=offset, **self.place)
        return int(call(connection, Request.QUERY_CONSUMER_OFFSET, **self.place).fields["offset"])

    def test_a_commit_lowers_the_offset_unless_it_reports_progress(self):
        self.send(10)
        for connection in (self.leader, self.follower):
            self.assertEqual([self.commit(connection, n) for n in (10, 3)], [10, 3])
        heartbeat(self.leader, self.name, self.name)
        self.assertEqual(self.commit(self.leader, 2), 2)
        call(self.leader, Request.UPDATE_CONSUMER_OFFSET, commitOffset=1, rmqProgress="true",
             **self.place)
        self.assertEqual(call(self.leader, Request.QUERY_CONSUMER_OFFSET,
                              **self.place).fields["offset"], "2")

    def test_broadcasting_members_are_told_of_a_reset(self):
        self.send(10)
        for client, connection in enumerate((self.leader, self.follower)):
            heartbeat(
                connection, self.name, self.name, client=str(client), messageModel="BROADCASTING"
            )
        with self.cluster.connect("broker-a") as admin:
            wait_for("both", lambda: b'"1"' in call(admin, Request.GET_CONSUMER_LIST_BY_GROUP,
                                                    **self.place).body)
            call(admin, Request.INVOKE_BROKER_TO_RESET_OFFSET, group=self.name, topic=self.name,
                 timestamp=0, isForce=True)
        for connection in (self.leader, self.follower):
            frame = connection.receive()
            self.assertEqual((frame.code, frame.body[-4:]),
                             (Request.RESET_CONSUMER_CLIENT_OFFSET, b":0}}"))

    def test_unsupported_features_are_rejected(self):
        topic = {"topic": self.name, "readQueueNums": 1, "writeQueueNums": 1}
        for attribute in ("+cleanup.policy=COMPACTION", "+queue.type=OtherCQ"):
            frame = call(self.leader, Request.UPDATE_AND_CREATE_TOPIC,
                         expect=Response.INVALID_PARAMETER, attributes=attribute, **topic)
            self.assertIn("not supported", frame.remark)
        call(self.leader, Request.UPDATE_AND_CREATE_TOPIC,
             attributes="+cleanup.policy=DELETE,+queue.type=SimpleCQ", **topic)
        zone = {"topic": self.name, "__ZONE_MODE": "true", "__ZONE_NAME": "east"}
        self.assertIn("zone routing", self.nameserver.invoke(
            Request.GET_ROUTEINFO_BY_TOPIC, zone,
            expect=Response.REQUEST_CODE_NOT_SUPPORTED).remark)

    def test_a_batch_queue_delivers_single_messages(self):
        # OpenMessaging Benchmark creates its topic at every address, also the followers'.
        for connection in (self.follower, self.leader):
            call(connection, Request.UPDATE_AND_CREATE_TOPIC, topic="Batched", readQueueNums=1,
                 writeQueueNums=1, attributes="+queue.type=BatchCQ")
        self.assertIn(b'"queue.type":"BatchCQ"',
                      call(self.leader, Request.GET_TOPIC_CONFIG, topic="Batched").body)
        bodies = [b"a", b"b", b"c"]
        batch = b"".join(struct.pack(">5IsH", 23, 0, 0, 0, 1, body, 0) for body in bodies)
        self.leader.invoke(Request.SEND_BATCH_MESSAGE,
                           send_fields("Batched", 0, {"UNIQ_KEY": "B"}) | {"m": "true"}, batch)
        self.assertEqual([each.body for each in read_queue(self.leader, "Batched", 0)], bodies)

    def test_failing_messages_do_not_starve_good_ones(self):
        call(self.leader, Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP,
             {"groupName": self.name, "retryMaxTimes": 1000})
        self.send(22)
        good = set()
        for _ in range(300):
            for message in self.pop():
                if message.queue_offset < 12:
                    call(self.leader, Request.CHANGE_MESSAGE_INVISIBLETIME, invisibleTime=0,
                         **message.receipt)
                else:
                    call(self.leader, Request.ACK_MESSAGE, **message.receipt)
                    good.add(message.queue_offset)
            if len(good) == 10:
                break
        self.assertEqual(good, set(range(12, 22)))

    def test_an_ordered_pop_blocks_its_queue_through_restarts(self):
        def take(**fields):
            self.taken = self.pop(order=True, **fields)
            return [(message.queue_offset, message.retries) for message in self.taken]

        self.send(3)
        self.assertEqual(take(attemptId="x", maxMsgNums=2), [(0, 0), (1, 0)])
        self.cluster.stop(1)
        self.cluster.start(1)
        self.cluster.wait_ready()
        self.assertEqual((take(), take(attemptId="y")), ([], []))
        self.assertEqual(take(attemptId="x", maxMsgNums=2), [(0, 0), (1, 0)])
        for message in reversed(self.taken):
            frame = call(self.follower, Request.CHANGE_MESSAGE_INVISIBLETIME, invisibleTime=0,
                         **message.receipt)
            self.assertEqual(frame.fields["popTime"], message.frame.fields["popTime"])
        for expected in ((0, 1), (1, 1), (2, 0)):
            self.assertEqual(take(), [expected])
            receipt = self.taken[0].receipt
            self.assertEqual(take(), [])
            call(self.follower, Request.ACK_MESSAGE, **receipt)
            call(self.follower, Request.ACK_MESSAGE, **receipt)

    def test_an_acknowledgement_wakes_an_ordered_pop(self):
        self.send(2)
        first = self.pop(order=True)[0]
        with ThreadPoolExecutor() as pool, self.cluster.connect("broker-a") as connection:
            waiting = pool.submit(pop, connection, self.name, self.name, order=True, pollTime=60000)
            wait_for(
                "it to wait",
                lambda: call(self.leader, Request.POLLING_INFO,
                             **self.place).fields["pollingNum"] == "1",
            )
            call(self.leader, Request.ACK_MESSAGE, **first.receipt)
            second = waiting.result()
        self.assertEqual(second[0].frame.fields["orderCountInfo"], "0 qo0%1 0;0 0 0")

    def test_two_retries_are_three_deliveries_and_one_dead_letter(self):
        call(self.leader, Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP,
             {"groupName": self.name, "retryMaxTimes": 2})
        for number, order in enumerate((False, True), 1):
            self.send(1)
            retries = []
            while found := self.pop(order=order):
                retries.append(found[0].retries)
                call(self.leader, Request.CHANGE_MESSAGE_INVISIBLETIME, invisibleTime=0,
                     **found[0].receipt)
            self.assertEqual(retries, [0, 1, 2])
            letters = read_queue(self.leader, "%DLQ%" + self.name, 0)
            self.assertEqual([m.properties["RETRY_TOPIC"] for m in letters], [self.name] * number)
            viewed = call(self.leader, Request.VIEW_MESSAGE_BY_ID, offset=letters[-1].position)
            self.assertEqual(messages(viewed.body)[0].body, b"0")

    def test_a_retry_policy_is_kept_and_sets_the_delay(self):
        self.send(1)
        position = read_queue(self.leader, self.name, 0)[0].position
        policies = [
            {"type": "CUSTOMIZED", "customizedRetryPolicy": {"next": [10, 3600000]}},
            {
                "type": "EXPONENTIAL",
                "exponentialRetryPolicy": {"initial": 10, "max": 99, "multiplier": 3},
            },
        ]
        for count, policy in enumerate(policies, 1):
            call(self.follower, Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP,
                 {"groupName": self.name, "groupRetryPolicy": policy})
            kept = json.loads(call(self.leader, Request.GET_SUBSCRIPTIONGROUP_CONFIG,
                                   group=self.name).body)
            self.assertEqual(kept["groupRetryPolicy"], policy)
            call(self.leader, Request.CONSUMER_SEND_MSG_BACK, offset=position, group=self.name,
                 delayLevel=0)
            wait_for(
                "the retry",
                lambda count=count: count == len(read_queue(self.leader, "%RETRY%" + self.name, 0)),
            )
        for steps in ([], [-1], ["x"], [1] * 33):
            call(
                self.leader,
                Request.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP,
                {
                    "groupName": self.name,
                    "groupRetryPolicy": {"customizedRetryPolicy": {"next": steps}},
                },
                expect=Response.INVALID_PARAMETER,
            )

    def test_a_renewed_handle_of_nine_words_acknowledges(self):
        self.send(1)
        receipt = self.pop()[0].receipt
        receipt["extraInfo"] += " 4096"
        time.sleep(0.002)  # A new handle would differ.
        call(self.follower, Request.CHANGE_MESSAGE_INVISIBLETIME, invisibleTime=0, keepHandle=True,
             **receipt)
        call(self.follower, Request.ACK_MESSAGE, **receipt)
        self.assertEqual(self.pop(), [])

    def test_runtime_info_has_what_the_exporter_parses(self):
        self.send(1)
        table = json.loads(call(self.leader, Request.GET_BROKER_RUNTIME_INFO).body)["table"]
        size = r"(\d+ B|\d+\.\d [KMGTPE]iB)"
        formats = dict.fromkeys(
            [
                "brokerVersion",
                "dispatchBehindBytes",
                "dispatchMaxBuffer",
                "getMessageEntireTimeMax",
                "putMessageEntireTimeMax",
                "pageCacheLockTimeMills",
                "remainTransientStoreBufferNumbs",
                "startAcceptSendRequestTimeStamp",
                *(
                    f"{pool}ThreadPoolQueue{what}"
                    for pool in ("send", "pull", "query")
                    for what in ("Size", "Capacity", "HeadWaitTimeMills")
                ),
            ],
            r"\d+",
        )
        formats.update(
            putMessageDistributeTime=r"(\[\S+\]:\d+ ){13}",
            putLatency99=r"[1-9]\d*\.00",
            putLatency999=r"[1-9]\d*\.00",
            remainHowManyDataToFlush=size,
            commitLogDirCapacity=rf"Total : {size}, Free : {size}\.",
            runtime=r"\[ 0 days, 0 hours, \d+ minutes, \d+ seconds \]",
        )
        for key, pattern in formats.items():
            self.assertRegex(table[key], f"^{pattern}$")

    def test_check_backs_are_numbered(self):
        send_half(self.leader, self.name, "K")
        call(self.follower, Request.HEART_BEAT,
             {"clientID": "p", "producerDataSet": [{"groupName": "P"}]})
        checks = [messages(self.follower.receive().body)[0] for _ in range(2)]
        self.assertEqual([m.properties["TRANSACTION_CHECK_TIMES"] for m in checks], ["1", "2"])

    def test_consume_stats_show_the_pull_offset(self):
        self.send(5)
        pull(self.leader, self.name, 0, 0, count=3, group=self.name)
        stats = call(self.leader, Request.GET_CONSUME_STATS, consumerGroup=self.name,
                     topicList=f"None;{self.name}")
        self.assertIn(b'"pullOffset":3', stats.body)

    def test_the_retry_topic_has_a_route_after_the_first_heartbeat(self):
        for i in range(50):
            heartbeat((self.leader, self.follower)[i % 2], f"New{i}", self.name)
            call(self.nameserver, Request.GET_ROUTEINFO_BY_TOPIC, topic=f"%RETRY%New{i}")

    def test_a_topic_is_routed_when_its_change_is_answered(self):
        """Also after a deletion, when the nameserver wants all topics again."""
        def routed_queues():
            route = json.loads(call(self.nameserver, Request.GET_ROUTEINFO_BY_TOPIC,
                                    topic="Routed").body)
            return [queues["writeQueueNums"] for queues in route["queueDatas"]]

        for i in range(20):
            broker = (self.leader, self.follower)[i % 2]
            for count in (1, 2):
                topic = {"readQueueNums": count, "writeQueueNums": count, "perm": 6}
                if i % 4 < 2:
                    call(broker, Request.UPDATE_AND_CREATE_TOPIC, topic="Routed", **topic)
                else:
                    broker.invoke(Request.UPDATE_AND_CREATE_TOPIC_LIST, body=json.dumps(
                        {"topicConfigList": [{"topicName": "Routed", **topic}]}).encode())
                self.assertEqual(routed_queues(), [count])
            call(broker, Request.DELETE_TOPIC_IN_BROKER, topic="Routed")
            call(self.nameserver, Request.DELETE_TOPIC_IN_NAMESRV, topic="Routed")

    def test_a_nul_does_not_fail_a_heartbeat(self):
        for tag in ("a", "a\0b"):
            self.leader.send(send_fields(self.name, 0, {"TAGS": tag}), tag.encode())
        heartbeat(self.leader, "bad\0name", self.name)
        heartbeat(self.leader, self.name, self.name, tags="a\0b")
        frame = call(self.leader, Request.PULL_MESSAGE, queueOffset=0, maxMsgNums=9, sysFlag=0,
                     **self.place)
        self.assertEqual([message.body for message in messages(frame.body)], [b"a\0b"])

    def test_every_route_of_an_election_has_all_masters(self):
        def elected():
            route = json.loads(call(self.nameserver, Request.GET_ROUTEINFO_BY_TOPIC,
                                    topic=self.name).body)
            self.assertEqual(["0" in b["brokerAddrs"] for b in route["brokerDatas"]], [True] * 3)
            return self.cluster.leader("broker-a")

        self.cluster.kill(1)
        self.addCleanup(self.cluster.start, 1)
        wait_for("a new leader", elected)


class VipPort(unittest.TestCase):
    def test_it_serves_unless_it_is_taken(self):
        cluster = Cluster(port_step=10)
        with socket.create_server(("127.0.0.1", cluster.node_ports[1] - 2)), cluster:
            cluster.wait_ready()
            self.assertEqual(cluster.log(1).count("not listening on the VIP port"), 1)
            with cluster.open(f"127.0.0.1:{cluster.node_ports[2] - 2}") as connection:
                self.assertEqual(connection.send(send_fields("T", 0, {}), b"x").code, 0)
