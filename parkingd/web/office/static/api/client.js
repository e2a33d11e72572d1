/** Requests to the HTTP API of the node that served the page. */

import { sendOnce } from "./clicks.js";

/** A write is repeated with the same `Idempotency-Key` for this long after the click. */
const REPEAT_MS = 5000;
const ATTEMPT_MS = 2000;
const PAUSE_MS = 250;
const PATIENT_MS = 20_000;
/** A small machine reads the journal of a busy month slowly. */
const GROUP_REPORT_MS = 120_000;

/** After these errors a request may succeed when it is repeated, here or at another node. */
const TRANSIENT = ["no_answer", "not_ready", "draining", "timed_out", "overloaded", "no_majority"];

/** These verbs take no key, because a repeat changes nothing. */
const WITHOUT_KEY = ["list_rows", "list_remove", "list_remove_expired"];

/** An `Error` document of the API, or the code `no_answer`. */
export class RequestError extends Error {
  /**
   * @param {number} status
   * @param {{code?: string, reason?: string, hint?: string,
   *   remark?: import("./documents.js").Remark}} document
   */
  constructor(status, { code = "no_answer", reason = "", hint = "", remark }) {
    super(reason);
    this.status = status;
    this.code = code;
    this.hint = hint;
    this.remark = remark;
    /** Whether the page reports the click as one with an unknown outcome. */
    this.isReported = false;
  }
}

/**
 * @param {string} path
 * @param {RequestInit} init
 * @param {number} timeoutMs
 * @returns {Promise<unknown>}
 */
async function request(path, init, timeoutMs) {
  let status = 0;
  let document;
  try {
    const headers = { "Parkingd-Page": "1", ...init.headers };
    const controller = new AbortController();
    for (const each of [init.signal, AbortSignal.timeout(timeoutMs)])
      each?.addEventListener("abort", () => controller.abort());
    const response = await fetch(`v1/${path}`, { ...init, headers, signal: controller.signal });
    status = response.status;
    if (response.ok && response.headers.get("Content-Type")?.startsWith("text/csv")) {
      return await response.blob();
    }
    document = await response.json();
  } catch {
    throw new RequestError(status, {});
  }
  if (status >= 400) throw new RequestError(status, document);
  return document;
}

/**
 * A hedged request. Silence may be a slow node, or a dead one whose address has moved. So the first
 * request stays open, copies go out beside it one at a time, and the first answer counts.
 * @param {string} path
 * @param {RequestInit} init
 * @param {number} repeatMs No copy is sent after this time.
 */
function hedged(path, init, repeatMs) {
  const controller = new AbortController();
  const untilMs = performance.now() + repeatMs;
  // With its cache, a browser would hold back a copy until the first request has ended.
  const send = (ms = PATIENT_MS) =>
    request(path, { ...init, cache: "no-store", signal: controller.signal }, ms);
  const first = send();
  const copies = async () => {
    await pause(ATTEMPT_MS);
    while (!controller.signal.aborted && performance.now() < untilMs) {
      try {
        return await send(performance.now() + ATTEMPT_MS < untilMs ? ATTEMPT_MS : PATIENT_MS);
      } catch (error) {
        if (!isTransient(error)) throw error;
      }
      await pause(PAUSE_MS);
    }
    return first;
  };
  return Promise.race([first, copies()]).finally(() => controller.abort());
}

const pause = (/** @type {number} */ ms) => new Promise((resolve) => setTimeout(resolve, ms));
export const isTransient = (/** @type {unknown} */ error) =>
  error instanceof RequestError && TRANSIENT.includes(error.code);

/**
 * @template {keyof import("./types.js").Reads} Verb
 * @param {Verb} verb
 * @param {Record<string, string>} [args]
 */
export function get(verb, args = {}) {
  const query = String(new URLSearchParams(args));
  const path = query ? `${verb}?${query}` : verb;
  const limitMs = verb === "group_report" ? GROUP_REPORT_MS : PATIENT_MS;
  const answer = verb === "office" ? hedged(path, {}, limitMs) : request(path, {}, limitMs);
  return /** @type {Promise<import("./types.js").Reads[Verb]>} */ (answer);
}

/**
 * @param {object} args
 * @param {Record<string, string>} [more] Further headers.
 */
function write(args, more) {
  const headers = { "Content-Type": "application/json", ...more };
  return { method: "POST", headers, body: JSON.stringify(args) };
}

/**
 * Sends a request once. This is for requests whose answer cannot be had again, such as a token.
 * @template {keyof import("./types.js").Writes} Verb
 * @param {Verb} verb
 * @param {object} args
 */
export function post(verb, args, timeoutMs = PATIENT_MS) {
  const answer = request(verb, write(args), timeoutMs);
  return /** @type {Promise<import("./types.js").Writes[Verb]>} */ (answer);
}

/**
 * Makes a change, and repeats the request while the shared address moves to another node.
 * @param {string} verb
 * @param {Record<string, unknown>} args
 */
export function change(verb, args) {
  if (WITHOUT_KEY.includes(verb)) return repeated(verb, write(args));
  return sendOnce(verb, args, (key) => repeated(verb, write(args, { "Idempotency-Key": key })));
}

/**
 * @param {string} verb
 * @param {RequestInit} init
 */
async function repeated(verb, init) {
  const untilMs = performance.now() + REPEAT_MS;
  for (;;) {
    try {
      const answer = await hedged(verb, init, untilMs - performance.now());
      return /** @type {import("./types.js").Change} */ (answer);
    } catch (error) {
      if (!isTransient(error) || performance.now() + PAUSE_MS >= untilMs) throw error;
    }
    await pause(PAUSE_MS);
  }
}
