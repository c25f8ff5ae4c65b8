// The producers that are connected.
import { get } from "./api.js";
import { t } from "./language.js";
import {
  button, card, empty, h, heading, href, pager, paging, refresh, search, table, time, toolbar, twoLines,
} from "./ui.js";

/** @type {View} */
export async function producers(route) {
  const { filter } = route.query;
  const { items, total } = await get("producer/list", { filter, ...paging(route) });
  return [
    heading(t`Producers`, t`A producer is listed from its first heartbeat on.`, button(t`Refresh`, refresh)),
    card("", toolbar({}, search(route, "filter", t`Producer group`)),
      table(items, [
        [t`Producer group`, ({ producerGroup }) => h("strong", "wrap", producerGroup)],
        [t`Client id`, (row) => twoLines(h("code", "wrap", row.clientId), `${row.clientAddr} · ${row.language}`)],
        [t`Broker groups`, ({ brokers }) => brokers.join(", ")],
        [t`Last heartbeat`, ({ heartbeatTime }) => time(heartbeatTime)],
        ["", ({ producerGroup }) =>
          h("a", { className: "button", href: href("transactions", "", { producers: producerGroup }) }, t`Transactions`),
        "number"],
      ], filter ? empty(t`No matching groups`, t`Try a shorter part of the name.`)
        : empty(t`No producers`, t`No producer is connected.`)),
      pager(route, total)),
  ];
}
