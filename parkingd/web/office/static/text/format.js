/** Numbers, times and durations for people. Times are in the time zone of the browser. */

import { nowMs } from "../api/queries.js";
import { locale, t } from "./translate.js";

/** @typedef {string | number | Date} Time */

export const HOUR_MS = 3_600_000;
export const DAY_MS = 24 * HOUR_MS;

/** @type {Map<string, Intl.DateTimeFormat>} Making a format takes far longer than using it. */
const formats = new Map();

/**
 * @param {Time} time
 * @param {Intl.DateTimeFormatOptions} options
 */
export function formatted(time, options) {
  const key = JSON.stringify([locale(), options]);
  const format = formats.get(key) ?? new Intl.DateTimeFormat(locale(), options);
  formats.set(key, format);
  return format.format(new Date(time));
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
 * The day as `2026-12-24`.
 * @param {Time} time
 */
export function isoDay(time) {
  const local = new Date(time);
  return new Date(local.getTime() - local.getTimezoneOffset() * 60_000).toISOString().slice(0, 10);
}

/**
 * The midnight that begins a day, or a day that many days later.
 * @param {string} day As `2026-12-24`.
 */
export function midnight(day, later = 0) {
  const time = new Date(`${day}T00:00`);
  time.setDate(time.getDate() + later);
  return time;
}

/** @param {Time} time */
export function isToday(time) {
  return isoDay(time) === isoDay(nowMs());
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
