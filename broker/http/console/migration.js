// Broker groups that mirror a source.
import { get } from "./api.js";
import { t, term } from "./language.js";
import { badge, banner, button, card, count, empty, heading, refresh, table, time, twoLines } from "./ui.js";

const MIB = 1024 * 1024;
const KINDS = { apache: "Apache RocketMQ", raftmq: "raftmq", "": "" };

/** @param {Mirror} mirror */
function phase({ phase: name, step, problems, promoted }) {
  const served = name === "done" || name === "finished";
  const tone = problems.length ? "bad" : served ? "good" : name === "stopped" ? "warn" : "accent";
  return twoLines(badge(promoted ? t`Promoted` : term(name), tone), step !== name && step);
}

/** @param {Mirror} mirror */
function speed({ bytesPerSecond, rate }) {
  if (bytesPerSecond === undefined) return "–";
  return twoLines((bytesPerSecond / MIB).toFixed(1), rate ? t`At most ${count(rate / MIB)}` : "");
}

/** @type {View} */
export async function migration() {
  const { items } = await get("migrate/status");
  return [
    heading(t`Migration`, t`Each mirror copies the source's broker of its name.`, button(t`Refresh`, refresh)),
    ...items.flatMap(({ broker, problems, warnings }) => [
      ...problems.map((text) => banner(`${broker}: ${text}`, "bad")),
      ...warnings.map((text) => banner(`${broker}: ${text}`, "warn")),
    ]),
    card("", table(items, [
      [t`Broker group`, ({ broker }) => broker],
      [t`Source#cluster`, ({ kind, master, source }) => twoLines(master || source || "–", KINDS[kind])],
      [t`Phase`, phase],
      [t`Copied`, ({ messages }) => count(messages), "number"],
      [t`Lag`, ({ lagMessages, lagMs }) =>
        twoLines(count(lagMessages), lagMs ? `${(lagMs / 1000).toFixed(1)} s` : ""), "number"],
      ["MiB/s", speed, "number"],
      [t`Newest message`, ({ lastStoreTime }) => lastStoreTime ? time(lastStoreTime) : "–"],
    ], empty(t`No mirrors`, t`Begin with raftmq migrate plan.`))),
  ];
}
