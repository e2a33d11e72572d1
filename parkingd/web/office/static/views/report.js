/** The numbers of a week or a month, to print or download. Days are those of the node's report. */

import { get } from "../api/client.js";
import { cached, nowMs, office } from "../api/queries.js";
import { h } from "../app/dom.js";
import { href } from "../app/state.js";
import { csvFile } from "../text/csv.js";
import { lotName } from "../text/events.js";
import {
  addDays,
  DAY_MS,
  date,
  duration,
  formatted,
  HOUR_MS,
  localDate,
  localMs,
  number,
  zoneName,
} from "../text/format.js";
import { locale, t } from "../text/translate.js";
import { occupancyChart } from "../widgets/chart.js";
import { download, pills } from "../widgets/controls.js";
import { icon } from "../widgets/icons.js";
import { card, empty, heading, loaded, table } from "../widgets/panels.js";
import { groupReport } from "./group-report.js";

/** @typedef {import("../api/documents.js").Period} Period */
/** @typedef {import("../api/documents.js").Report} Report */
/** @typedef {{days: Period[], hours: Report, bounds: Record<string, string>}} Numbers */
/** @typedef {{unit: "week" | "month", first: string, next: string}} Span The days before `next`. */

/**
 * @param {Span["unit"]} unit
 * @param {string} day Any day of the span.
 * @returns {Span}
 */
function spanOf(unit, day) {
  if (unit === "month") {
    const first = `${day.slice(0, 7)}-01`;
    return { unit, first, next: `${addDays(first, 31).slice(0, 7)}-01` };
  }
  const monday = addDays(day, -((new Date(day).getUTCDay() + 6) % 7));
  return { unit, first: monday, next: addDays(monday, 7) };
}

/** @param {Period} period */
function dayOf(period) {
  return period.begins.slice(0, 10);
}

/**
 * Until the car park has a time zone, the node's midnight may differ from the browser's. So this
 * asks for some more days, and takes the exact bounds of the span from them.
 * @param {Span} span
 * @returns {Promise<Numbers | null>}
 */
async function loadNumbers({ first, next }) {
  const around = { since: `${addDays(first, -2)}T00:00Z`, until: `${addDays(next, 2)}T00:00Z` };
  const { items } = await get("report", { by: "day", ...around });
  const isPast = (/** @type {Period} */ day) => Date.parse(day.begins) <= nowMs();
  const days = items.filter((day) => dayOf(day) >= first && dayOf(day) < next && isPast(day));
  if (!days[0]) return null;
  const end = items.find((day) => dayOf(day) === next && isPast(day));
  const since = new Date(days[0].begins).toISOString();
  const until = end && { until: new Date(end.begins).toISOString() };
  const bounds = { since, ...until };
  return { days, bounds, hours: await get("report", { by: "hour", ...bounds }) };
}

/**
 * @param {Span["unit"]} unit
 * @param {string} day Any day of the week or month; by default today.
 */
export function reportView(unit, day) {
  const today = localDate(nowMs());
  const isPast = /^2\d{3}-\d\d-\d\d$/.test(day) && day < today && Date.parse(day);
  const span = spanOf(unit, isPast ? day : today);
  const { first, next } = span;
  const result = cached(`${unit} ${first} ${zoneName()}`, 60_000, () => loadNumbers(span));
  const numbers = result.value;
  const range = new Intl.DateTimeFormat(locale(), {
    ...(unit === "week" ? { dateStyle: "long" } : { month: "long", year: "numeric" }),
    timeZone: "UTC",
  }).formatRange(new Date(first), new Date(addDays(next, -1)));
  const before = href(unit, spanOf(unit, addDays(first, -1)).first);
  const whenLoaded = (/** @type {(numbers: Numbers) => void} */ action) => ({
    type: "button",
    "aria-disabled": !numbers,
    onclick: () => numbers && action(numbers),
  });
  const units = /** @type {const} */ (["week", "month"]).map((each) => ({
    href: href(each, next <= today ? first : ""),
    label: t(`report.${each}`),
    isCurrent: each === unit,
  }));
  return [
    heading(
      [h("span.print-only", {}, `${lotName()}: `), range],
      pills(t("passages.period"), units),
      h("a.button", { key: "before", href: before }, icon("back"), t(`report.${unit}.before`)),
      next <= today &&
        h(
          "a.button",
          { key: "after", href: href(unit, next), "aria-label": t(`report.${unit}.after`) },
          icon("forward"),
        ),
      h(
        "button",
        whenLoaded(({ days }) => download(`${unit}-${first}.csv`, csv(days))),
        icon("download"),
        "CSV",
      ),
      h(
        "button.primary",
        whenLoaded(() => print()),
        icon("print"),
        t("report.print"),
      ),
    ),
    loaded(result, (found) =>
      found
        ? report(span, found)
        : h("div.card", {}, empty("chart", t(`report.${unit}.none`), t("report.none.hint"))),
    ),
  ];
}

