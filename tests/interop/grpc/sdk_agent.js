// Drives the Node.js SDK. See Sdk in tests/testkit/stock/grpc_sdks.py.
"use strict";
const readline = require("node:readline");
const { setTimeout: sleep } = require("node:timers/promises");
const mq = require("rocketmq-client-nodejs");

const [COMMIT, ROLLBACK] = [1, 2];
let options;
let producer;
const lite = new Map();
const paused = new Set();

function report(...words) {
  console.log(words.join(" "));
}

function consume(group, message) {
  report("got", group, message.body, message.corrupted ? "corrupt" : message.messageId, message.tag,
    message.keys, message.properties.get("color"), Date.now());
  return !message.body.includes("poison");
}

async function receive(consumer, group) {
  for (;;) {
    try {
      for (const message of await consumer.receive(16, 30000)) {
        await (consume(group, message) ? consumer.ack(message)
          : consumer.changeInvisibleDuration(message, 1000));
      }
    } catch (error) {
      report("failed", error);
      await sleep(100);
    }
  }
}

function consumerOptions(consumerGroup, topic) {
  return { ...options, consumerGroup, subscriptions: new Map([[topic, "tag"]]) };
}

const commands = {
  connect(endpoints, timeout, accessKey, accessSecret) {
    options = { endpoints, namespace: "", requestTimeout: timeout * 1000,
      sessionCredentials: accessKey && { accessKey, accessSecret } };
  },
  async producer(topic) {
    const checker = { check: async (half) => (half.body.includes("commit") ? COMMIT : ROLLBACK) };
    producer = new mq.Producer({ ...options, topic, checker });
    await producer.startup();
  },
  async send(topic, body) {
    const [kind, argument] = body.split(":");
    const message = { topic, body: Buffer.from(body), tag: "tag", keys: ["k1", "k2"],
      properties: new Map([["color", "blue"]]) };
    if (kind === "fifo") {
      message.messageGroup = argument;
    } else if (kind === "lite") {
      message.liteTopic = argument;
    } else if (kind === "rank") {
      message.priority = Number(argument);
    } else if (kind === "delay" || kind === "recall") {
      message.deliveryTimestamp = new Date(argument * 1000);
    }
    const transaction = /commit|rollback/.test(kind) ? producer.beginTransaction() : undefined;
    const receipt = await producer.send(message, transaction);
    if (kind === "commit" || kind === "rollback") {
      await transaction[kind]();
    } else if (kind === "recall") {
      await producer.recallMessage(topic, receipt.recallHandle);
    }
    report("sent", body, receipt.messageId);
  },
  async simple(group, topic) {
    const consumer = new mq.SimpleConsumer(consumerOptions(group, topic));
    await consumer.startup();
    receive(consumer, group);
  },
  async push(group, topic) {
    const { SUCCESS, FAILURE } = mq.ConsumeResult;
    const messageListener = { consume: (message) => (consume(group, message) ? SUCCESS : FAILURE) };
    await new mq.PushConsumer({ ...consumerOptions(group, topic), messageListener }).startup();
  },
  async lite_push(group, topic) {
    const { SUCCESS, FAILURE } = mq.ConsumeResult;
    const listener = {
      consume(message) {
        if (message.body.includes("pause") && !paused.has(message.messageId)) {
          paused.add(message.messageId);
          return mq.ConsumeResultSuspend.of(1000);
        }
        return consume(group, message) ? SUCCESS : FAILURE;
      },
    };
    lite.set(group, await new mq.LitePushConsumerBuilder().setClientConfiguration(options)
      .setConsumerGroup(group).bindTopic(topic).setMessageListener(listener).build());
  },
  subscribe: (group, name, tail) =>
    lite.get(group).subscribeLite(name, tail && mq.OffsetOption.ofTailN(Number(tail))),
};

async function main() {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [command, ...words] = line.split(" ");
    try {
      await commands[command](...words);
      report("done");
    } catch (error) {
      report("done", error, error.cause);
    }
  }
  process.exit(0);
}

main();
