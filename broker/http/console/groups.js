// Consumer groups: state, lag, queue owners, members and settings.
import { absent, get, post } from "./api.js";
import { findingsCard } from "./attention.js";
import { skippableTopics } from "./blockers.js";
import { keptUntil } from "./deadline.js";
import { actionButton, field, given } from "./dialogs.js";
import { age, backlog, lagChart, stateBadge, stateLinks, verdict } from "./group-health.js";
import { t } from "./language.js";
import { reason } from "./reasons.js";
import { may, rightsOn, viewer } from "./rights.js";
import {
  back, badge, banner, button, card, count, empty, h, heading, href, link, pageOf, pager, paging, perSecond,
  refresh, search, select, sortLink, stats, sum, table, time, toolbar, twoLines,
} from "./ui.js";

const createButton = () => actionButton(t`Create group`, {
  title: t`Create consumer group`, style: "primary",
  effect: t`The consumer group is created on every broker group.`,
  fields: () => [
    field(t`Name`, h("input", { name: "group", required: true, autocomplete: "off" })),
    field(t`Retry limit`, h("input", { name: "max-retries", type: "number", min: "0", value: "16", required: true })),
    field(t`Order#consumption`, select("order", t`Order#consumption`, [["no-orderly", t`Concurrent`], ["orderly", t`Orderly`]])),
  ],
  async run({ order, ...values }) {
    // The endpoint also updates.
    const found = await get("group/describe", { group: values.group }).catch(absent);
    if (found && found.settings.length > 0) throw new Error(t`This consumer group already exists.`);
    await post("group/create", { ...values, [order]: true });
    return t`${values.group} was created.`;
  },
});

/** @type {[string, string][]} */
const ORDERS = [
  ["", t`Worst first`], ["name", t`By name`], ["finishRate", t`By finish rate`], ["lag", t`By lag`],
  ["lagMs", t`By oldest unread`], ["retriesWaiting", t`By retries`], ["deadLetters", t`By dead letters`],
];

/** @param {string[]} topics */
const topicNames = (topics = []) => topics.slice(0, 3).join(", ") + (topics.length > 3 ? ` +${topics.length - 3}` : "");

/** Their page needs a right on the cluster. @param {string} group @param {number | undefined} letters */
const deadLetters = (group, letters) => letters && !viewer.sections
  ? h("a", { href: href("dead-letters", group) }, count(letters)) : backlog(letters);

/** @type {View} */
export async function groups(route) {
  const { filter, sort, state } = route.query;
  const { items, total, states } = await get("group/list",
    { filter, state, sort: sort === "name" ? undefined : sort || "urgency", ...paging(route) });
  return [
    heading(t`Consumer groups`, viewer.sections
      ? t`The consumer groups on which you have a right. Figures and details need Get.`
      : t`Who consumes, and how far behind they are.`,
    h("div", "row", button(t`Refresh`, refresh),
      (!viewer.sections || items.some(({ rights }) => may(rights, "Create"))) && createButton())),
    stateLinks(route, states),
    card("", toolbar({ state }, search(route, "filter", t`Group name`),
      select("sort", t`Order`, ORDERS, sort)),
    table(items, [
      [sortLink(route, t`Group and topics`, "name"), (row) =>
        twoLines(may(row.rights, "Get") ? link("groups", row.group) : row.group, topicNames(row.topics))],
      [sortLink(route, t`State`, ""), (row) => h("div", "row state", stateBadge(row),
        row.brokers.some(({ enabled }) => !enabled) && badge(t`Disabled`, "warn"))],
      [t`Members`, (row) => count(row.memberCount), "number"],
      [sortLink(route, t`Finished`, "finishRate"), (row) => perSecond(row.finishRate), "number"],
      [sortLink(route, t`Lag`, "lag"), (row) => backlog(row.lag), "number"],
      [sortLink(route, t`Oldest unread`, "lagMs"), (row) => age(row.lag && row.lagMs), "number"],
      [sortLink(route, t`Retrying`, "retriesWaiting"), (row) => backlog(row.retriesWaiting), "number"],
      [sortLink(route, t`Dead letters`, "deadLetters"), (row) => deadLetters(row.group, row.deadLetters), "number"],
      [t`Last served`, (row) => time(row.lastServedTime ?? 0)],
    ], filter || state ? empty(t`No matching groups`, t`Try a shorter part of the name.`)
      : empty(t`No consumer groups`, t`A group appears here when its first consumer connects.`)),
    pager(route, total)),
  ];
}

