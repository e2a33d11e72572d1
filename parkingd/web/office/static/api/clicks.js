/**
 * One click is one request. Its `Idempotency-Key` is kept until its outcome is known, and the same
 * click gets the same key until then.
 *
 * The browser stores the key before the request leaves, so it survives a reload. Another node's own
 * address has another storage, so the link to it carries the keys. Neither has the arguments: a
 * click is recognised by their hash. So no plate is stored, and no link can cause a request.
 */

/**
 * @typedef {object} Click
 * @property {string} id The hash of its verb and arguments.
 * @property {string} key
 * @property {string} verb
 * @property {number} gate 0 for none.
 * @property {number} atMs By the browser's clock.
 * @property {boolean} [isSeen] The person has closed the message about it.
 */
/**
 * @typedef {Click & {noticedMs: number, isRecorded?: boolean}} UnknownClick `noticedMs` is when the
 *   page gave up, by `performance.now`.
 */

const PREFIX = "parkingd-click-";
const IN_LINK = "&clicks=";
/** After this time, the same click is meant as a new action. */
const KEPT_MS = 3_600_000;

/** @type {Map<string, UnknownClick>} The clicks that the page reports, by id. */
const reported = new Map();

export const unknownClicks = () => [...reported.values()];

/**
 * Sends a request under the key of its click.
 * @param {string} verb
 * @param {Record<string, unknown>} args
 * @param {(key: string) => Promise<import("./types.js").Change>} send
 */
export async function sendOnce(verb, args, send) {
  const id = await hashOf(verb, args);
  const earlier = storedClicks().find((it) => it.id === id);
  // A denial is let in only once. So this key is the same at any address, even without a link.
  const fresh = verb === "let_in" && args.denied ? id : crypto.randomUUID().replaceAll("-", "");
  const { key, atMs } = earlier ?? { key: fresh, atMs: Date.now() };
  const click = { id, key, verb, gate: Number(args.gate ?? 0), atMs };
  store(click);
  reported.delete(id);
  try {
    const answer = await send(key);
    forget(click);
    const wasDone = earlier && answer.warnings?.includes("repeated");
    return wasDone ? { ...answer, was_done: true } : answer;
  } catch (error) {
    // A refusal of the session says nothing about the earlier attempt.
    const isUnheard = earlier && [401, 403].includes(Object(error).status);
    if (isUnheard || isUndecided(Object(error))) {
      reported.set(id, { ...click, noticedMs: performance.now() });
      Object(error).isReported = true;
    } else forget(click);
    throw error;
  }
}

/**
 * Ends the message about a click. Its key stays, unless the click is known to be recorded.
 * @param {UnknownClick} click
 */
export function acknowledge({ noticedMs: _, isRecorded, ...click }) {
  reported.delete(click.id);
  if (isRecorded) forget(click);
  else store({ ...click, isSeen: true });
}

/** @param {string} url That of another node's office. */
export function linkWithClicks(url) {
  const clicks = storedClicks();
  const carried = clicks.length > 0 ? IN_LINK + encodeURIComponent(JSON.stringify(clicks)) : "";
  return `${url}${location.hash || "#gates"}${carried}`;
}

/** Takes over the clicks of the link and of an earlier page. Call it before the address is read. */
export function resumeClicks() {
  const [hash = "", carried] = location.hash.split(IN_LINK);
  if (carried !== undefined) {
    history.replaceState(null, "", hash);
    for (const click of clicksIn(new URLSearchParams(`it=${carried}`).get("it"))) store(click);
  }
  for (const click of storedClicks())
    if (!click.isSeen) reported.set(click.id, { ...click, noticedMs: 0 });
}

/** @param {{status: number, code: string}} error Only a refusal or the relay's result decides. */
function isUndecided({ status, code }) {
  return code === "no_answer" || (status >= 500 && code !== "barrier_failed");
}

/**
 * @param {string} verb
 * @param {Record<string, unknown>} args The reason does not count, because it may be typed anew.
 */
async function hashOf(verb, { reason: _, ...args }) {
  const text = new TextEncoder().encode(JSON.stringify([verb, args]));
  const bytes = new Uint8Array(await crypto.subtle.digest("SHA-256", text), 0, 16);
  return Array.from(bytes, (it) => it.toString(16).padStart(2, "0")).join("");
}

/** Each click has an item of its own, so that two tabs overwrite nothing. Expired items go. */
function storedClicks() {
  const names = Object.keys(localStorage).filter((it) => it.startsWith(PREFIX));
  return names.flatMap((name) => {
    const clicks = clicksIn(localStorage.getItem(name));
    if (clicks.length === 0) localStorage.removeItem(name);
    return clicks;
  });
}

/**
 * The valid and recent clicks in a JSON array, which anybody may have written.
 * @param {string | null} json
 * @returns {Click[]}
 */
function clicksIn(json) {
  const isHex = (/** @type {unknown} */ it) => typeof it === "string" && /^[\da-f]{32}$/.test(it);
  try {
    /** @type {Click[]} */
    const clicks = JSON.parse(json ?? "");
    return clicks
      .filter((it) => isHex(it.id) && isHex(it.key) && Math.abs(Date.now() - it.atMs) < KEPT_MS)
      .map(({ id, key, verb, gate, atMs, isSeen }) => {
        const numbers = { gate: Number(gate) || 0, atMs: Number(atMs) };
        return { id, key, verb: String(verb), ...numbers, isSeen: Boolean(isSeen) };
      });
  } catch {
    return [];
  }
}

/** @param {Click} click */
function store(click) {
  localStorage.setItem(PREFIX + click.id, JSON.stringify([click]));
}

/** @param {Click} click */
function forget({ id }) {
  localStorage.removeItem(PREFIX + id);
}
