/** The requests that apply a previewed import of known plates. */

import { post } from "../api/client.js";
import { showError, showRemarks } from "../app/actions.js";
import { h } from "../app/dom.js";
import { remarkOf, remarksIn } from "../text/problems.js";
import { t } from "../text/translate.js";
import { batchesOf } from "./entry-writes.js";

/** @typedef {import("../api/documents.js").ListPreview} ListPreview */

/** The result names this many refused plates, and this many warnings. */
const NAMED_MAX = 8;
/** The preview has shown these warnings in its own way. */
export const SHOWN = [
  "word_unused",
  "plates_expired",
  "schedule_zone",
  "access_shortened",
  "details_replaced",
  "dates_changed",
];
/** The preview has given these warnings for the whole file, so those of a batch are dropped. */
const OF_WHOLE_FILE = ["holder_has_others"];

/**
 * The remark that an import removes nothing, although it is to replace a group.
 * @param {ListPreview} preview
 * @returns {import("../api/documents.js").Remark | undefined}
 */
export function sparing(preview) {
  const count = preview.held_removals;
  if (count > 0) return { code: "removals_held", text: "", values: { count } };
  return remarksIn(preview).find((it) => it.code === "nothing_removed");
}

/**
 * Sends an import. After a failure the whole import can be repeated: unchanged entries are skipped.
 * @param {ListPreview} preview
 * @param {(done: number) => boolean} goesOn Asked before each request.
 */
export async function send(preview, goesOn) {
  const { items, changes, unchanged, last_removals: lastCount } = preview;
  const leaving = new Set(changes.filter((it) => it.change === "removed").map((it) => it.plate));
  const writes = batchesOf(items.slice(0, items.length - lastCount));
  const removals = batchesOf(items.slice(items.length - lastCount));
  const total = { accepted: 0, removed: 0, unchanged };
  const spared = sparing(preview);
  const warnings = new Map(spared ? [["", spared]] : []);
  /** @type {Set<string | undefined>} */
  const refused = new Set();
  for (const rows of [...writes, ...removals]) {
    // A refused row may be the new plate of a holder.
    if (rows === removals[0] && refused.size > 0) {
      warnings.set("", { code: "nothing_removed", text: "", values: {} });
      break;
    }
    if (!goesOn(total.accepted + total.removed)) return showError(t("import.stopped", total));
    const answer = await post("list_rows", { rows });
    for (const { line } of answer.failed) refused.add(rows[line - 1]?.plate);
    for (const plate of new Set(rows.map((row) => row.plate)))
      if (!refused.has(plate)) total[leaving.has(plate) ? "removed" : "accepted"] += 1;
    for (const remark of [...answer.failed.map(remarkOf), ...remarksIn(answer)])
      if (![...SHOWN, ...OF_WHOLE_FILE].includes(remark.code)) warnings.set(remark.text, remark);
  }
  const plates = [...refused].slice(0, NAMED_MAX).join(", ");
  const refusal = plates && h("p", {}, t("import.refused", { count: refused.size, plates }));
  showRemarks([t("import.done", total), refusal], [...warnings.values()].slice(-NAMED_MAX));
}