/** @param {string[]} topics */
function resetFields(topics) {
  const moment = h("input", { name: "time", type: "datetime-local", step: "1" });
  const momentField = Object.assign(field(t`Local time`, moment), { hidden: true });
  const target = select("to", t`Reset to`,
    [["earliest", t`The oldest message`], ["latest", t`The end of each queue`], ["time", t`A point in time`]]);
  target.oninput = () => {
    moment.required = target.value === "time";
    momentField.hidden = !moment.required;
  };
  return [
    field(t`Topic`, select("topic", t`Topic`, topics.map((topic) => [topic, topic]))),
    field(t`Reset to`, target),
    momentField,
  ];
}

/** @param {string} group @param {string[]} topics */
function resetButton(group, topics) {
  /** @param {Record<string, string>} values @param {Params} more */
  const reset = ({ topic, to, time: moment }, more = {}) => post("offset/reset",
    { group, topic, [to]: to === "time" ? new Date(moment).getTime() : true, ...more });
  return topics.length > 0 && actionButton(t`Reset offsets`, {
    title: t`Reset offsets of ${group}`,
    effect: t`Moving back delivers messages again. Moving forward skips them.`,
    fields: () => resetFields(topics),
    preview: (values) => reset(values, { "dry-run": true }).then((result) => {
      const rows = /** @type {{replayed?: number, skipped?: number}[]} */ (result.items);
      return table([rows], [
        [t`Queues#count`, () => count(rows.length), "number"],
        [t`Delivered again`, () => count(sum(rows.map(({ replayed = 0 }) => replayed))), "number"],
        [t`Skipped`, () => count(sum(rows.map(({ skipped = 0 }) => skipped))), "number"],
      ]);
    }),
    run: (values) => reset(values).then(() => t`The offsets in ${values.topic} were reset.`),
  });
}

/** @param {string} group */
const editButton = (group) => actionButton(t`Edit`, {
  title: t`Edit ${group}`, effect: t`Empty fields stay as they are.`,
  fields: () => [
    field(t`Retry limit`, h("input", { name: "max-retries", type: "number", min: "0" })),
    field(t`Order#consumption`, select("order", t`Order#consumption`,
      [["", t`Unchanged`], ["orderly", t`Orderly`], ["no-orderly", t`Concurrent`]])),
    field(t`Attributes`, h("input", { name: "attributes", placeholder: "+key=value,-key" })),
  ],
  run: ({ order, ...values }) => post("group/create", { group, ...given(values), ...order && { [order]: true } })
    .then(() => t`${group} was changed.`),
});

/** @param {string} group @param {number} members */
const deleteButton = (group, members) => actionButton(t`Delete`, {
  title: t`Delete ${group}`, style: "danger",
  effect: t`The group and its offsets are deleted. This cannot be undone.`
    + (members > 0 ? ` ${t`Stop its consumers first, or they may create it again.`}` : ""),
  preview: () => post("group/delete", { group, "dry-run": true }).then(({ items }) =>
    table(items, [[t`Broker group`, (row) => row.broker], [t`Result`, (row) => reason(row.result)]])),
  async run() {
    await post("group/delete", { group });
    location.hash = href("groups");
    return t`${group} was deleted.`;
  },
});

/** @param {Route} route @param {ConsumerGroup} group */
function queuesCard(route, { queues, members }) {
  const addresses = new Map(members.map(({ clientId, clientAddr }) => [clientId, clientAddr]));
  return card(t`Queues, by lag`, table(pageOf(route, queues), [
    [t`Queue`, (queue) => twoLines(link("topics", queue.topic), `${queue.broker}:${queue.queue}`)],
    [t`Owner`, ({ owner }) => owner ? twoLines(h("code", "wrap", owner), addresses.get(owner)) : "–"],
    [t`Consumed up to`, (queue) => time(queue.consumedTime)],
    [t`Offset`, (queue) => twoLines(count(queue.consumed), t`of ${count(queue.end)}`), "number"],
    [t`Oldest unread`, ({ lagMs }) => age(lagMs), "number"],
    [t`Lag`, ({ lag }) => backlog(lag), "number"],
    [t`Kept until`, keptUntil],
    [t`Last served`, (queue) => time(queue.lastServedTime ?? 0)],
  ], empty(t`No offsets`, t`This group has not committed an offset.`)), pager(route, queues.length));
}

