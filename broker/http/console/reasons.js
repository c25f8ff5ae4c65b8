// Why a transaction or a message is in its state. The API says it in English clauses.
import { chinese, term } from "./language.js";
import { capitalize, spanText } from "./ui.js";
import { CLAUSES } from "./zh.js";

const PATTERNS = Object.entries(chinese ? CLAUSES : {}).map(([english, text]) =>
  ({ pattern: new RegExp(`^${english.replace(/[|.()]/g, "\\$&").replaceAll("{}", "(.+?)")}$`), text }));

/** A clause of a later release stays English. @param {string} clause */
function translate(clause) {
  for (const { pattern, text } of PATTERNS) {
    const values = pattern.exec(clause)?.slice(1);
    if (values) {
      return text.replace(/\{(\d)(:term|:span)?\}/g, (_, index, kind) =>
        kind === ":term" ? term(values[index]) : kind ? spanText(values[index]) : values[index]);
    }
  }
  return clause;
}

/** A name at its beginning keeps its case. @param {string} text */
export const reason = (text = "") => chinese ? text.split("; ").map(translate).join("；")
  : (/^[a-z]+([:;,]? |$)/).test(text) ? capitalize(text) : text;
