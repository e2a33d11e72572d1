/** Changes the list of known plates with rows that drop and add whole entries. */

import { change, get, RequestError } from "../api/client.js";
import { showRemarks } from "../app/actions.js";
import { h } from "../app/dom.js";
import { entriesOf, entriesText, outlookText } from "../text/entries.js";
import { remarkOf, remarksIn, sentence, translated } from "../text/problems.js";
import { t } from "../text/translate.js";

/** @typedef {import("../api/documents.js").Entry} Entry */
/** @typedef {import("../api/documents.js").ListRow} ListRow */
/** @typedef {import("../api/documents.js").ImportResult} ImportResult */

/** This many of the longest rows fit into one request. */
const BATCH_ROWS = 30;
/** The form or the notice says what these warnings say. */
const SHOWN = ["schedule_zone", "dates_changed", "details_replaced", "plates_expired"];

/**
 * @param {ListRow["change"]} change
 * @param {Entry} entry
 * @returns {ListRow}
 */
export function rowOf(change, entry) {
  const { plate, access, group, reason, holder, permit, block_source, is_booking } = entry;
  const { valid_from, until, days, hours, zone } = entry;
  const times = { valid_from, until, days, hours, zone };
  return {
    change,
    plate,
    access,
    group,
    reason,
    holder,
    permit,
    block_source,
    is_booking,
    ...times,
  };
}

/**
 * Those of the entries whose values none of the others has.
 * @param {Entry[]} entries
 * @param {Entry[]} others
 */
export function without(entries, others) {
  const known = new Set(others.map(entryKey));
  return entries.filter((it) => !known.has(entryKey(it)));
}

/** @param {Entry} entry Only its values identify it. */
export function entryKey(entry) {
  return JSON.stringify(rowOf("add", entry));
}

/**
 * The rows of each request. Those of one plate stay together, and so succeed or fail together.
 * @param {ListRow[]} rows
 */
export function batchesOf(rows) {
  /** @type {Map<string, ListRow[]>} */
  const byPlate = new Map();
  for (const row of rows) byPlate.set(row.plate, [...(byPlate.get(row.plate) ?? []), row]);
  /** @type {ListRow[][]} */
  const batches = [];
  for (const own of byPlate.values()) {
    const last = batches.at(-1);
    if (last && last.length + own.length <= BATCH_ROWS) last.push(...own);
    else batches.push(own);
  }
  return batches;
}

/** @param {ListRow[]} rows */
export function sendRows(rows) {
  return /** @type {Promise<ImportResult>} */ (change("list_rows", { rows }));
}

/** @param {import("../api/documents.js").FailedRow} failure */
export function failureText(failure) {
  return translated(remarkOf(failure)) ?? sentence(failure.reason);
}

/**
 * Replaces, adds or removes one entry. Throws a RequestError if that has not happened.
 * @param {Entry | undefined} old
 * @param {Entry | undefined} wanted
 * @param {Entry[]} seen The plate's entries when the dialog was opened.
 */
export async function exchange(old, wanted, seen) {
  const rows = [old && rowOf("drop", old), wanted && rowOf("add", wanted)].filter((it) => !!it);
  const answer = await sendRows(rows);
  const [failure] = answer.failed;
  if (failure && remarkOf(failure).code !== "entry_changed")
    throw new RequestError(0, { reason: failureText(failure) });
  if (!old || (!failure && (wanted || answer.accepted > 0))) return answer;
  // A removal finds nothing if it is repeated, but also if its entry has been changed.
  const present = entriesOf(...(await get("list", { plate: old.plate })).items);
  const unseen = without(present, without(seen, [old]));
  if (!failure && !unseen.some((it) => it.access === old.access)) return answer;
  const entries = entriesText([...unseen, ...without(present, unseen)]) || t("car.not_listed");
  throw new RequestError(0, { reason: t("plates.outdated", { entries }) });
}

/**
 * Reports a change, and what it means for the car.
 * @param {string} plate
 * @param {import("../api/documents.js").Change} answer
 * @param {string} more A further sentence.
 */
export async function showSaved(plate, answer, more) {
  // The change is made, even if its result cannot be read.
  const outlook = (await get("list", { plate }).catch(() => undefined))?.outlook;
  const lines = [outlook && outlookText(outlook), more];
  const title = t(outlook?.state === "unlisted" ? "plates.removed" : "plates.saved", { plate });
  showRemarks(
    [title, lines.map((line) => line && h("p", {}, line))],
    remarksIn(answer).filter(({ code }) => !SHOWN.includes(code)),
  );
}
