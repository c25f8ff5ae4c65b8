// Whether a consumer group is well: its state, and its lag over time.
import { lineChart } from "./charts.js";
import { t } from "./language.js";
import { badge, count, duration, h, href } from "./ui.js";

/**
 * The worst first, as in admin/findings/applications/group_state.c.
 * @type {Record<string, [label: string, tone: Tone, meaning: string]>}
 */
const STATES = {
  "blocked": [t`Blocked`, "bad", t`The broker rejects its requests for messages, or a topic has queues that are not readable.`],
  "stuck": [t`Stuck`, "bad", t`Messages wait in queues that make no progress.`],
  "failing": [t`Failing`, "bad", t`Its consumers fail on most messages.`],
  "misconfigured": [t`Misconfigured`, "bad", t`Messages may be skipped, repeated or out of order.`],
  "unattended": [t`Unattended`, "", t`Messages wait, and no consumer is connected.`],
  "lagging": [t`Lagging`, "", t`Some messages have waited for a while.`],
  "dead-letters": [t`Has dead letters`, "warn", t`Some messages have used up their retries.`],
  "warning": [t`Warning`, "warn", t`A finding needs attention.`],
  "retrying": [t`Retrying`, "warn", t`Some messages have failed, and will be delivered again.`],
  "unknown": [t`Unknown`, "", t`It could not be checked in every broker group.`],
  "online": [t`Online`, "", t`Its consumers are connected, but their progress is not known.`],
  "healthy": [t`Healthy`, "good", t`Its consumers are connected and keep up.`],
  "offline": [t`Offline`, "", t`No consumer of this group is connected.`],
};

/**
 * Messages also wait for a batch job or a long task, so that alone is shown as a plain fact.
 * @param {GroupHealth} group @returns {[label: string, tone: Tone, meaning: string]}
 */
function describe({ state, findings = [] }) {
  const [label, , meaning] = STATES[state];
  const behind = findings.some(({ code }) => code === "consumer-lag" || code === "queue-hot");
  const warns = behind || findings.some(({ severity }) => severity !== "note");
  if (!warns || (state !== "lagging" && state !== "unattended")) return STATES[state];
  return [label, "warn", behind && state === "lagging" ? t`Its consumers do not keep up.` : meaning];
}

/** @param {GroupHealth} group */
export function stateBadge(group) {
  const [label, tone, title] = describe(group);
  return Object.assign(badge(label, tone), { title });
}

/** @param {GroupHealth} group */
export function verdict(group) {
  const [label, tone, meaning] = describe(group);
  return h("p", `banner row verdict ${tone || "card"}`, h("strong", {}, label), meaning);
}

/** Links that narrow the list to one state, or widen it again. @param {Route} route @param {Record<string, number>} counts */
export function stateLinks({ query }, counts) {
  const links = Object.entries(STATES).filter(([state]) => counts[state] || state === query.state)
    .map(([state, [label, tone, title]]) => h("a", {
      className: `badge ${tone}`, title, ariaCurrent: state === query.state ? "true" : null,
      href: href("groups", "", { ...query, page: undefined, state: state === query.state ? undefined : state }),
    }, `${label} ${count(counts[state] ?? 0)}`));
  return links.length > 0 && h("div", "row states", ...links);
}

/** @param {number | undefined} ms */
export const age = (ms) => ms ? duration(ms) : "–";

/** A count that should be zero. @param {number | undefined} value */
export const backlog = (value) => value ? h("strong", {}, count(value)) : h("span", "muted", count(value));

/** @param {ConsumerGroup} group @param {AbortSignal} signal */
export function lagChart({ lagHistory = [], lag }, signal) {
  const points = lagHistory.map(([time, value]) => ({ time, lag: value }));
  points.push({ time: Math.max(Date.now(), points.at(-1)?.time ?? 0), lag });
  const chart = lineChart(t`Lag over time (messages)`, [[t`Lag`, "lag"]], signal, () => points);
  chart.draw();
  return chart.element;
}
