/** The requests that apply a previewed import of known plates. */

import { post } from "../api/client.js";
import { showError, showRemarks } from "../app/actions.js";
import { remarkOf, remarksIn } from "../text/problems.js";
import { t } from "../text/translate.js";
import { removeIfListed } from "./period-writes.js";

/** @typedef {import("../api/documents.js").ListPreview} ListPreview */

/** This many of the longest rows, and all periods of one more plate, fit into one request. */
const BATCH_ROWS = 30;
/** The preview has shown these warnings in its own way. */
export const SHOWN = [
  "unused_columns",
  "column_in_doubt",
  "read_as_tags",
  "tags_as_plates",
  "word_unused",
  "schedule_zone",
  "denial_lifted",
  "access_shortened",
  "also_removed",
  "details_replaced",
  "dates_changed",
];
/** The preview has given these warnings for the whole file, so those of a batch are dropped. */
const OF_WHOLE_FILE = ["holder_has_others", "end_far_ahead"];

/**
 * The rows of each request. All periods of one plate are in the same request.
 * @param {ListPreview["items"]} periods
 */
function batchesOf(periods) {
  const batches = [];
  /** @type {ListPreview["items"]} */
  let rows = [];
  for (const [index, period] of periods.entries()) {
    rows.push(period);
    if (rows.length >= BATCH_ROWS && periods[index + 1]?.plate !== period.plate) {
      batches.push(rows);
      rows = [];
    }
  }
  if (rows.length > 0) batches.push(rows);
  return batches;
}

/**
 * Sends an import. After a failure the whole import can be repeated: unchanged entries are skipped.
 * @param {ListPreview} preview
 * @param {(done: number) => boolean} goesOn Asked before each request.
 */
export async function send(preview, goesOn) {
  const { items, changes, removals, unchanged, early_removals: earlyCount } = preview;
  const inFile = new Set(items.map((item) => item.plate));
  const changed = new Set(changes.map((it) => it.plate));
  const writes = items.filter(({ plate }) => changed.has(plate));
  const dropped = new Set([...changed].filter((plate) => !inFile.has(plate)));
  const total = { accepted: 0, removed: 0, unchanged };
  const warnings = new Map();
  let hasFailures = false;
  /** @param {ListPreview["removals"][number]} removal */
  const removing = (removal) => async () => {
    // A refused row may be the new plate of a holder.
    if (hasFailures)
      return void warnings.set("", { code: "nothing_removed", text: "", values: {} });
    await removeIfListed(removal);
    if (dropped.delete(removal.plate)) total.removed += 1;
  };
  const requests = removals.slice(0, earlyCount).map(removing);
  for (const rows of batchesOf(writes)) {
    requests.push(async () => {
      const answer = await post("list_rows", { rows });
      const saved = new Set(rows.map((row) => row.plate));
      for (const { line } of answer.failed) saved.delete(rows[line - 1]?.plate ?? "");
      total.accepted += saved.size;
      hasFailures ||= answer.failed.length > 0;
      for (const remark of [...answer.failed.map(remarkOf), ...remarksIn(answer)])
        if (![...SHOWN, ...OF_WHOLE_FILE].includes(remark.code)) warnings.set(remark.text, remark);
    });
  }
  for (const request of [...requests, ...removals.slice(earlyCount).map(removing)]) {
    if (!goesOn(total.accepted + total.removed)) return showError(t("import.stopped", total));
    await request();
  }
  showRemarks(t("import.done", total), [...warnings.values()].slice(0, 8));
}
