// What the servers have rejected.
import { get } from "./api.js";
import { t } from "./language.js";
import { button, card, count, empty, h, heading, pager, paging, refresh, table, time, twoLines } from "./ui.js";

/** @type {View} */
export async function rejections(route) {
  const { items, total } = await get("rejection/list", paging(route));
  return [
    heading(t`Rejections`, t`What the servers have rejected since they started. Those that go on are also findings.`,
      button(t`Refresh`, refresh)),
    card("", table(items, [
      [t`Latest`, ({ lastTime }) => time(lastTime)],
      [t`Rejected`, (row) => count(row.count), "number"],
      [t`Request`, ({ request, port }) => twoLines(request, port)],
      [t`Reason`, ({ reason, error }) => twoLines(reason, h("span", "wrap", error))],
      [t`Topic and consumer group`, ({ topic, group }) =>
        twoLines(h("span", "wrap", topic ?? "–"), h("span", "wrap", group))],
      [t`Client`, ({ user, clients }) => twoLines(h("span", "wrap", user ?? "–"), clients.join(", "))],
    ], empty(t`No rejections`, t`The servers have rejected nothing.`)), pager(route, total)),
  ];
}
