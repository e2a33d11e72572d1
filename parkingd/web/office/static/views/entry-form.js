/** The dialogs that add and change one ticket or block. */

import { h } from "../app/dom.js";
import { endMs, hasExpired, isBlock, isFromFile, kindName, startMs } from "../text/entries.js";
import { t } from "../text/translate.js";
import { openDialog } from "../widgets/dialog.js";
import { entryFields, withEdits } from "./entry-fields.js";
import { exchange, rowOf, showSaved } from "./entry-writes.js";
import { forOthers, theseToo } from "./other-entries.js";

/** @typedef {import("../api/types.js").Entry} Entry */
/** @typedef {import("../app/state.js").Values} Values */

/**
 * The first values of a new entry. A ticket takes all but the dates from the plate's ticket, and a
 * block only the holder and the group.
 * @param {string} plate
 * @param {Entry["access"]} access
 * @param {Entry[]} entries Those that the plate has.
 * @returns {Entry}
 */
export function newEntry(plate, access, entries) {
  const ticket = entries.find((it) => !isBlock(it) && !it.is_booking);
  const dates = { valid_from: null, until: null };
  if (ticket && access === "allow") return { ...ticket, ...dates };
  const holder = ticket?.holder || (entries.find((it) => it.holder)?.holder ?? "");
  const texts = { reason: "", days: "", hours: "", zone: "", permit: "" };
  return { plate, access, holder, group: ticket?.group ?? "", ...dates, ...texts };
}

/**
 * A new block, or a ticket's earlier end, may also be meant for the holder's other plates.
 * @param {Entry} wanted
 * @param {Entry} [old]
 * @returns {import("./other-entries.js").Offer | undefined}
 */
function offerFor(wanted, old) {
  const [own, limitMs] = [[wanted], endMs(wanted)];
  const blocked = (/** @type {Entry} */ { plate, holder, group }) =>
    rowOf("add", { ...wanted, plate, holder, group });
  const ended = (/** @type {Entry} */ it) => [
    rowOf("drop", it),
    ...(startMs(it) < limitMs ? [rowOf("add", { ...it, until: wanted.until })] : []),
  ];
  if (isBlock(wanted) && !old) {
    const sinceMs = startMs(wanted);
    return { action: "block", own, sinceMs, rowsFor: (all) => all.slice(0, 1).map(blocked) };
  }
  if (isBlock(wanted) || !old || old.is_booking || limitMs >= endMs(old)) return undefined;
  const rowsFor = (/** @type {Entry[]} */ all) =>
    all.filter((it) => endMs(it) > limitMs).flatMap(ended);
  return { action: "end", own, sinceMs: limitMs, rowsFor };
}

/**
 * @param {Entry} initial
 * @param {Values} typed
 * @param {Entry} [old] The entry to replace.
 */
export function entryForm(initial, typed, old) {
  const hint = isBlock(initial)
    ? t(isFromFile(initial) ? "plates.file.hint" : "plates.block.hint")
    : initial.is_booking && t("plates.booking.hint");
  return [
    entryFields(initial, typed),
    hint && h("p.soft.small", {}, hint),
    theseToo(offerFor(withEdits(initial, typed), old), typed),
  ];
}

/**
 * @param {Entry} initial
 * @param {Values} typed
 * @param {Entry[]} seen The plate's entries. If `initial` is one of them, it is replaced.
 */
export async function saveEntry(initial, typed, seen) {
  const [old, wanted] = [seen.find((it) => it === initial), withEdits(initial, typed)];
  const { rows, text } = await forOthers(offerFor(wanted, old), typed);
  const answer = await exchange(old, wanted, seen, rows);
  // Beside a later entry, the node does not keep one that has expired.
  const warnings = [...(answer.warnings ?? []), ...(hasExpired(wanted) ? ["entry_expired"] : [])];
  await showSaved(wanted.plate, { ...answer, warnings }, text);
}

/**
 * @param {Entry} initial A new entry, or one of `seen`.
 * @param {Entry[]} seen
 * @param {() => void} back
 */
export function openEntryDialog(initial, seen, back) {
  const old = seen.find((it) => it === initial);
  const title = old ? kindName(initial) : t(isBlock(initial) ? "plates.deny" : "plates.allow");
  openDialog({
    title: `${title}: ${initial.plate}`,
    body: (typed) => entryForm(initial, typed, old),
    submit: (typed) => saveEntry(initial, typed, seen),
    back,
  });
}
