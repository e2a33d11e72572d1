/** The holidays: how the node writes them, and how they read. */

import { formatted } from "./format.js";
import { t } from "./translate.js";

/** @typedef {import("../api/documents.js").HolidayRow} Holiday */

const NO_HOLIDAYS = "none";

/**
 * The list as the node writes it: `2027-12-24..2028-01-02,2028-04-14`.
 * @param {Holiday[]} holidays
 */
export function holidaysArgument(holidays) {
  const items = holidays.map(({ first, last }) => (first === last ? first : `${first}..${last}`));
  return items.join(",") || NO_HOLIDAYS;
}

/** @param {Holiday} holiday */
export function holidayText({ first, last }) {
  return datesText([first, last], "short");
}

/** @param {string} list As the node writes it. */
export function translatedHolidays(list) {
  return itemsText(itemsOf(list));
}

/**
 * A change of the list, as a phrase. A long list is usually changed by one date at a time.
 * @param {string} list
 * @param {string} [oldList] The journal omits a very long one.
 */
export function holidaysChangeText(list, oldList) {
  const [items, oldItems] = [itemsOf(list), itemsOf(oldList ?? NO_HOLIDAYS)];
  if (items.length === 0) return t("change.holidays.none");
  const added = items.filter((it) => !oldItems.includes(it));
  const removed = oldItems.filter((it) => !items.includes(it));
  if (oldList && added.length > 0 && removed.length === 0)
    return t("change.holidays.added", { dates: itemsText(added), count: added.length });
  if (removed.length > 0 && added.length === 0)
    return t("change.holidays.removed", { dates: itemsText(removed), count: removed.length });
  return t("change.holidays", { dates: itemsText(items) });
}

/** @param {string} list */
function itemsOf(list) {
  return list === NO_HOLIDAYS ? [] : list.split(",");
}

/** @param {string[]} items */
function itemsText(items) {
  return items.map((it) => datesText(it.split(".."))).join("; ");
}

/**
 * @param {string[]} days The first and the last. A date alone is parsed as UTC.
 * @param {"short"} [weekday]
 */
function datesText(days, weekday) {
  const dateText = (/** @type {string} */ day) =>
    formatted(day, { timeZone: "UTC", weekday, day: "numeric", month: "short", year: "numeric" });
  return [...new Set(days)].map((it) => dateText(it).replaceAll(" ", "\u00a0")).join(" – ");
}
