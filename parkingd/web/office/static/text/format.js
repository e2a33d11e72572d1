/** Numbers, times and durations for people. Times are in the time zone that `zoneName` gives. */

import { nowMs, office } from "../api/queries.js";
import { locale, t } from "./translate.js";

/** @typedef {string | number | Date} Time */

export const HOUR_MS = 3_600_000;
export const DAY_MS = 24 * HOUR_MS;

const WEEKDAYS = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
export const BROWSER_ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone;

/** @type {Map<string, Intl.DateTimeFormat>} Making a format takes far longer than using it. */
const formats = new Map();

/**
 * @param {string} language
 * @param {Intl.DateTimeFormatOptions} options
 */
function formatOf(language, options) {
  const key = JSON.stringify([language, options]);
  const format = formats.get(key) ?? new Intl.DateTimeFormat(language, options);
  formats.set(key, format);
  return format;
}

/** The car park's time zone, if it has one that the browser knows. Otherwise the browser's. */
export function zoneName() {
  const timeZone = office().value?.lot?.time_zone ?? BROWSER_ZONE;
  try {
    formatOf("en", { timeZone });
    return timeZone;
  } catch {
    return BROWSER_ZONE;
  }
}

/** Names the zone of the page, if the browser and the car park have different ones. */
export function zoneNote() {
  const zone = zoneName();
  const isBrowserZone =
    formatOf("en", { timeZone: zone }).resolvedOptions().timeZone === BROWSER_ZONE;
  const lotZone = office().value?.lot?.time_zone ?? zone;
  return isBrowserZone && zone === lotZone ? "" : t("zone.shown", { zone });
}

/**
 * @param {Time} time
 * @param {Intl.DateTimeFormatOptions} options
 */
export function formatted(time, options) {
  return formatOf(locale(), { timeZone: zoneName(), ...options }).format(new Date(time));
}

/**
 * What is added to UTC to get local time.
 * @param {number} ms
 */
function offsetMs(ms, timeZone = zoneName()) {
  const text = formatOf("en", { timeZone, timeZoneName: "longOffset" }).format(ms);
  const [, sign, hours = 0, minutes = 0] = text.match(/GMT(.)(\d+):(\d+)/) ?? [];
  return (sign === "+" ? 1 : -1) * (Number(hours) * HOUR_MS + Number(minutes) * 60_000);
}

/** @param {number | null} value */
export function number(value) {
  return value === null ? "–" : value.toLocaleString(locale());
}

/** @param {Time} time */
export function clock(time) {
  return formatted(time, { hour: "2-digit", minute: "2-digit", hourCycle: "h23" });
}

/** @param {Time} time */
export function date(time) {
  return formatted(time, { day: "numeric", month: "short", year: "numeric" });
}

/**
 * @param {string} time
 * @param {number} shiftMs An end at midnight belongs to the day before.
 */
export function dayOrMoment(time, shiftMs) {
  return clock(time) === "00:00"
    ? date(Date.parse(time) + shiftMs)
    : `${date(time)}, ${clock(time)}`;
}

/**
 * The local time as `2026-12-24 18:30:00`.
 * @param {Time} time
 */
export function localTime(time) {
  const ms = new Date(time).getTime();
  const shifted = Math.min(ms + offsetMs(ms), Date.UTC(10_000) - 1);
  return new Date(shifted).toISOString().slice(0, 19).replace("T", " ");
}

/**
 * The day as `2026-12-24`.
 * @param {Time} time
 */
export function localDate(time) {
  return localTime(time).slice(0, 10);
}

/**
 * When the clocks show this day and time. Where they repeat or skip it, the earlier offset applies.
 * @param {string} day
 */
export function localMs(day, time = "00:00") {
  const face = Date.parse(`${day}T${time}Z`);
  const [before, after] = [face - offsetMs(face - DAY_MS), face - offsetMs(face + DAY_MS)];
  return [before, after].find((ms) => ms + offsetMs(ms) === face) ?? before;
}

/**
 * @param {string} day
 * @param {number} days
 */
export function addDays(day, days) {
  return new Date(Date.parse(day) + days * DAY_MS).toISOString().replace(/T.*/, "");
}

/** The end of the present local hour. */
export function nextHourMs() {
  const ms = nowMs();
  return ms + HOUR_MS - ((ms + offsetMs(ms)) % HOUR_MS);
}

/** @param {Time} time */
export function isToday(time) {
  return localDate(time) === localDate(nowMs());
}

/**
 * The time of day, with as much of the date as is needed.
 * @param {Time} time
 */
export function moment(time) {
  if (isToday(time)) return clock(time);
  const isThisWeek = Math.abs(nowMs() - new Date(time).getTime()) < 6 * DAY_MS;
  return `${isThisWeek ? formatted(time, { weekday: "long" }) : date(time)}, ${clock(time)}`;
}

/**
 * A moment with its seconds.
 * @param {Time} time
 */
export function exactMoment(time) {
  return moment(time).replace(
    clock(time),
    formatted(time, { timeStyle: "medium", hourCycle: "h23" }),
  );
}

/** @param {number} seconds */
export function duration(seconds) {
  const minutes = Math.floor(seconds / 60);
  const hours = Math.floor(minutes / 60);
  if (minutes < 1) return t("time.seconds", { seconds: Math.max(0, Math.floor(seconds)) });
  if (hours < 1) return t("time.minutes", { minutes });
  if (hours < 48) return t("time.hours", { hours, minutes: minutes % 60 });
  const days = Math.floor(hours / 24);
  return t(hours % 24 === 0 ? "time.whole_days" : "time.days", { days, hours: hours % 24 });
}

/** @param {string} time */
export function secondsSince(time) {
  return (nowMs() - Date.parse(time)) / 1000;
}

/** @param {string} time */
export function ago(time) {
  const seconds = secondsSince(time);
  if (seconds < 5) return t("time.now");
  return seconds < 3600 ? t("time.ago", { duration: duration(seconds) }) : moment(time);
}

/** The weekdays of a ticket, such as `mon-fri`, in the language of the page. */
export function translatedDays(days = "") {
  const own = t("plates.weekdays").split(" ");
  return days.replace(/\w+/g, (day) => own[WEEKDAYS.indexOf(day)] ?? day);
}
