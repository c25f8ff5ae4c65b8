// How far each group's backup has come.
import { get } from "./api.js";
import { t, term } from "./language.js";
import {
  badge, banner, button, bytes, card, duration, empty, h, heading, refresh, table, time, twoLines,
} from "./ui.js";

/** @type {View} */
export async function archive() {
  const { items } = await get("backup/status");
  const used = items.some(({ health }) => health !== "no archive");
  return [
    heading(t`Archive`, t`Each group's leader copies its log and checkpoints there.`, button(t`Refresh`, refresh)),
    ...items.map(({ group, error }) => error && banner(`${group}: ${error}`, "bad")),
    card("", table(used ? items : [], [
      [t`Group`, ({ group }) => h("strong", {}, group)],
      [t`Health`, ({ health, failing }) =>
        health === "ok" ? badge(t`Healthy`, "good") : badge(term(health), failing ? "bad" : "warn")],
      [t`Restorable from`, ({ restorable, oldestTime = 0 }) => restorable ? time(oldestTime) : "–"],
      [t`Last gap`, ({ gapTime = 0 }) => time(gapTime)],
      [t`Not yet archived`, ({ lagMs, lagBytes }) => twoLines(bytes(lagBytes), lagMs ? duration(lagMs) : ""), "number"],
      [t`Size`, (row) => bytes(row.bytes), "number"],
    ], empty(t`No archive`, t`Set archiveUrl to keep a backup and long history in object storage.`))),
  ];
}
