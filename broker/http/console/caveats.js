// Says what the responses behind a page or a dry run have left out, so that no page can forget to.
import { caveats, explain } from "./api.js";
import { t } from "./language.js";
import { banner, fill, h } from "./ui.js";

/** Their warnings repeat their rows. */
const SELF_EXPLAINING = ["cluster/status", "doctor", "backup/status", "migrate/status"];

/** @param {Caveat[]} found */
function banners(found) {
  const missing = [...new Set(found.flatMap((caveat) => caveat.missing ?? []))].sort();
  const notices = new Set(found.flatMap(({ notice }) => notice?.split("\n") ?? []).map(explain));
  const lines = missing.length > 0
    ? [t`Incomplete: no response from ${missing.join(", ")}. Their part is not shown.`, ...notices] : [...notices];
  return lines.length > 0 && banner(lines.join("\n"), missing.length > 0 ? "bad" : "warn");
}

/** Of the last action or dry run. */
export const actionCaveat = () => banners([caveats.get("action") ?? {}]);

/** Keeps itself up to date. */
export const pageCaveat = h("div", { id: "caveat", hidden: true });

export function showCaveats() {
  const content = banners([...caveats].filter(([path]) => path !== "action")
    .map(([path, caveat]) => SELF_EXPLAINING.includes(path) ? { missing: caveat.missing } : caveat));
  pageCaveat.hidden = !content;
  if (content && content.textContent !== pageCaveat.textContent) fill(pageCaveat, content);
}
