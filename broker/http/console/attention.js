// The findings of the status and of doctor, for the top of the overview and of other pages.
import { ApiError, explain, get } from "./api.js";
import { blockerRows } from "./blockers.js";
import { wordsOf } from "./findings.js";
import { t } from "./language.js";
import { viewer } from "./rights.js";
import { badge, card, every, h, href, update } from "./ui.js";

const DOCTOR_MS = 30000;
const FINDINGS_SHOWN = 3;

/** @type {Record<Finding["severity"], [string, Tone]>} */
const SEVERITIES = {
  critical: [t`Critical`, "bad"], problem: [t`Problem`, "bad"],
  warning: [t`Warning`, "warn"], note: [t`Note`, ""],
};
const ORDER = Object.keys(SEVERITIES);

/** The page on which an operator can act. @param {Finding} finding */
function targetOf({ code, check, evidence }) {
  if (code === "unfinished-lost") return ""; // The work is gone, and its group may be too.
  const group = String(evidence.group ?? "");
  const state = ["transactions-contradicted", "transactions-unproven"].includes(code) ? "contradicted"
    : ["transactions-expired", "commits-halted", "unfinished-at-risk"].includes(code) ? "expired" : "pending";
  if (check === "transactions" || code.startsWith("transactions-") || evidence.producerGroup) {
    return href("transactions", "", { state });
  }
  if (check !== "application" && typeof evidence.node === "number") return href("nodes", String(evidence.node));
  if (check !== "application") return evidence.node || evidence.groups ? href("nodes") : "";
  const letters = code === "dead-letters" || evidence.ofDeadLetters;
  return group ? href(letters && !viewer.sections ? "dead-letters" : "groups", group) : "";
}

/** Commands stand between backquotes. @param {string} text */
const withCode = (text) => text.split("`").map((part, index) => index % 2 ? h("code", {}, part) : part);

/** @param {string} label @param {Tone} tone @param {...(Node | string)} content */
const row = (label, tone, ...content) =>
  h("li", {}, h("span", {}, badge(label, tone)), h("div", "wrap", ...content));

/** Names the button instead of the command that it runs. @param {string} remedy @param {string} label */
const withButton = (remedy, label) => remedy.replace(/`raftmq offset skip [^`]*`/g, () => t`the button “${label}”`);

/** @param {Finding} finding @param {string[]} skippable */
function findingRow(finding, skippable = []) {
  const { detail, remedy } = wordsOf(finding);
  const target = targetOf(finding);
  const elsewhere = target && target !== location.hash.split("?")[0];
  const blockers = blockerRows(finding, skippable);
  const skip = blockers.map((each) => each.querySelector("button")?.textContent).find(Boolean);
  const element = row(...SEVERITIES[finding.severity], elsewhere ? h("a", { href: target }, detail) : detail,
    h("small", {}, ...withCode(skip ? withButton(remedy, skip) : remedy)),
    ...blockers);
  element.title = finding.code;
  return element;
}

/** @param {Finding} finding */
const keyOf = ({ code, subject }) => `${code}/${subject}`;

/**
 * The findings about one consumer group or topic; nothing if there are none.
 * @param {Finding[]} findings @param {string[]} skippable The topics whose blocking messages get a button.
 */
export function findingsCard(findings, skippable = []) {
  const rows = findings.map((finding) => findingRow(finding, skippable));
  const rest = rows.splice(FINDINGS_SHOWN);
  return rows.length > 0 && card(t`Needs attention`, h("ul", "concerns", ...rows),
    rest.length > 0 && h("details", {}, h("summary", "pager", t`Show more`), h("ul", "concerns", ...rest)));
}

/**
 * Doctor runs after the page has appeared.
 * @param {AbortSignal} signal @param {(finding: Finding) => boolean} concerns @param {string} allClear
 */
export function attention(signal, concerns = () => true,
  allClear = t`Nothing is wrong with the cluster or its applications.`) {
  const list = h("ul", "concerns");
  /** @type {Finding[]} */
  let current = [];
  /** @type {Finding[] | undefined} Those that the status cannot find. */
  let measured;
  /** @type {HTMLLIElement | undefined} */
  let failure;

  function draw() {
    const all = [...new Map([...measured ?? [], ...current].map((each) => [keyOf(each), each])).values()];
    const rows = all.filter(concerns)
      .sort((a, b) => ORDER.indexOf(a.severity) - ORDER.indexOf(b.severity)).map((finding) => findingRow(finding));
    if (failure) rows.push(failure);
    else if (!measured) rows.push(h("li", "muted", t`Checking…`));
    if (rows.length === 0) rows.push(row(t`All clear`, "good", allClear));
    // Rebuilding unchanged rows would drop a text selection or a click in progress.
    if (rows.map((each) => each.textContent).join("") !== list.textContent) update(list, ...rows);
  }

  async function measure() {
    // Doctor measures every disk, so it runs again only to see whether its findings have gone.
    if (measured?.length === 0) return;
    try {
      const { items } = await get("doctor");
      measured = /** @type {Finding[]} */ (items.filter((each) => each.measured));
      failure = undefined;
    } catch (error) {
      failure = row(t`Doctor`, error instanceof ApiError && error.status === 403 ? "" : "warn",
        t`This could not be checked.`, h("small", {}, explain(error)));
    }
    draw();
  }

  measure().then(() => every(DOCTOR_MS, signal, measure));
  return {
    element: card(t`Needs attention`, list),
    /** @param {BrokerGroup[]} groups */
    show(groups) {
      current = groups.flatMap((group) => group.findings ?? []);
      draw();
    },
  };
}
