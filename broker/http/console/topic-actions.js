// Creating, changing and deleting a topic, and sending a test message.
import { absent, get, post } from "./api.js";
import { actionButton, field, given } from "./dialogs.js";
import { t } from "./language.js";
import { may } from "./rights.js";
import { button, count, h, href, refresh, select, table } from "./ui.js";

/** @type {[string, string][]} */
const PERMS = [["6", t`Read and write`], ["4", t`Read only`], ["2", t`Write only`], ["0", t`No access`]];

/** @param {number} perm */
export const permission = (perm) => PERMS.find(([bits]) => Number(bits) === (perm & 6))?.[1];

export const createButton = () => actionButton(t`Create topic`, {
  title: t`Create topic`, style: "primary",
  effect: t`The topic is created on every broker group.`,
  fields: () => [
    field(t`Name`, h("input", { name: "topic", required: true, autocomplete: "off" })),
    field(t`Queues per broker group`,
      h("input", { name: "queues", type: "number", min: "1", value: "8", required: true })),
  ],
  async run({ topic, queues }) {
    // The endpoint also updates, and fewer queues would hide an existing topic's messages.
    if (await get("topic/describe", { topic }).catch(absent)) throw new Error(t`This topic already exists.`);
    await post("topic/create", { topic, queues });
    return t`${topic} was created.`;
  },
});

/** @param {string} topic */
const sendButton = (topic) => actionButton(t`Send`, {
  title: t`Send a message to ${topic}`,
  effect: t`Consumers get it like any other message.`,
  fields: () => [
    field(t`Body`, h("textarea", { name: "body", required: true, rows: 4, maxLength: 1024 })),
    field(t`Keys (optional)`, h("input", { name: "keys" })),
    field(t`Tag (optional)`, h("input", { name: "tag" })),
    field(t`Property (optional)`, h("input", { name: "property", placeholder: "name=value" })),
  ],
  run: (values) => post("message/send", { topic, ...given(values) })
    .then(({ broker, queue, offset }) => t`Stored at ${broker}:${queue}:${offset}.`),
});

/** @param {{items: {broker: string, writeQueues: number, expiring?: number | null}[]}} result */
const edits = ({ items }) => table(items, [
  [t`Broker group`, ({ broker }) => broker],
  [t`Queues#count`, ({ writeQueues }) => count(writeQueues), "number"],
  [t`Messages to delete`, ({ expiring = 0 }) => expiring === null ? t`Unknown` : count(expiring), "number"],
]);

/** @param {string} topic */
const editButton = (topic) => actionButton(t`Edit`, {
  title: t`Edit ${topic}`,
  effect: t`Empty fields stay as they are. Another number of queues moves ordering keys, and a shorter
    retention deletes messages.`,
  fields: () => [
    field(t`Queues per broker group`, h("input", { name: "queues", type: "number", min: "1" })),
    field(t`Permission`, select("perm", t`Permission`, [["", t`Unchanged`], ...PERMS])),
    field(t`Retention`, h("input", { name: "retention", placeholder: t`36h, 90d, unlimited or default` })),
    field(t`Attributes`, h("input", { name: "attributes", placeholder: "+key=value,-key" })),
  ],
  preview: (values) => post("topic/create", { topic, ...given(values), "dry-run": true }).then(edits),
  run: (values) => post("topic/create", { topic, ...given(values) })
    .then(({ notice }) => notice ?? t`${topic} was changed.`),
});

/** @param {{items: {broker: string, messages?: number | null}[]}} result */
const losses = ({ items }) => table(items, [
  [t`Broker group`, ({ broker }) => broker],
  [t`Messages to delete`, ({ messages }) => count(messages ?? undefined), "number"],
]);

/** @param {{items: {broker: string, messages?: number | null, delayed?: number, halfMessages?: number}[]}} result */
const allLosses = ({ items }) => table(items, [
  [t`Broker group`, ({ broker }) => broker],
  [t`Messages to delete`, ({ messages }) => count(messages ?? undefined), "number"],
  [t`Delayed`, ({ delayed }) => count(delayed), "number"],
  [t`Half messages`, ({ halfMessages }) => count(halfMessages), "number"],
]);

/** @param {string} topic */
function purgeButton(topic) {
  /** @param {string} before @param {Params} more */
  const purge = (before, more = {}) =>
    post("topic/purge", { topic, ...before ? { before: new Date(before).getTime() } : { all: true }, ...more });
  return actionButton(t`Purge`, {
    title: t`Purge ${topic}`, style: "danger",
    effect: t`Messages are deleted, read or not, and the topic stays. This cannot be undone.`,
    fields: () => [field(t`Only those stored before (optional)`,
      h("input", { name: "before", type: "datetime-local", step: "1" }))],
    preview: ({ before }) => purge(before, { "dry-run": true }).then(losses),
    run: ({ before }) => purge(before).then(() => t`${topic} was purged.`),
  });
}

/** @param {string} topic */
const deleteButton = (topic) => actionButton(t`Delete`, {
  title: t`Delete ${topic}`, style: "danger",
  effect: t`The topic is deleted with all its messages. This cannot be undone.`,
  preview: () => post("topic/delete", { topic, "dry-run": true }).then(allLosses),
  async run() {
    await post("topic/delete", { topic });
    location.hash = href("topics");
    return t`${topic} was deleted.`;
  },
});

/** @param {string} topic @param {string[] | undefined} rights */
export const topicButtons = (topic, rights) => h("div", "row", button(t`Refresh`, refresh),
  may(rights, "Pub") && sendButton(topic), may(rights, "Create") && editButton(topic),
  ...may(rights, "Delete") ? [purgeButton(topic), deleteButton(topic)] : []);
