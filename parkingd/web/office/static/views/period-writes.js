/** The requests that change the periods of a known plate. */

import { change, get, RequestError } from "../api/client.js";
import { showRemarks } from "../app/actions.js";
import { h } from "../app/dom.js";
import { localMs, zoneName } from "../text/format.js";
import { endMs, periodsOf, periodsText, startMs } from "../text/periods.js";
import { remarksIn } from "../text/problems.js";
import { t } from "../text/translate.js";
import { endOfDayMs } from "./period-fields.js";

/** @typedef {import("../api/documents.js").ListedPlate} ListedPlate */
/** @typedef {import("../text/periods.js").Period} Period */
/** @typedef {import("../app/state.js").Values} Values */
/** @typedef {import("../api/documents.js").Change} Change */

/** The warnings whose facts the notice gives with dates. */
const SHOWN = ["dates_changed", "earlier_kept"];

/**
 * Writes the edited fields of a form.
 * @param {string} plate
 * @param {Values} edited
 * @param {{zone?: string | undefined, period?: number, replaces?: boolean, keepsRest?: boolean}} [how]
 *   `period` is the start of the period to edit, and `zone` the time zone that it has already.
 */
export function merge(plate, edited, { zone, period, replaces, keepsRest } = {}) {
  const { until, valid_from: from, days, hours } = edited;
  return change("list_add", {
    ...edited,
    plate,
    merge: true,
    until: until ? new Date(endOfDayMs(until)) : null,
    valid_from: from ? new Date(localMs(from)) : null,
    clear: ["until", "valid_from"].filter((name) => edited[name] === "").join() || null,
    zone: (days || hours) && !zone ? zoneName() : null,
    period: period === undefined ? undefined : new Date(period),
    replace: replaces || undefined,
    keep_rest: keepsRest || undefined,
  });
}

/**
 * Blocks a plate. If the block has dates, the ticket still applies before and after them.
 * @param {string} plate
 * @param {Values} fields
 */
export function block(plate, fields) {
  return merge(
    plate,
    { ...fields, access: "deny" },
    { keepsRest: Boolean(fields.valid_from || fields.until) },
  );
}

/**
 * Removes a plate, or only the stored period with this start.
 * @param {string} plate
 * @param {number} [period]
 */
export function remove(plate, period) {
  return removeIfListed({ plate, period: period && new Date(period) });
}

/**
 * Sends a `list_remove` whose plate or period may be gone already.
 * @param {Record<string, unknown>} removal
 * @returns {Promise<Change>}
 */
export async function removeIfListed(removal) {
  try {
    return await change("list_remove", removal);
  } catch (error) {
    if (error instanceof RequestError && error.code === "not_listed") return {};
    throw error;
  }
}

/**
 * The periods as they are stored, where a renewal is a period of its own.
 * @param {ListedPlate} entry
 */
export function partsOf(entry) {
  return entry.parts ?? periodsOf(entry);
}

/**
 * Ends a ticket with this day. It extends nothing, and lifts no block.
 * @param {ListedPlate} entry
 * @param {string} until
 */
export async function end(entry, until) {
  const limitMs = endOfDayMs(until);
  const parts = partsOf(entry);
  const last = parts.filter((it) => startMs(it) < limitMs).at(-1);
  const later = parts.filter((it) => startMs(it) >= limitMs && it.access === "allow");
  /** @type {Change} */
  let answer = {};
  for (const part of later.reverse()) answer = await remove(entry.plate, startMs(part));
  const isLonger = last?.access === "allow" && endMs(last) > limitMs;
  return isLonger ? merge(entry.plate, { until }, { period: startMs(last) }) : answer;
}

/**
 * All fields of a period except its dates.
 * @param {Period} period
 */
export function factsOf({ access, group, reason, holder, permit, days, hours, zone }) {
  return { access, group, reason, holder, permit, days, hours, zone };
}

/**
 * Lets a ticket apply between two times as well.
 * @param {string} plate
 * @param {Period} ticket
 * @param {number} fromMs
 * @param {number} untilMs
 */
export async function restore(plate, ticket, fromMs, untilMs) {
  if (fromMs >= untilMs) return;
  const dates = { valid_from: new Date(fromMs), until: new Date(untilMs) };
  await change("list_add", { plate, ...factsOf(ticket), ...dates, keep_rest: true });
}

/** @param {string} plate */
export async function findEntry(plate) {
  const { items } = await get("search", { text: plate });
  return items.find((found) => found.match === "exact" && found.listed)?.listed;
}

/**
 * Reports a change, with the periods that are in effect after it.
 * @param {string} plate
 * @param {Change} answer
 * @param {string[]} [settled] The codes of further warnings that the dialog has dealt with.
 * @param {string} [more] A further sentence.
 */
export async function showSaved(plate, answer, settled = [], more = "") {
  // The change is made, even if its result cannot be read.
  const entry = await findEntry(plate).catch(() => undefined);
  const hidden = entry ? [...SHOWN, ...settled] : settled;
  const lines = [entry && t("plates.now", { periods: periodsText(entry) }), more];
  showRemarks(
    [t("plates.saved", { plate }), lines.map((line) => line && h("p", {}, line))],
    remarksIn(answer).filter(({ code }) => !hidden.includes(code)),
  );
}
