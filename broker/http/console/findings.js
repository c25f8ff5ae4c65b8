// The words of a finding. The API gives them in English; Chinese is made from the evidence.
import { chinese, term } from "./language.js";
import { duration } from "./ui.js";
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
    return (/Time$/).test(name) ? new Date(value).toLocaleString("sv")
      : (/Ms$/).test(name) ? duration(value) : String(value);
  }
  return typeof value !== "string" ? "" : TERMS.includes(name) ? term(value) : value;
}

/**
 * As template_fill() in admin/findings/template.h. One pass, so evidence is never read as a template.
 * @param {string} template @param {Evidence} evidence @returns {string}
 */
function fill(template, evidence) {
  return template.replace(/\[([^\]]*)\]|\{(\w+)\}/g, (_, section, name) => {
    if (name) return show(name, evidence[name]);
    const filled = [...section.matchAll(/\{(\w+)\}/g)]
      .every(([, each]) => evidence[each] === true || show(each, evidence[each]) !== "");
    return filled ? fill(section, evidence) : "";
  });
}

/** A code of a later release stays English. @param {Finding} finding */
export function wordsOf({ code, evidence, detail, remedy }) {
  const templates = chinese && TEMPLATES.get(code);
  return templates ? { detail: fill(templates[0], evidence), remedy: fill(templates[1], evidence) }
    : { detail, remedy };
}
