/** "These too": a holder's other plates and tags, when one entry is blocked, ended or removed. */

import { get } from "../api/client.js";
import { nowMs, query } from "../api/queries.js";
import { h } from "../app/dom.js";
import { endMs, entriesOf, entriesText, isBlock, startMs } from "../text/entries.js";
import { t } from "../text/translate.js";
import { choice } from "../widgets/controls.js";
import { banner } from "../widgets/panels.js";
import { rowOf } from "./entry-writes.js";

/** @typedef {import("../api/documents.js").ListedPlate} ListedPlate */
/** @typedef {import("../api/types.js").Entry} Entry */
/** @typedef {import("../app/state.js").Values} Values */
/**
 * @typedef {object} Offer
 * @property {"block" | "end" | "remove"} action
 * @property {Entry[]} own The entries that the dialog is about. They name the holders.
 * @property {number} [sinceMs] When the action takes effect.
 * @property {(tickets: Entry[]) => import("../api/documents.js").PreviewedPlate[]} rowsFor Gets the
 *   holder's tickets of one other plate.
 */

/** The names of this module's form fields begin with this text. */
const FIELD = "other:";
const NAMED_MAX = 10;

/**
 * The same rule as `holder_key` of the node.
 * @param {string} holder
 */
function holderKey(holder) {
  return holder.toUpperCase().trim().replace(/\s+/g, " ");
}

/**
 * A test for the tickets that have the holder of one of these entries.
 * @param {Entry[]} own
 */
function ofHolders(own) {
  const holders = new Set(own.map((it) => holderKey(it.holder)));
  return (/** @type {Entry} */ it) =>
    it.holder && !isBlock(it) && holders.has(holderKey(it.holder));
}

/**
 * The other plates with which the holders of these entries can enter at or after a time.
 * @param {Entry[]} own
 */
export function otherPlates(own, sinceMs = 0) {
  if (!own.some((it) => it.holder)) return [];
  const [isOfHolder, plates] = [ofHolders(own), new Set(own.map((it) => it.plate))];
  const admits = (/** @type {Entry[]} */ entries) =>
    entries.filter(isOfHolder).some((ticket) => {
      const fromMs = Math.max(sinceMs, nowMs(), startMs(ticket));
      const covers = (/** @type {Entry} */ it) =>
        isBlock(it) && !it.days && !it.hours && startMs(it) <= fromMs && endMs(it) >= endMs(ticket);
      return endMs(ticket) > fromMs && !entries.some(covers);
    });
  const all = query("list", {}, 30_000).value?.items ?? [];
  return all.filter((it) => !plates.has(it.plate) && admits(entriesOf(it)));
}

/** @param {string[]} plates */
function named(plates) {
  return plates.slice(0, NAMED_MAX).join(", ") + (plates.length > NAMED_MAX ? ", …" : "");
}

/** @param {ListedPlate[]} others */
export function othersBanner(others) {
  const plates = named(others.map((it) => it.plate));
  return others.length > 0 && banner("warn", t("plates.others", { plates }));
}

/**
 * @param {Entry[]} own
 * @returns {Offer}
 */
export function removalOffer(own) {
  return { action: "remove", own, rowsFor: (tickets) => tickets.map((it) => rowOf("drop", it)) };
}

/**
 * Nothing is selected at first, because a holder may be a whole company.
 * @param {Offer | undefined} offer
 * @param {Values} typed
 */
export function theseToo(offer, typed) {
  const others = offer ? otherPlates(offer.own, offer.sinceMs) : [];
  if (!offer || others.length === 0) return null;
  const row = (/** @type {ListedPlate} */ it) =>
    choice(it.plate, { name: FIELD + it.plate, checked: true }, entriesText(entriesOf(it)));
  const all = { name: FIELD, checked: Boolean(typed[FIELD]) };
  const hint = offer.action === "block" ? "" : t("plates.others.hint");
  return h(
    "div.stack",
    { key: "others" },
    othersBanner(others),
    choice(t(`plates.others.${offer.action}`), all, hint),
    typed[FIELD] && others.map(row),
  );
}

/**
 * The rows that repeat a change for the selected plates, and a sentence that reports them.
 * @param {Offer | undefined} offer
 * @param {Values} typed
 */
export async function forOthers(offer, typed) {
  const isSelected = (/** @type {ListedPlate} */ it) => typed[FIELD + it.plate];
  const selected = typed[FIELD] ? (await get("list")).items.filter(isSelected) : [];
  if (!offer || selected.length === 0) return { rows: [], text: "" };
  const rows = selected.flatMap((it) => offer.rowsFor(entriesOf(it).filter(ofHolders(offer.own))));
  return { rows, text: t("plates.others.done", { plates: named(selected.map((it) => it.plate)) }) };
}
