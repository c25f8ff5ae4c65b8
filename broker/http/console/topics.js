// Topics, their queues and their messages.
import { absent, explain, get, post, session } from "./api.js";
import { actionButton, field } from "./dialogs.js";
import { clipped, inspectButton, position, preview } from "./messages.js";
import {
  PAGE_SIZE, back, badge, button, card, count, empty, h, heading, href, link, navigate, pageOf,
  pager, paging, plural, refresh, search, select, stats, sum, table, tabs, time, toolbar, twoLines,
} from "./ui.js";

const MESSAGES_MAX = 200;
const PERMISSIONS = ["No access", "Write only", "Read only", "Read and write"];

const createButton = () => actionButton("Create topic", {
  title: "Create topic", style: "primary",
  effect: "The topic is created on every broker group.",
  fields: () => [
    field("Name", h("input", { name: "topic", required: true, autocomplete: "off" })),
    field("Queues per broker group",
      h("input", { name: "queues", type: "number", min: "1", value: "8", required: true })),
  ],
  async run({ topic, queues }) {
    // The endpoint also updates, and fewer queues would hide an existing topic's messages.
    if (await get("topic/describe", { topic }).catch(absent)) throw new Error("This topic already exists.");
    await post("topic/create", { topic, queues });
    return `${topic} was created.`;
  },
});

/** @type {View} */
export async function topics(route) {
  const { filter, all } = route.query;
  const { items, total } = await get("topic/list", { filter, all, ...paging(route) });
  return [
    heading("Topics", "Browse queues and messages without consuming them.", createButton()),
    card("",
      toolbar({}, search(route, "filter", "Topic name"),
        select("all", "Kind", [["", "Application topics"], ["true", "All topics"]], all)),
      table(items, [
        ["Topic", ({ topic }) => link("topics", topic)],
        ["Broker groups", ({ brokers }) => h("div", "row", ...brokers.map((b) => badge(b.broker)))],
        ["Permission", ({ brokers }) =>
          [...new Set(brokers.map(({ perm }) => PERMISSIONS[(perm >> 1) & 3]))].join(", ")],
        ["Queues", ({ brokers }) => count(sum(brokers.map((b) => b.readQueues))), "number"],
      ], filter ? empty("No matching topics", "Try a shorter part of the name.")
        : empty("No topics", "Create a topic to get started.")),
      pager(route, total)),
  ];
}

/** @param {{ broker: string, queue: number }} queue */
const queueName = (queue) => `${queue.broker}:${queue.queue}`;

/** @param {Message[]} messages @param {string} advice */
const messageTable = (messages, advice) => table(messages, [
  ["Stored", (message) => twoLines(time(message.storeTime), position(message))],
  ["Tag", (message) => clipped(message.tag)],
  ["Keys", (message) => clipped(message.keys)],
  ["Body", preview],
  ["", inspectButton, "number"],
], empty("No messages", advice));

/** @param {Message[]} messages */
const newestFirst = (messages) =>
  messages.sort((a, b) => b.storeTime - a.storeTime || b.offset - a.offset);

/** @param {Route} route @param {Queue} queue */
async function browseQueue(route, { broker, queue, min, max }) {
  const offset = Math.max(min, Number(route.query.offset ?? max - PAGE_SIZE));
  const { items } = await get("message/tail", { topic: route.name, broker, queue, offset, max: PAGE_SIZE });
  /** @param {number} to */
  const go = (to) => () => navigate({ ...route.query, offset: Math.max(min, to) });
  return [
    messageTable(items, "This queue has no messages at this offset."),
    max > min && h("div", "row pager",
      h("small", "grow", `The queue holds offsets ${count(min)}–${count(max - 1)}`),
      button("Oldest", go(min), { disabled: offset <= min }),
      button("Older", go(offset - PAGE_SIZE), { disabled: offset <= min }),
      button("Newer", go(offset + PAGE_SIZE), { disabled: offset + PAGE_SIZE >= max })),
  ];
}

/** @param {Route} route @param {Queue[]} queues @returns {Promise<Child[]>} */
async function findMessages(route, queues) {
  const { name: topic, query: { key } } = route;
  const queue = queues.find((candidate) => queueName(candidate) === route.query.queue);
  if (key) {
    const found = await get("message/query", { topic, key }).catch(absent);
    const items = newestFirst(found?.items ?? []);
    return [
      messageTable(pageOf(route, items), "The key or message id must match exactly."),
      pager(route, items.length, "from all queues, at most 32 per broker group"),
    ];
  }
  if (queue) return browseQueue(route, queue);
  const filled = queues.filter(({ messages }) => messages > 0).length;
  const last = Math.max(1, Math.min(PAGE_SIZE, Math.floor(MESSAGES_MAX / filled)));
  const { items } = await get("message/tail", { topic, last, max: MESSAGES_MAX });
  const scope = filled > MESSAGES_MAX ? `${MESSAGES_MAX} queues` : "each queue";
  return [
    messageTable(pageOf(route, newestFirst(items)), "Messages appear here once producers send them."),
    pager(route, items.length, `the last ${plural(last, "message")} of ${scope}; choose a queue for more`),
  ];
}

