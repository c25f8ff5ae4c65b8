// What needs an operator's attention, for the top of the overview.
import { ApiError, explain, get } from "./api.js";
import { t } from "./language.js";
import { healthText } from "./replicas.js";
import { badge, capitalize, card, count, every, h, href, plural, sum, update } from "./ui.js";

const SHOWN = 3; // Of each kind.
const LAG_MIN = 100;
const REFRESH_MS = 30000;

/** @typedef {{tone: Tone, kind: string, text: string, target?: string, detail?: string}} Concern */

/** @param {BrokerGroup[]} groups @returns {Concern[]} */
function ofStatus(groups) {
  const expired = sum(groups.map((group) => group.expired ?? 0));
  /** @type {Concern[]} */
  const concerns = groups.filter((group) => !group.healthy).map((group) => ({
    tone: group.leader ? "warn" : "bad", kind: t`Replicas`, target: href("nodes"),
    text: `${group.group}: ${healthText(group.health).toLowerCase()}`,
  }));
  if (expired > 0) {
    concerns.push({
      tone: "bad", kind: t`Transactions`, text: plural(expired, t`expired transaction`),
      target: href("transactions", "", { state: "expired" }), detail: t`The broker has stopped checking.`,
    });
  }
  const contradicted = sum(groups.map((group) => group.contradicted ?? 0));
  if (contradicted > 0) {
    concerns.push({
      tone: "bad", kind: t`Transactions`, text: plural(contradicted, t`contradicted transaction`),
      target: href("transactions", "", { state: "contradicted" }), detail: t`A producer disagrees with the final outcome.`,
    });
  }
  return concerns;
}

/** @type {Record<string, () => Promise<Concern[]>>} */
const CHECKS = {
  async [t`Lag`]() {
    const { items } = await get("group/list", { sort: "lag", limit: SHOWN });
    return items.filter(({ lag = 0 }) => lag >= LAG_MIN).map(({ group, lag, online }) => ({
      tone: "warn", kind: t`Lag`, text: t`${group} is ${count(lag)} messages behind`,
      target: href("groups", group), detail: online ? "" : t`No consumer is connected.`,
    }));
  },
  async [t`Dead letters`]() {
    const { items } = await get("dlq/list");
    return items.sort((a, b) => b.letters - a.letters).slice(0, SHOWN).map(({ group, letters, exact }) => ({
      tone: "warn", kind: t`Dead letters`, target: href("dead-letters", group),
      text: exact ? t`${group} has ${plural(letters, t`dead letter`)}` : t`${group} has up to ${plural(letters, t`dead letter`)}`,
    }));
  },
  async [t`Doctor`]() {
    const { items } = await get("doctor");
    return items.filter(({ check, status }) => status === "problem" && check !== "health")
      .map(({ check, subject, detail, remedy }) => ({
        tone: "warn", kind: t`Doctor`, text: `${capitalize(check)}, ${subject}: ${detail}`, detail: remedy,
      }));
  },
};

/** @param {Concern} concern */
const row = ({ tone, kind, text, target, detail }) => h("li", {}, h("span", {}, badge(kind, tone)),
  h("div", "wrap", target ? h("a", { href: target }, text) : text, detail && h("small", {}, detail)));

/** The checks run one by one after the page has appeared. @param {AbortSignal} signal */
export function attention(signal) {
  const list = h("ul", "concerns");
  /** @type {Map<string, Concern[]>} */
  const found = new Map();
  /** @param {string} name @param {Concern[]} concerns */
  function note(name, concerns) {
    if (JSON.stringify(found.get(name)) === JSON.stringify(concerns)) return;
    found.set(name, concerns);
    const names = ["status", ...Object.keys(CHECKS)];
    const rows = names.flatMap((each) => found.get(each) ?? []).map(row);
    if (found.size < names.length) rows.push(h("li", "muted", t`Checking…`));
    update(list, ...rows.length > 0 ? rows : [row({
      tone: "good", kind: t`All clear`, text: t`No lag, dead letters, expired transactions or findings of doctor.`,
    })]);
  }
  async function check() {
    for (const [name, run] of Object.entries(CHECKS)) {
      if (signal.aborted) return;
      // Doctor measures every disk, so it runs again only to see whether its findings have gone.
      if (name === t`Doctor` && found.get(name)?.length === 0) continue;
      note(name, await run().catch((error) => [{
        tone: /** @type {Tone} */ (error instanceof ApiError && error.status === 403 ? "" : "warn"),
        kind: name, text: t`This could not be checked.`, detail: explain(error),
      }]));
    }
  }
  check().then(() => every(REFRESH_MS, signal, check));
  return {
    element: card(t`Needs attention`, list),
    /** @param {BrokerGroup[]} groups */
    show: (groups) => note("status", ofStatus(groups)),
  };
}
