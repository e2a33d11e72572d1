/** The use of the car park by each group, in the report of a week or a month. */

import { query } from "../api/queries.js";
import { h } from "../app/dom.js";
import { csvFile } from "../text/csv.js";
import { clock, date, number } from "../text/format.js";
import { locale, lookUp, t } from "../text/translate.js";
import { download } from "../widgets/controls.js";
import { icon } from "../widgets/icons.js";
import { banner, card, loaded, table } from "../widgets/panels.js";
import { partialName } from "./passages.js";

/** @typedef {import("../api/documents.js").GroupReport} GroupReport */
/** @typedef {GroupReport["items"][number]} Row */

/** The node reads the journal of the whole period for each answer. */
const RELOAD_MS = 600_000;

/**
 * The card is left out if it is certain that no car had a group.
 * @param {Record<string, string>} period
 * @param {string} name The period in the name of a file.
 */
export function groupReport(period, name) {
  const result = query("group_report", period, RELOAD_MS);
  const report = result.value;
  const refusal = result.error && lookUp(`groups.${result.error.code}`);
  const hasRows = !refusal && report && report.items.length > 0;
  if (report && !report.groups_since && !report.items.some((it) => it.group)) return null;
  const save = () => report && download(fileName(name, report), csv(report.items));
  return card(
    t("groups.title"),
    hasRows && h("button", { type: "button", onclick: save }, icon("download"), t("groups.csv")),
    refusal ? banner("warn", refusal) : loaded(result, content),
  );
}

/** @param {GroupReport} report */
function content(report) {
  const { items, groups_since: since } = report;
  return [
    since && banner("warn", t("groups.since", { date: date(since), time: clock(since) })),
    items.length > 0 && [
      table(
        [
          { title: t("plates.group"), cell: nameAndDoubts },
          { title: t("report.entries"), cell: (row) => number(row.entries), style: "end" },
          { title: t("groups.hours"), cell: (row) => hours(row.hours), style: "end" },
          { title: t("groups.peak"), cell: (row) => number(row.peak), style: "end" },
        ],
        items,
        (row) => `group ${row.group ?? ""}`,
      ),
      h("p.soft.small", {}, t("groups.rule")),
    ],
  ];
}

/** @param {Row} row */
function nameAndDoubts(row) {
  const doubts = [
    row.inside > 0 && t("groups.inside", { count: row.inside, hours: hours(row.inside_hours) }),
    row.no_exit > 0 && t("groups.no_exit", { count: row.no_exit }),
  ];
  return [
    h("div.group-name", {}, row.group ?? t("groups.none")),
    doubts.map((it) => it && h("div.soft.small", {}, it)),
  ];
}

/** @param {number} value */
function hours(value, useGrouping = true) {
  return value.toLocaleString(locale(), { minimumFractionDigits: 2, useGrouping });
}

/**
 * @param {string} name
 * @param {GroupReport} report
 */
function fileName(name, report) {
  return partialName(`groups-${name}`, { is_copying: Boolean(report.groups_since) });
}

/** @param {Row[]} rows */
function csv(rows) {
  return csvFile([
    t("groups.columns").split(","),
    ...rows.map((it) => [
      it.group,
      it.entries,
      hours(it.hours, false),
      it.peak,
      it.inside,
      hours(it.inside_hours, false),
      it.no_exit,
    ]),
  ]);
}
