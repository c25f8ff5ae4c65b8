// Quotas and their use.
import { get } from "./api.js";
import { badge, button, card, count, empty, h, heading, pager, paging, refresh, table, twoLines } from "./ui.js";

const SCOPES = { user: "User", topic: "Topic", group: "Consumer group" };
const NEARLY = 0.9;

/** @param {Quota} quota */
function use({ value, used }) {
  if (used === undefined || typeof value !== "number") return "–";
  return h("span", {}, used > 0 && used >= NEARLY * value && badge("At the limit", "warn"), ` ${count(used)}`);
}

/** @type {View} */
export async function quotas(route) {
  const { items, total } = await get("quota/list", paging(route));
  return [
    heading("Quotas", "Each broker group enforces a limit by itself. Rates are per second.",
      button("Refresh", refresh)),
    card("", table(items, [
      ["Applies to", ({ scope, name }) => twoLines(name || "Default", SCOPES[scope])],
      ["Limit", ({ limit, name, source }) => twoLines(limit, name && source === "default" && "From the default")],
      ["Value", ({ value }) => typeof value === "number" ? count(value) : "Unlimited", "number"],
      ["Highest use", use, "number"],
      ["Delayed", ({ delayed }) => count(delayed), "number"],
      ["Rejected", ({ rejected }) => count(rejected), "number"],
    ], empty("No quotas", "Set one with raftmq quota set.")), pager(route, total)),
  ];
}
