/** The tickets and blocks of a known plate: their dates, and how they read. */

import { nowMs, office } from "../api/queries.js";
import { dayOrMoment, moment, translatedDays, zoneName } from "./format.js";
import { t } from "./translate.js";

/** @typedef {import("../api/documents.js").ListedPlate} ListedPlate */
/** @typedef {import("../api/types.js").Entry} Entry */

/** A summary names this many entries. A plate may have hundreds. */
export const NAMED_MAX = 3;

/**
 * The entries of these items of `list`, each with its plate. The deciding one comes first, and
 * bookings come last, so that no number of them hides a block.
 * @param {ListedPlate[]} items
 * @returns {Entry[]}
 */
export function entriesOf(...items) {
  const all = items.flatMap((it) => [
    it,
    ...it.later.map((next) => ({ ...next, plate: it.plate })),
  ]);
  const rank = (/** @type {Entry} */ it) =>
    it === items[0] ? 0 : it.is_booking ? 3 : isBlock(it) ? 1 : 2;
  return all.sort((one, other) => rank(one) - rank(other));
}

/** @param {ListedPlate | null | undefined} item The deciding entry may have no holder. */
export function holderOf(item) {
  return item?.holder || item?.later.find((it) => it.holder)?.holder || "";
}

/** @param {Entry} entry */
export function isBlock(entry) {
  return entry.access === "deny";
}

/** @param {Entry} entry */
export function kindName(entry) {
  return t(isBlock(entry) ? "plates.block" : entry.is_booking ? "plates.booking" : "plates.ticket");
}

/** @param {Entry} entry Version 0.8.0 has stored `word` for the block of any file. */
export function isFromFile({ block_source: source = "" }) {
  return source === "word" || source.startsWith("file:");
}

/** @param {Entry} entry */
export function startMs({ valid_from: from }) {
  return from ? Date.parse(from) : 0;
}

/** @param {Entry} entry */
export function endMs({ until }) {
  return until ? Date.parse(until) : Infinity;
}

/** @param {Entry} entry */
export function hasExpired(entry) {
  return endMs(entry) <= nowMs();
}

/** @param {Entry} entry */
export function validityText(entry) {
  const { until, valid_from: from, days, hours, zone } = entry;
  const end = until
    ? t(hasExpired(entry) ? "plates.ended" : "plates.until", { date: dayOrMoment(until, -1) })
    : t("plates.no_end");
  const start =
    from && Date.parse(from) > nowMs() && t("plates.from", { date: dayOrMoment(from, 0) });
  return [start, end, translatedDays(days), hours, zone !== zoneName() && zone]
    .filter(Boolean)
    .join(", ");
}

/** @param {Entry} entry */
export function kindText(entry) {
  if (isBlock(entry)) return t("plates.blocked");
  return entry.is_booking ? t("plates.booked", { group: entry.group }) : entry.group;
}

/** @param {Entry} entry */
export function listingText(entry) {
  return `${kindText(entry) || t("plates.known")}, ${validityText(entry)}`;
}

/** @param {Entry[]} entries */
export function entriesText(entries) {
  const count = entries.length - NAMED_MAX;
  const more = count > 0 ? [t("plates.further", { count })] : [];
  return [...entries.slice(0, NAMED_MAX).map(listingText), ...more].join("; ");
}

/**
 * What the barrier does with a car now, and when that changes. A car that is neither blocked nor
 * valid is a visitor, so "Who may come in" applies to it.
 * @param {import("../api/documents.js").Outlook} outlook
 */
export function outlookText({ state, until, next_state: nextState }) {
  const { admit = "all", admit_until: admitUntil } = office().value?.lot ?? {};
  const effectOf = (/** @type {string | null} */ it) =>
    it === "blocked" || it === "valid" ? it : "visitor";
  const effect = effectOf(state);
  const isShutOut = effect === "visitor" && admit === "known";
  const now = t(`outlook.${isShutOut ? "shut_out" : effect}`);
  if (effect === "visitor" && admitUntil && !(until && until <= admitUntil)) {
    const next = isShutOut ? "admitted" : "shut_out";
    return t(`outlook.then.${next}`, { now, time: moment(admitUntil) });
  }
  if (!until) return t("outlook.lasting", { now });
  return t(`outlook.then.${effectOf(nextState)}`, { now, time: moment(until) });
}
