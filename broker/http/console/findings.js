// The words of a finding. The API gives them in English; Chinese is made from the evidence.
import { chinese, term } from "./language.js";
import { duration, timeText } from "./ui.js";
import { APPLICATION_FINDINGS } from "./zh-applications.js";
import { CLUSTER_FINDINGS } from "./zh-cluster.js";

const TEMPLATES = new Map(Object.entries({ ...CLUSTER_FINDINGS, ...APPLICATION_FINDINGS }));
const ITEMS_SHOWN = 8;
const TERMS = ["kind", "state"]; // Members whose values are words of the API, not names.

/** @param {string} name @param {Evidence[string] | undefined} value @returns {string} */
function show(name, value) {
  if (Array.isArray(value)) {
    return value.slice(0, ITEMS_SHOWN).map((item) => show(name, item)).join("、") +
      (value.length > ITEMS_SHOWN ? "…" : "");
  }
  if (typeof value === "number") {
    return (/Time$/).test(name) ? timeText(value)
      : (/Ms$/).test(name) ? duration(value) : String(value);
  }
  return typeof value !== "string" ? "" : TERMS.includes(name) ? term(value) : value;
}

/** A value as one argument of a command. @param {string} word */
const argument = (word) => !/^(?!-)[\w%.,@|-]*$/.test(word) ? "NAME" : word.includes("|") ? `'${word}'` : word;

/**
 * As in admin/findings/base/template.h. One pass, so evidence is never read as a template.
 * @param {string} template @param {Evidence} evidence @param {boolean} hasCommands @returns {string}
 */
function fill(template, evidence, hasCommands) {
  return template.replace(/\[([^\]]*)\]|\{(\w+)\}/g, (_, section, name, at) => {
    if (name) {
      const inCommand = hasCommands && template.slice(0, at).split("`").length % 2 === 0;
      return inCommand ? argument(show(name, evidence[name])) : show(name, evidence[name]);
    }
    const filled = [...section.matchAll(/\{(\w+)\}/g)]
      .every(([, each]) => evidence[each] === true || show(each, evidence[each]) !== "");
    return filled ? fill(section, evidence, hasCommands) : "";
  });
}

/** A client's name could otherwise reverse the text after it. @param {string} text */
const masked = (text) => text.replace(/[\u202A-\u202E\u2066-\u2069]/g, "?");

/** A code of a later release stays English. @param {Finding} finding */
export function wordsOf({ code, evidence, detail, remedy }) {
  const templates = chinese && TEMPLATES.get(code);
  return {
    detail: masked(templates ? fill(templates[0], evidence, false) : detail),
    remedy: masked(templates ? fill(templates[1], evidence, true) : remedy),
  };
}
