/** The numbers of one week, to print or download. Days are those of the node's report. */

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
  localDate,
  localMs,
  number,
  zoneName,
} from "../text/format.js";
import { locale, t } from "../text/translate.js";
import { occupancyChart } from "../widgets/chart.js";
import { download } from "../widgets/controls.js";
import { icon } from "../widgets/icons.js";
import { card, empty, heading, loaded, table } from "../widgets/panels.js";

/** @typedef {import("../api/documents.js").Period} Period */
/** @typedef {{days: Period[], hours: import("../api/documents.js").Report}} Week */

/** @param {string} day */
function mondayOf(day) {
  return addDays(day, -((new Date(day).getUTCDay() + 6) % 7));
}

/** @param {Period} period */
function dayOf(period) {
  return period.begins.slice(0, 10);
}

/**
 * Until the car park has a time zone, the node's midnight may differ from the browser's. So this
 * asks for some more days, and takes the exact bounds of the week from them.
 * @param {string} monday
 * @returns {Promise<Week | null>}
 */
async function loadWeek(monday) {
  const at = (/** @type {number} */ later) => `${addDays(monday, later)}T00:00Z`;
  const { items } = await get("report", { by: "day", since: at(-2), until: at(9) });
  const next = addDays(monday, 7);
  const isPast = (/** @type {Period} */ day) => Date.parse(day.begins) <= nowMs();
  const days = items.filter((day) => dayOf(day) >= monday && dayOf(day) < next && isPast(day));
  if (!days[0]) return null;
  const end = items.find((day) => dayOf(day) === next && isPast(day));
  const since = new Date(days[0].begins).toISOString();
  const until = end && { until: new Date(end.begins).toISOString() };
  return { days, hours: await get("report", { by: "hour", since, ...until }) };
}

/** @param {string} day Any day of the week; by default today. */
export function weekView(day) {
  const current = mondayOf(localDate(nowMs()));
  const monday =
    /^2\d{3}-\d\d-\d\d$/.test(day) && day < current && Date.parse(day) ? mondayOf(day) : current;
  const result = cached(`week ${monday} ${zoneName()}`, 60_000, () => loadWeek(monday));
  const week = result.value;
  const range = new Intl.DateTimeFormat(locale(), {
    dateStyle: "long",
    timeZone: "UTC",
  }).formatRange(new Date(monday), new Date(addDays(monday, 6)));
  const other = (/** @type {number} */ days) => href("week", addDays(monday, days));
  const whenLoaded = (/** @type {(week: Week) => void} */ action) => ({
    type: "button",
    "aria-disabled": !week,
    onclick: () => week && action(week),
  });
  return [
    heading(
      [h("span.print-only", {}, `${lotName()}: `), range],
      h("a.button", { key: "before", href: other(-7) }, icon("back"), t("week.before")),
      monday < current &&
        h(
          "a.button",
          { key: "after", href: other(7), "aria-label": t("week.after") },
          icon("forward"),
        ),
      h(
        "button",
        whenLoaded(({ days }) => download(`week-${monday}.csv`, csv(days))),
        icon("download"),
        "CSV",
      ),
      h(
        "button.primary",
        whenLoaded(() => print()),
        icon("print"),
        t("week.print"),
      ),
    ),
    loaded(result, (found) =>
      found
        ? weekReport(monday, found)
        : h("div.card", {}, empty("chart", t("week.none"), t("week.none.hint"))),
    ),
  ];
}

/**
 * @param {string} monday
 * @param {Week} week
 */
function weekReport(monday, { days, hours }) {
  const { total, known_since: known } = hours;
  const stay = (/** @type {number | null} */ seconds) =>
    seconds === null ? "–" : duration(seconds);
  const figure = (/** @type {string} */ value, /** @type {string} */ label) =>
    h("p", {}, h("b", {}, value), label);
  const fromMs = Date.parse(`${monday}${days[0]?.begins.slice(10)}`);
  const labels = Array.from(
    { length: 7 },
    (_, index) =>
      /** @type {[number, string]} */ ([
        fromMs + (index + 0.5) * DAY_MS,
        formatted(localMs(addDays(monday, index)), { weekday: "short" }),
      ]),
  );
  const name = (/** @type {Period} */ day) =>
    day.begins
      ? formatted(localMs(dayOf(day)), { weekday: "short", day: "numeric", month: "short" })
      : t("tab.week");
  return [
    h(
      "div.card.figures",
      {},
      figure(number(total.entries), t("week.entries")),
      figure(number(total.exits), t("week.exits")),
      figure(number(total.denied), t("week.denied")),
      figure(number(total.peak), t("week.peak")),
      figure(stay(total.mean_stay_s), t("week.stay")),
    ),
    card(
      t("chart.week"),
      null,
      occupancyChart(hours.items, office().value?.lot?.spaces ?? 0, {
        fromMs,
        untilMs: fromMs + 7 * DAY_MS,
        labels,
      }),
    ),
    h(
      "div.card",
      {},
      table(
        [
          { title: t("week.day"), cell: name },
          { title: t("week.entries"), cell: (row) => number(row.entries), style: "end" },
          { title: t("week.exits"), cell: (row) => number(row.exits), style: "end" },
          { title: t("week.denied"), cell: (row) => number(row.denied), style: "end" },
          { title: t("week.peak"), cell: (row) => number(row.peak), style: "end wide" },
          { title: t("week.stay"), cell: (row) => stay(row.mean_stay_s), style: "end wide" },
        ],
        days,
        dayOf,
        { ...total, begins: "" },
      ),
    ),
    known &&
      Date.parse(known) > fromMs &&
      h("p.soft.small", {}, t("week.known_since", { date: date(known) })),
  ];
}

/** @param {Period[]} days */
function csv(days) {
  const minutes = (/** @type {number | null} */ seconds) =>
    seconds === null ? "" : Math.round(seconds / 60);
  const rows = [
    [
      t("week.day"),
      t("week.entries"),
      t("week.exits"),
      t("week.denied"),
      t("week.peak"),
      t("week.stay_minutes"),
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
