/** Changes the list of known plates with rows that drop and add whole entries. */

import { change, get, RequestError } from "../api/client.js";
import { showRemarks } from "../app/actions.js";
import { h } from "../app/dom.js";
import { entriesOf, entriesText, outlookText } from "../text/entries.js";
import { remarkOf, remarksIn, sentence, translated } from "../text/problems.js";
import { t } from "../text/translate.js";

/** @typedef {import("../api/types.js").Entry} Entry */
/** @typedef {import("../api/documents.js").PreviewedPlate} ListRow */
/** @typedef {import("../api/types.js").ImportResult} ImportResult */

/** This many of the longest rows fit into one request. */
const BATCH_ROWS = 30;
/** The node's limits for one request, with a margin. JSON is longer than the node's own form. */
const REQUEST_ROWS_MAX = 500;
const REQUEST_BYTES_MAX = 60_000;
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
export function batchesOf(rows, rowsMax = BATCH_ROWS) {
  /** @type {Map<string, ListRow[]>} */
  const byPlate = new Map();
  for (const row of rows) byPlate.set(row.plate, [...(byPlate.get(row.plate) ?? []), row]);
  /** @type {ListRow[][]} */
  const batches = [];
  for (const own of byPlate.values()) {
    const last = batches.at(-1);
    if (last && last.length + own.length <= rowsMax) last.push(...own);
    else batches.push(own);
  }
  return batches;
}

/**
 * Stores the rows of a dialog's plate and of other plates, all or none. Only hundreds of plates need
 * further requests. Throws a RequestError if a row of another plate fails.
 * @param {ListRow[]} own
 * @param {ListRow[]} others
 * @returns {Promise<ImportResult>}
 */
export async function sendRows(own, others) {
  const all = [...own, ...others];
  const rowBytes = Math.max(...all.map((it) => new Blob([JSON.stringify(it)]).size));
  const rowsMax = Math.min(REQUEST_ROWS_MAX, REQUEST_BYTES_MAX / rowBytes);
  const whole = others.length > 0 && { all_or_none: true };
  /** @type {ImportResult[]} */
  const answers = [];
  for (const rows of batchesOf(all, rowsMax)) {
    const answer = /** @type {ImportResult} */ (await change("list_rows", { rows, ...whole }));
    const [failure] = answer.failed;
    const row = failure && rows[failure.line - 1];
    if (row && own.includes(row)) return answer;
    if (row) {
      const key = answers.length > 0 ? "plates.others.failed" : "plates.others.refused";
      throw new RequestError(0, {
        reason: t(key, { plate: row.plate, why: failureText(failure) }),
      });
    }
    answers.push(answer);
  }
  // Only the last answer knows which of the holder's plates remain valid.
  const remarks = answers.flatMap((it) =>
    remarksIn(it).filter(({ code }) => code !== "holder_has_others" || it === answers.at(-1)),
  );
  const warnings = remarks.map((it) => it.text);
  return { accepted: 0, skipped: 0, failed: [], ...answers[0], ...{ warnings, remarks } };
}

/** @param {import("../api/documents.js").RowFailure} failure */
function failureText(failure) {
  return translated(remarkOf(failure)) ?? sentence(failure.reason);
}

/**
 * Replaces, adds or removes one entry. Throws a RequestError if that has not happened.
 * @param {Entry | undefined} old
 * @param {Entry | undefined} wanted
 * @param {Entry[]} seen The plate's entries when the dialog was opened.
 * @param {ListRow[]} others The same change for other plates.
 */
export async function exchange(old, wanted, seen, others) {
  const rows = [old && rowOf("drop", old), wanted && rowOf("add", wanted)].filter((it) => !!it);
  // A removal that finds nothing does not fail, and so would not stop the other rows.
  if (old && !wanted && others.length > 0) await refuseIfChanged(old, seen, false);
  const answer = await sendRows(rows, others);
  const [failure] = answer.failed;
  if (failure && remarkOf(failure).code !== "entry_changed")
    throw new RequestError(0, { reason: failureText(failure) });
  // A removal finds nothing if it is repeated, but also if its entry has been changed.
  if (old && (failure || (!wanted && answer.accepted === 0)))
    await refuseIfChanged(old, seen, Boolean(failure));
  return answer;
}

/**
 * Throws a RequestError with the plate's present entries, if another one has replaced this entry.
 * @param {Entry} old
 * @param {Entry[]} seen
 * @param {boolean} isChanged The node has said so.
 */
async function refuseIfChanged(old, seen, isChanged) {
  const present = entriesOf(...(await get("list", { plate: old.plate })).items);
  const unseen = without(present, without(seen, [old]));
  const isGone = without([old], present).length > 0;
  if (!isChanged && !(isGone && unseen.some((it) => it.access === old.access))) return;
  const entries = entriesText([...unseen, ...without(present, unseen)]) || t("car.not_listed");
  throw new RequestError(0, { reason: t("plates.outdated", { entries }) });
}

/**
 * Reports a change, and what it means for the car.
 * @param {string} plate
 * @param {import("../api/types.js").Change} answer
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