/**
 * @param {Span} span
 * @param {Numbers} numbers
 */
function report({ unit, first, next }, { days, hours, bounds }) {
  const { total, known_since: known } = hours;
  const stay = (/** @type {number | null} */ seconds) =>
    seconds === null ? "–" : duration(seconds);
  const figure = (/** @type {string} */ value, /** @type {string} */ label) =>
    h("p", {}, h("b", {}, value), label);
  const fromMs = Date.parse(`${first}${days[0]?.begins.slice(10)}`);
  const length = (Date.parse(next) - Date.parse(first)) / DAY_MS;
  const labelled = unit === "week" ? [0, 1, 2, 3, 4, 5, 6] : [0, 4, 9, 14, 19, 24];
  /** @type {Intl.DateTimeFormatOptions} */
  const form = unit === "week" ? { weekday: "short" } : { day: "numeric" };
  /** @type {[number, string][]} */
  const labels = labelled.map((index) => [
    fromMs + (index + 0.5) * DAY_MS,
    formatted(localMs(addDays(first, index)), form),
  ]);
  const name = (/** @type {Period} */ day) =>
    day.begins
      ? formatted(localMs(dayOf(day)), { weekday: "short", day: "numeric", month: "short" })
      : t(`report.${unit}`);
  return [
    h(
      "div.card.figures",
      {},
      figure(number(total.entries), t("report.entries")),
      figure(number(total.exits), t("report.exits")),
      figure(number(total.denied), t("report.denied")),
      figure(number(total.peak), t("report.peak")),
      figure(stay(total.mean_stay_s), t("report.stay")),
    ),
    card(
      t(`chart.${unit}`),
      null,
      occupancyChart(unit === "week" ? hours.items : days, office().value?.lot?.spaces ?? 0, {
        fromMs,
        untilMs: fromMs + length * DAY_MS,
        barMs: unit === "week" ? HOUR_MS : DAY_MS,
        labels,
      }),
      h("p.soft.small", {}, t("chart.spaces")),
    ),
    h(
      "div.card",
      {},
      table(
        [
          { title: t("report.day"), cell: name },
          { title: t("report.entries"), cell: (row) => number(row.entries), style: "end" },
          { title: t("report.exits"), cell: (row) => number(row.exits), style: "end" },
          { title: t("report.denied"), cell: (row) => number(row.denied), style: "end" },
          { title: t("report.peak"), cell: (row) => number(row.peak ?? null), style: "end wide" },
          { title: t("report.stay"), cell: (row) => stay(row.mean_stay_s), style: "end wide" },
        ],
        days,
        dayOf,
        { ...total, peak: total.peak ?? undefined, begins: "" },
      ),
    ),
    known &&
      Date.parse(known) > fromMs &&
      h("p.soft.small", {}, t("report.known_since", { date: date(known) })),
    groupReport(bounds, `${unit}-${first}`),
  ];
}

/** @param {Period[]} days */
function csv(days) {
  const minutes = (/** @type {number | null} */ seconds) =>
    seconds === null ? "" : Math.round(seconds / 60);
  const rows = [
    [
      t("report.day"),
      t("report.entries"),
      t("report.exits"),
      t("report.denied"),
      t("report.peak"),
      t("report.stay_minutes"),
    ],
    ...days.map((day) => [
      dayOf(day),
      day.entries,
      day.exits,
      day.denied,
      day.peak,
      minutes(day.mean_stay_s),
    ]),
  ];
  return csvFile(rows);
}
