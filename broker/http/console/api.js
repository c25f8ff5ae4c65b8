// Calls to the JSON API.
import { t, term } from "./language.js";

/** @type {Session} */
export const session = {
  cluster: "", node: 0, version: "", accessControl: false, user: "", restricted: false,
};

export class ApiError extends Error {
  /** @param {number} status 0 if the node did not respond. @param {string} message */
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

/** A query string without the empty values. @param {Params} params */
export function encode(params) {
  const given = Object.entries(params).filter(([, value]) => value !== undefined && value !== "");
  const text = new URLSearchParams(given.map(([name, value]) => [name, String(value)])).toString();
  return text && `?${text}`;
}

/**
 * What the latest response of each endpoint has left out, since the view was opened.
 * @type {Map<string, Caveat>}
 */
export let caveats = new Map();

/** Responses that are still under way then count for nothing. */
export function forgetCaveats() {
  caveats = new Map();
}

/** @param {string} path @param {RequestInit} options */
async function call(path, options) {
  const noted = caveats;
  let response, result;
  try {
    response = await fetch(`api/v1/${path}`, options);
    result = await response.json();
  } catch {
    throw new ApiError(0, options.method
      ? t`This node did not respond. The action may or may not have taken effect.`
      : t`This node does not respond. Any other node serves the same console.`);
  }
  if (response.status === 401 && session.user) {
    session.user = "";
    window.dispatchEvent(new Event("refresh"));
  }
  if (!response.ok) throw new ApiError(response.status, result.error);
  noted.set(options.method ? "action" : path.split("?")[0], { missing: result.missing, notice: result.notice });
  window.dispatchEvent(new Event("caveat"));
  return result;
}

/**
 * @template {keyof Results} Path
 * @param {Path} path @param {Params} params
 * @returns {Promise<Results[Path]>}
 */
export function get(path, params = {}) {
  return call(path + encode(params), { signal: AbortSignal.timeout(30000) });
}

/**
 * @param {string} path @param {Params} params
 * @returns {Promise<Outcome>}
 */
export function post(path, params = {}) {
  const headers = { "Content-Type": "application/json" };
  return call(path, { method: "POST", headers, body: JSON.stringify(params) });
}

/** For `catch`: turns "not found" into undefined. @param {unknown} error @returns {undefined} */
export function absent(error) {
  if (!(error instanceof ApiError && error.status === 404)) throw error;
}

/** An error as a sentence. @param {unknown} error */
export function explain(error) {
  const text = error instanceof Error ? error.message : String(error);
  return /^[a-z]+ /.test(text) ? term(text) : text;
}
