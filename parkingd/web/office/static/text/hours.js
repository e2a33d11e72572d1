/** How the weekly hours of gates and of admission read. */

import { translatedDays, zoneName } from "./format.js";
import { t } from "./translate.js";

/** @typedef {import("../api/documents.js").WeeklyHours} WeeklyHours */
/** @typedef {import("../api/documents.js").OfficeGate} Gate */
/** @typedef {{gate: number, mode: (typeof TIMED_MODES)[number], rows: WeeklyHours[]}} ModeHours */

export const TIMED_MODES = /** @type {const} */ (["open", "closed"]);

/**
 * The open hours and the closed hours of a gate, if it has them.
 * @param {Gate} gate
 * @returns {ModeHours[]}
 */
export function hoursByMode({ gate, timetable }) {
  const rowsOf = (/** @type {string} */ mode) => timetable.filter(({ value }) => value === mode);
  const all = TIMED_MODES.map((mode) => ({ gate, mode, rows: rowsOf(mode) }));
  return all.filter(({ rows }) => rows.length > 0);
}

/** @param {WeeklyHours[]} rows They have one time zone. */
export function hoursText(rows) {
  const text = rows.map(rowText).join("; ");
  const zone = rows[0]?.zone;
  return zone && zone !== zoneName() ? `${text} (${zone})` : text;
}

/** @param {WeeklyHours} row */
function rowText({ days, hours }) {
  const times = hours.replaceAll(",", ", ") || t("hours.all_day");
  return `${translatedDays(days) || t("hours.daily")} ${times}`;
}

/** @param {ModeHours} entry */
export function gateHoursText({ mode, rows }) {
  return t(`timetable.${mode}`, { hours: hoursText(rows) });
}

/** @param {string} text As the node writes days or hours: `mon-fri 07:00-19:00 (Europe/Berlin)`. */
export function translatedHours(text) {
  return translatedDays(text).replaceAll("daily", t("hours.daily")).replace(` (${zoneName()})`, "");
}
