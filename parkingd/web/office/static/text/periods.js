/** The periods of a known plate: their dates, and how they read. */

import { nowMs } from "../api/queries.js";
import { dayOrMoment, translatedDays, zoneName } from "./format.js";
import { t } from "./translate.js";

/** @typedef {import("../api/documents.js").ListedPlate} ListedPlate */
/** @typedef {Omit<ListedPlate, "plate" | "later">} Period */

/**
 * @param {ListedPlate} entry
 * @returns {Period[]}
 */
export function periodsOf(entry) {
  return [entry, ...entry.later];
}

/** @param {Period} period */
export function startMs({ valid_from: from }) {
  return from ? Date.parse(from) : 0;
}

/** @param {Period} period */
export function endMs({ until }) {
  return until ? Date.parse(until) : Infinity;
}

/** @param {Period} period */
export function hasExpired(period) {
  return endMs(period) <= nowMs();
}

/** @param {Period} entry */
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

/** @param {Period} entry */
export function listingText(entry) {
  const kind = entry.access === "deny" ? t("plates.blocked") : entry.group || t("plates.known");
  return `${kind}, ${validityText(entry)}`;
}

/** @param {ListedPlate} entry */
export function periodsText(entry) {
  return periodsOf(entry).map(listingText).join("; ");
}
