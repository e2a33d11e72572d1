/** How the weekly hours of gates and of admission read. */

import { translatedDays, zoneName } from "./format.js";
import { t } from "./translate.js";

/** @param {import("../api/documents.js").WeeklyHours} weekly */
export function hoursText({ days, hours, zone }) {
  const parts = [translatedDays(days) || t("hours.daily"), hours.replaceAll(",", ", ")];
  return [...parts, zone && zone !== zoneName() && `(${zone})`].filter(Boolean).join(" ");
}

/** @param {import("../api/documents.js").GateHours} entry */
export function gateHoursText(entry) {
  return t(`timetable.${entry.value}`, { hours: hoursText(entry) });
}

/** @param {string} text As the journal has it: `mon-fri 07:00-19:00 (Europe/Berlin)`. */
export function loggedHoursText(text) {
  return translatedDays(text).replace("daily", t("hours.daily")).replace(` (${zoneName()})`, "");
}
