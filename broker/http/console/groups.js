// Consumer groups: lag, members and resetting offsets.
import { absent, explain, get, post } from "./api.js";
import { actionButton, field } from "./dialogs.js";
import {
  back, badge, button, card, count, empty, fill, h, heading, link, pageOf, pager, paging, refresh,
  search, select, stats, table, time, toolbar,
} from "./ui.js";

/** @param {string} group @returns {Promise<ConsumerGroup>} */
const describe = async (group) =>
  await get("group/describe", { group }).catch(absent) ?? { lag: 0, members: [], queues: [] };

/**
 * Fills in the rows one by one, so that the list appears at once and the node is not flooded.
 * @param {{group: string, members: HTMLElement, lag: HTMLElement}[]} rows @param {AbortSignal} signal
 */
async function loadProgress(rows, signal) {
  for (const row of rows) {
    if (signal.aborted) return;
    try {
      const { members, lag, queues } = await describe(row.group);
      fill(row.members, members.length ? badge(`${members.length} online`, "good") : badge("Offline"));
      fill(row.lag, queues.length ? count(lag) : "–");
    } catch (error) {
      fill(row.members, Object.assign(badge("Unknown", "warn"), { title: explain(error) }));
      fill(row.lag, "–");
    }
  }
}

/** @type {View} */
export async function groups(route) {
  const { filter } = route.query;
  const { items, total } = await get("group/list", { filter, ...paging(route) });
  const rows = items.map((item) => ({ ...item, members: h("span", {}, "…"), lag: h("span", {}, "…") }));
  loadProgress(rows, route.signal);
  return [
    heading("Consumer groups", "Who consumes, and how far behind they are.", button("Refresh", refresh)),
    card("", toolbar({}, search(route, "filter", "Group name")),
      table(rows, [
        ["Group", (row) => link("groups", row.group)],
        ["Members", (row) => h("div", "row", row.members,
          row.brokers.some(({ enabled }) => !enabled) && badge("Disabled", "warn"))],
        ["Retry limit", (row) => [...new Set(row.brokers.map((each) => count(each.retriesMax)))].join(" / "),
          "number"],
        ["Lag", (row) => row.lag, "number"],
      ], filter ? empty("No matching groups", "Try a shorter part of the name.")
        : empty("No consumer groups", "A group appears here when its first consumer connects.")),
      pager(route, total)),
  ];
}

/** @param {string[]} topics */
function resetFields(topics) {
  const moment = h("input", { name: "time", type: "datetime-local", step: "1" });
  const momentField = Object.assign(field("Local time", moment), { hidden: true });
  const target = select("to", "Reset to",
    [["earliest", "The oldest message"], ["latest", "The end of each queue"], ["time", "A point in time"]]);
  target.onchange = () => {
    moment.required = target.value === "time";
    momentField.hidden = !moment.required;
  };
  return [
    field("Topic", select("topic", "Topic", topics.map((topic) => [topic, topic]))),
    field("Reset to", target),
    momentField,
  ];
}

/** @type {View} */
export async function group(route) {
  const { lag, members, queues } = await describe(route.name);
  queues.sort((a, b) => b.lag - a.lag);
  const topics = [...new Set(queues.map((queue) => queue.topic))]
    .sort((a, b) => Number(a.startsWith("%")) - Number(b.startsWith("%")));
  const max = Math.max(1, queues[0]?.lag ?? 0);
  return [
    heading(route.name, back("groups", "Consumer groups"), button("Refresh", refresh),
      topics.length > 0 && actionButton("Reset offsets", {
        title: `Reset offsets of ${route.name}`,
        effect: "Moving back delivers messages again. Moving forward skips them.",
        fields: () => resetFields(topics),
        run: ({ topic, to, time: moment }) => post("offset/reset", {
          group: route.name, topic, [to]: to === "time" ? new Date(moment).getTime() : true,
        }).then(() => `The offsets in ${topic} were reset.`),
      })),
    stats([["Lag", count(lag)], ["Members", count(members.length)], ["Topics", count(topics.length)]]),
    card("Members", table(members, [
      ["Client id", (member) => h("code", {}, member.clientId)],
      ["Address", (member) => member.clientAddr],
      ["Language", (member) => member.language],
    ], empty("No members", "No consumer of this group is connected."))),
    card("Queues", table(pageOf(route, queues), [
      ["Topic", (queue) => link("topics", queue.topic)],
      ["Queue", (queue) => `${queue.broker}:${queue.queue}`],
      ["Consumed up to", (queue) => time(queue.consumedTime)],
      ["Offset", (queue) => count(queue.consumed), "number"],
      ["End", (queue) => count(queue.end), "number"],
      ["Lag", (queue) => count(queue.lag), "number"],
      ["", (queue) => h("meter", { max, value: queue.lag, ariaHidden: "true" })],
    ], empty("No offsets", "No group of this name has committed an offset.")), pager(route, queues.length)),
  ];
}
