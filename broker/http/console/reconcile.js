// Checks a pasted list of payments against what a consumer group has finished.
import { post } from "./api.js";
import { field, form } from "./dialogs.js";
import { t, term } from "./language.js";
import { reason } from "./reasons.js";
import { back, card, count, empty, fill, h, heading, href, stats, table, twoLines } from "./ui.js";

/** @param {string} topic @param {Outcome} outcome @returns {Child[]} */
const result = (topic, { counts = [], rows = [] }) => [
  stats(counts.map((part) => [term(part.fate), count(part.count)])),
  card("", table(rows, [
    [t`Keys`, ({ key, copies }) => twoLines(h("a", { href: href("messages", "", { topic, key }) }, key),
      copies > 1 && t`${count(copies)} copies`)],
    [t`Fate`, ({ fate, detail }) => twoLines(term(fate), reason(detail))],
    [t`Remedy`, ({ remedy }) => remedy ? h("code", "wrap", remedy) : "–"],
  ], empty(t`All are finished`, t`The group has consumed every payment in the list.`))),
];

/** @type {View} */
export async function reconcile({ query }) {
  const shown = h("div", "stack");
  return [
    heading(t`Reconcile`, back("messages", t`Messages`)),
    h("section", "card padded", form([
      h("div", "fields",
        field(t`Topic`, h("input", { name: "topic", required: true, value: query.topic ?? "" })),
        field(t`Consumer group`, h("input", { name: "group", required: true })),
        field(t`Column, if there are several`, h("input", { name: "column" }))),
      field(t`Keys or transaction ids, one on each line`, h("textarea", { name: "list", required: true, rows: 8 })),
    ], t`Reconcile`, async ({ topic, group, column, list }) => {
      fill(shown);
      fill(shown, ...result(topic, await post("message/reconcile", { topic, group, column: column || undefined, list })));
    })),
    shown,
  ];
}
