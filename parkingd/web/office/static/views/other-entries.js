/** "These too": a holder's other plates and tags, when one entry is blocked, ended or removed. */

import { nowMs, query } from "../api/queries.js";
import { h } from "../app/dom.js";
import { endMs, periodsOf, periodsText } from "../text/periods.js";
import { remarksIn } from "../text/problems.js";
import { t } from "../text/translate.js";
import { choice } from "../widgets/controls.js";
import { banner } from "../widgets/panels.js";
import { findEntry } from "./period-writes.js";

/** @typedef {import("../api/documents.js").ListedPlate} ListedPlate */
/** @typedef {import("../api/documents.js").Change} Change */
/** @typedef {import("../app/state.js").Values} Values */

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
 * The other entries that allow this entry's holder at or after a time.
 * @param {ListedPlate} entry
 */
export function otherEntries(entry, sinceMs = 0) {
  const holders = new Set(periodsOf(entry).map((it) => holderKey(it.holder)));
  const fromMs = Math.max(sinceMs, nowMs());
  const allows = (/** @type {import("../text/periods.js").Period} */ it) =>
    it.holder && it.access === "allow" && holders.has(holderKey(it.holder)) && endMs(it) > fromMs;
  const all = query("list", {}, 30_000).value?.items ?? [];
  return all.filter((other) => other.plate !== entry.plate && periodsOf(other).some(allows));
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
 * The offer. Nothing is selected at first, because a holder may be a whole company.
 * @param {"block" | "end" | "remove"} action
 * @param {ListedPlate[]} others
 * @param {Values} typed
 */
export function theseToo(action, others, typed) {
  const row = (/** @type {ListedPlate} */ it) =>
    choice(it.plate, { name: FIELD + it.plate, checked: true }, periodsText(it));
  return (
    others.length > 0 &&
    h(
      "div.stack",
      { key: "others" },
      othersBanner(others),
      choice(t(`plates.others.${action}`), { name: FIELD, checked: Boolean(typed[FIELD]) }),
      typed[FIELD] && others.map(row),
    )
  );
}

/**
 * A form's values without the fields of the offer.
 * @param {Values} typed
 */
export function ownValues(typed) {
  return Object.fromEntries(Object.entries(typed).filter(([name]) => !name.startsWith(FIELD)));
}

/**
 * Repeats a change for the selected entries.
 * @param {Values} typed
 * @param {Change} first The answer for the entry itself.
 * @param {(other: ListedPlate) => Promise<Change>} apply
 * @returns {Promise<{answer: Change, text: string}>} The first answer, which now names only the
 *   entries that remain valid, and a sentence about the changed ones.
 */
export async function applyToOthers(typed, first, apply) {
  const names = Object.keys(typed).filter((name) => name.startsWith(FIELD) && name !== FIELD);
  const plates = names.map((name) => name.slice(FIELD.length));
  let last = first;
  for (const plate of plates) {
    const other = await findEntry(plate);
    if (other?.plate === plate) last = await apply(other);
  }
  const remarks = [
    ...remarksIn(first).filter(({ code }) => code !== "holder_has_others"),
    ...remarksIn(last).filter(({ code }) => code === "holder_has_others"),
  ];
  const text = plates.length > 0 ? t("plates.others.done", { plates: named(plates) }) : "";
  return { answer: { warnings: remarks.map((it) => it.text), remarks }, text };
}
