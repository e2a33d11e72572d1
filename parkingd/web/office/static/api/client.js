/** Requests to the HTTP API of the node that served the page. */

/** A write is repeated with the same `Idempotency-Key` for this long after the click. */
const REPEAT_MS = 5000;
const ATTEMPT_MS = 2000;
const PAUSE_MS = 250;
const PATIENT_MS = 20_000;

/** After these errors a request may succeed when it is repeated, here or at another node. */
const TRANSIENT = ["no_answer", "not_ready", "draining", "timed_out", "overloaded", "no_majority"];

/** These verbs take no key, because a repeat changes nothing. */
const WITHOUT_KEY = ["list_add", "list_remove"];

/** An `Error` document of the API, or the code `no_answer`. */
export class RequestError extends Error {
  /**
   * @param {number} status
   * @param {{code?: string, reason?: string, hint?: string}} document
   */
  constructor(status, { code = "no_answer", reason = "", hint = "" }) {
    super(reason);
    this.status = status;
    this.code = code;
    this.hint = hint;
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
    const signal = AbortSignal.timeout(timeoutMs);
    const response = await fetch(`v1/${path}`, { ...init, headers, signal });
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
 * @template {keyof import("./documents.js").Reads} Verb
 * @param {Verb} verb
 * @param {Record<string, string>} [args]
 * @param {number} [timeoutMs]
 */
export function get(verb, args = {}, timeoutMs = PATIENT_MS) {
  const query = String(new URLSearchParams(args));
  const answer = request(query ? `${verb}?${query}` : verb, {}, timeoutMs);
  return /** @type {Promise<import("./documents.js").Reads[Verb]>} */ (answer);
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
 * @template {keyof import("./documents.js").Writes} Verb
 * @param {Verb} verb
 * @param {object} args
 */
export function post(verb, args) {
  const answer = request(verb, write(args), PATIENT_MS);
  return /** @type {Promise<import("./documents.js").Writes[Verb]>} */ (answer);
}

/**
 * Makes a change, and repeats the request while the shared address moves to another node.
 * @param {string} verb
 * @param {object} args
 */
export async function change(verb, args) {
  const init = write(
    args,
    WITHOUT_KEY.includes(verb) ? {} : { "Idempotency-Key": crypto.randomUUID() },
  );
  const untilMs = performance.now() + REPEAT_MS;
  for (;;) {
    const isLast = performance.now() + ATTEMPT_MS + PAUSE_MS >= untilMs;
    try {
      const answer = await request(verb, init, isLast ? PATIENT_MS : ATTEMPT_MS);
      return /** @type {import("./documents.js").Change} */ (answer);
    } catch (error) {
      const isTransient = error instanceof RequestError && TRANSIENT.includes(error.code);
      if (!isTransient || performance.now() + PAUSE_MS >= untilMs) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
}
