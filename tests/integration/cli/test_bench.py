"""The modes of `raftmq bench` count what really happened."""

import json
import subprocess

from tests.integration.one_cluster import OneCluster
from tests.integration.remoting import read_queue, send_fields
from tests.testkit.cluster import wait_for
from tests.testkit.codes import Request


class Bench(OneCluster):
    def run_bench(self, verb, *options):
        """Returns its result and the messages that it stored."""
        self.cluster.create_topic(verb, queues=1)
        result = json.loads(self.cluster.cli("bench", verb, "-T", verb, "-s", "2", "-w", "0", "-r",
                                             "50", "-S", "10", "-o", "json", *options))
        stored = []
        for group in self.cluster.group_names:
            with self.cluster.connect(group) as connection:
                stored += read_queue(connection, verb, 0)
        return result, stored

    def test_each_message_of_a_batch_has_its_own_id(self):
        result, stored = self.run_bench("send", "--batch", "4")
        self.assertEqual(result["messages"], 4 * result["requests"])
        self.assertGreaterEqual(len({m.properties["UNIQ_KEY"] for m in stored}), result["messages"])
        self.assertEqual([len(body) for body in {m.body for m in stored}], [10])

    def test_latency_counts_delivered_messages(self):
        result, stored = self.run_bench("latency")
        self.assertTrue(0 < result["messages"] <= len(stored))

    def fill(self, topic, count):
        """Returns the number of messages in all broker groups."""
        self.cluster.create_topic(topic, queues=2)
        for group in self.cluster.group_names:
            with self.cluster.connect(group) as connection:
                for number in range(count):
                    connection.send(send_fields(topic, number % 2, {}), b"body")
        return count * self.cluster.group_count

    def consume(self, verb, topic, *options):
        return json.loads(self.cluster.cli("bench", verb, "-T", topic, "-s", "60", "-o", "json",
                                           *options))

    def test_pop_acknowledges_each_message_once(self):
        count = self.fill("Popped", 70)
        result = self.consume("pop", "Popped", "-g", "Poppers", "-d", "2")
        self.assertEqual((result["messages"], result["failed"]), (count, 0))

        def committed(group, queue):
            with self.cluster.connect(group) as connection:
                fields = {"consumerGroup": "Poppers", "topic": "Popped", "queueId": str(queue)}
                return connection.invoke(Request.QUERY_CONSUMER_OFFSET, fields).fields["offset"]

        wait_for("offsets behind the last messages", lambda: all(
            committed(group, queue) == "35"
            for group in self.cluster.group_names for queue in (0, 1)))
        self.assertEqual(self.consume("pop", "Popped", "-g", "Poppers")["messages"], 0)

    def test_repeat_starts_over_and_intervals_arrive_during_the_run(self):
        count = self.fill("Repeated", 40)
        with subprocess.Popen(
                [self.cluster.cli_program, "bench", "pull", "-T", "Repeated", "--repeat", "-c1",
                 "-s60", "-i1", "-ojson", "-n", self.cluster.namesrv],
                stdout=subprocess.PIPE) as bench:
            read = 0
            while read <= count:
                interval = json.loads(bench.stdout.readline())
                self.assertIn("elapsedSeconds", interval)
                self.assertEqual(interval["failed"], 0)
                read += interval["messages"]
            self.assertIsNone(bench.poll())
            bench.kill()

    def test_a_rate_limits_pulls(self):
        self.fill("Paced", 1)
        result = json.loads(self.cluster.cli("bench", "pull", "-T", "Paced", "--repeat",
                                             "--rate=20", "-s2", "-ojson"))
        # Each pull finds one message at most.
        self.assertIn(result["messages"], range(1, int(20 * result["seconds"]) + 2))

    def test_repeated_pops_create_a_bounded_number_of_consumer_groups(self):
        count = self.fill("Small", 1)
        printed = self.cluster.cli("bench", "pop", "-T", "Small", "-g", "Pass", "--repeat", "-c1",
                                   "-s60", "-ojson", notes=True)
        result, end = json.JSONDecoder().raw_decode(printed)
        self.assertEqual((result["messages"], result["failed"]), (256 * count, 0))
        self.assertIn("256 passes", printed[end:])
        self.assertEqual(self.cluster.cli("group", "list").count("Pass-"), 256)

    def test_a_run_without_success_gives_the_reason(self):
        self.fill("Rejected", 0)
        printed = self.cluster.cli("bench", "pop", "-T", "Rejected", "-g", "a/b", "-s1", expect=4)
        self.assertRegex(printed, r"no request succeeded, \d+ failed; the first with \w+: .*group")

    def test_repeat_ends_on_an_empty_topic(self):
        self.fill("Empty", 0)
        for verb in ("pull", "pop"):
            result = self.consume(verb, "Empty", "--repeat")
            self.assertEqual((result["messages"], result["failed"]), (0, 0))
            self.assertLess(result["seconds"], 60)

    def test_intervals_mark_the_warm_up_and_precede_the_result(self):
        self.cluster.create_topic("Lines")
        *intervals, result = map(json.loads, self.cluster.cli(
            "bench", "send", "-T", "Lines", "-w1", "-s2", "-r50", "-i1", "-ojson").splitlines())
        self.assertTrue(intervals[0]["warmup"])
        self.assertEqual(intervals[0]["latencyMs"].keys(), result["latencyMs"].keys())
        self.assertNotIn("elapsedSeconds", result)
        measured = sum(interval["messages"] for interval in intervals if not interval["warmup"])
        self.assertLessEqual(measured, result["messages"])