/** @param {Route} route @param {Queue[]} queues */
async function messagesCard(route, queues) {
  /** @type {[string, string][]} */
  const options = queues.map((queue) => [queueName(queue), queueName(queue)]);
  return card("",
    toolbar({}, search(route, "key", "Key or message id"),
      select("queue", "Queue", [["", "All queues"], ...options], route.query.queue)),
    ...await findMessages(route, queues)
      .catch((error) => [empty("Messages could not be read", explain(error))]));
}

/** @param {Route} route @param {Queue[]} queues */
function queuesCard(route, queues) {
  const max = Math.max(1, ...queues.map((queue) => queue.messages));
  return card("", table(pageOf(route, queues), [
    ["Queue", (queue) =>
      h("a", { href: href("topics", route.name, { queue: queueName(queue) }) }, queueName(queue))],
    ["Last message", (queue) => time(queue.updatedTime)],
    ["First offset", (queue) => count(queue.min), "number"],
    ["Next offset", (queue) => count(queue.max), "number"],
    ["Messages", (queue) => count(queue.messages), "number"],
    ["", (queue) => h("meter", { max, value: queue.messages, ariaHidden: "true" })],
  ]), pager(route, queues.length));
}

/** @param {Route} route */
async function liteCard(route) {
  const { after } = route.query;
  const { items } = await get("topic/lite", { topic: route.name, after, max: PAGE_SIZE, limit: 5000 });
  const more = new Set(items.map(({ name }) => name)).size === PAGE_SIZE;
  return card("", table(items, [
    ["Lite topic", ({ name }) => name],
    ["Broker group", ({ broker }) => badge(broker)],
    ["Last message", ({ lastTime }) => time(lastTime)],
    ["Messages", ({ first, end }) => count(end - first), "number"],
    ["Consumer group", ({ group }) => group ?? ""],
    ["Subscriber", ({ subscriber }) => clipped(subscriber ?? "")],
    ["Lag", ({ lag }) => lag === undefined ? "" : count(lag), "number"],
  ], empty("No lite topics", "In a topic of the type LITE, each one comes with its first message.")),
  Boolean(after || more) && h("div", "row pager",
    h("small", "grow", "Sorted by name"),
    button("First", () => navigate({ tab: "lite" }), { disabled: !after }),
    button("Next", () => navigate({ tab: "lite", after: items[items.length - 1].name }), { disabled: !more })));
}

/** @param {Route} route */
async function delayedCard(route) {
  const { items, total } = await get("message/delayed", { topic: route.name, max: MESSAGES_MAX, ...paging(route) });
  return card("", table(items, [
    ["Due", (message) => time(message.dueTime)],
    ["Queue", queueName],
    ["Stored", (message) => time(message.storeTime)],
    ["Offset id", (message) => message.offsetId],
    ["Bytes", (message) => count(message.size), "number"],
  ], empty("No delayed messages", "Messages appear here until they are due.")),
  pager(route, total, `soonest first, at most ${MESSAGES_MAX}`));
}

/** @param {string} tab @param {Route} route @param {Queue[]} queues */
function tabCard(tab, route, queues) {
  if (tab === "delayed") {
    return delayedCard(route).catch((error) => card("", empty("Delays could not be read", explain(error))));
  }
  if (tab === "lite") {
    return liteCard(route).catch((error) => card("", empty("Lite topics could not be read", explain(error))));
  }
  return tab === "queues" ? queuesCard(route, queues) : messagesCard(route, queues);
}

/** @type {View} */
export async function topic(route) {
  const { items: queues } = await get("topic/describe", { topic: route.name });
  const tab = route.query.tab ?? (session.restricted ? "queues" : "messages");
  return [
    heading(route.name, back("topics", "Topics"), button("Refresh", refresh)),
    stats([
      ["Retained messages", count(sum(queues.map((queue) => queue.messages)))],
      ["Queues", count(queues.length)],
      ["Broker groups", count(new Set(queues.map((queue) => queue.broker)).size)],
    ]),
    tabs({ messages: "Messages", delayed: "Delayed", queues: "Queues", lite: "Lite topics" }, tab,
      (key) => href("topics", route.name, { tab: key })),
    await tabCard(tab, route, queues),
  ];
}