/** @param {ConsumerGroup} group */
const membersCard = ({ members, lag: max }) => card(t`Members`, table(members, [
  [t`Client id`, (member) => twoLines(h("code", "wrap", member.clientId), `${member.clientAddr} · ${member.language}`)],
  [t`Subscriptions`, ({ subscriptions, disagrees }) => !subscriptions ? "–" : h("div", "row",
    h("div", {}, ...Object.entries(subscriptions).map(([topic, expression]) =>
      h("p", "wrap", `${topic}: `, h("code", {}, expression)))),
    disagrees && badge(t`Disagrees`, "bad"))],
  [t`Queues#count`, ({ queueCount }) => count(queueCount), "number"],
  [t`Oldest unread`, ({ lagMs }) => age(lagMs), "number"],
  [t`Lag`, ({ lag }) => h("div", "row", backlog(lag),
    lag !== undefined && h("meter", { max: max || 1, value: lag, ariaHidden: "true" })), "number"],
], empty(t`No members`, t`No consumer of this group is connected.`)),
members.some(({ lag }) => lag === undefined) && h("small", "pager",
  t`Only a member that owns queues has a lag. Consumers that pop, as all gRPC consumers do, share their queues.`));

/** @param {ConsumerGroup} group */
const settingsCard = ({ settings }) => settings.length > 0 && card(t`Settings`, table(settings, [
  [t`Broker group`, ({ broker }) => broker],
  [t`State`, ({ enabled }) => enabled ? badge(t`Enabled`, "good") : badge(t`Disabled`, "warn")],
  [t`Order#consumption`, ({ orderly }) => orderly ? t`Orderly` : t`Concurrent`],
  [t`Attributes`, ({ attributes }) => h("code", "wrap", attributes || "–")],
  [t`Retry limit`, ({ retriesMax }) => count(retriesMax), "number"],
]));

/** @type {View} */
export async function group(route) {
  const found = await get("group/describe", { group: route.name });
  const rights = await rightsOn(`Group:${route.name}`);
  const skippable = may(rights, "Update") ? await skippableTopics(found.findings) : [];
  const { lag, lagMs, members, queues } = found;
  route.signal.throwIfAborted();
  members.sort((a, b) => (b.lag ?? 0) - (a.lag ?? 0));
  queues.sort((a, b) => b.lag - a.lag);
  const topics = [...new Set(queues.map((queue) => queue.topic))]
    .sort((a, b) => Number(a.startsWith("%")) - Number(b.startsWith("%")));
  return [
    heading(route.name, back("groups", t`Consumer groups`), h("div", "row", button(t`Refresh`, refresh),
      may(rights, "Create") && editButton(route.name), may(rights, "Update") && resetButton(route.name, topics),
      may(rights, "Delete") && deleteButton(route.name, members.length))),
    verdict(found),
    found.disagreeing > 0 && banner(t`The members' subscriptions disagree, so messages may be skipped.
      All consumers of a group must subscribe alike.`, "bad"),
    findingsCard(found.findings, skippable),
    stats([
      [t`Lag`, queues.length > 0 ? count(lag) : "–"], [t`In flight`, count(found.inFlight)],
      [t`Oldest unread`, age(lagMs)], [t`Members`, count(members.length)],
    ]),
    stats([
      [t`Delivered`, perSecond(found.consumeRate)], [t`Finished`, perSecond(found.finishRate)],
      [t`Failed`, perSecond(found.failRate)],
      [t`Retrying`, backlog(found.retriesWaiting)], [t`Dead letters`, deadLetters(route.name, found.deadLetters)],
    ]),
    queues.length > 0 && lagChart(found, route.signal),
    membersCard(found), queuesCard(route, found), settingsCard(found),
  ];
}
