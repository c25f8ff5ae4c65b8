// The language of the interface. Only texts in the source are looked up, so a user's never is.
import { TERMS, TEXTS } from "./zh.js";

const preferred = navigator.languages.find((tag) => /^(en|zh)\b/.test(tag)) ?? "en";

export const chinese = (localStorage.getItem("language") ?? preferred).startsWith("zh");

/** Reloads, because modules translate their constants once. */
export function switchLanguage() {
  localStorage.setItem("language", chinese ? "en" : "zh");
  location.reload();
}

/** @param {Record<string, string>} table @param {string} key */
const find = (table, key) => chinese && Object.hasOwn(table, key) ? table[key] : undefined;

/**
 * Tags a text of the interface, which needs a line in zh.js. A line break counts as a space.
 * A final #word is not shown; it tells apart two meanings of one English text.
 * @param {readonly string[]} parts @param {(string | number | undefined)[]} values
 */
export function t(parts, ...values) {
  const key = parts.join("{}").replace(/\n\s*/g, " ");
  let next = 0;
  return (find(TEXTS, key) ?? key.replace(/#\w+$/, ""))
    .replace(/\{(\d?)\}/g, (_, index) => String(values[index ? Number(index) : next++]));
}

/** A word of the API, such as a state or a role. An unknown one stays English. @param {string} word */
export const term = (word) => find(TERMS, word) ?? word.charAt(0).toUpperCase() + word.slice(1);
