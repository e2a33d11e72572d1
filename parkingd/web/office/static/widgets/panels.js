/** Cards, tables, and the waiting, empty and failed states of a view. */

import { refresh } from "../api/queries.js";
import { h } from "../app/dom.js";
import { errorText } from "../text/problems.js";
import { t } from "../text/translate.js";
import { icon } from "./icons.js";

/** @typedef {import("../app/dom.js").Child} Child */

/**
 * The view of an answer, or else that it is awaited or has failed.
 * @template T
 * @param {import("../api/queries.js").Result<T>} result
 * @param {(value: T) => Child} view
 * @returns {Child}
 */
export function loaded({ value, error }, view) {
  // The status line reports a node that is silent, and the sign-in a session that has ended.
  const isOutdated = error && !isUnanswered(error) && error.status !== 401;
  if (value !== undefined) return [isOutdated && banner("warn", errorText(error)), view(value)];
  if (!error)
    return h(
      "div.placeholder",
      { key: "waiting", role: "status" },
      icon("spinner"),
      t("view.waiting"),
    );
  return h(
    "div.placeholder",
    { key: "failed", role: "alert" },
    icon("warning", "bad"),
    h("b", {}, t("view.failed")),
    h("div", {}, isUnanswered(error) ? t("status.lost") : errorText(error)),
    h("button", { type: "button", onclick: refresh }, t("view.retry")),
  );
}

/** @param {{code: string}} error */
function isUnanswered({ code }) {
  return code === "no_answer" || code === "timed_out";
}

/**
 * @param {import("./icons.js").Icon} symbol
 * @param {string} title
 * @param {string} [hint]
 */
export function empty(symbol, title, hint) {
  return h(
    "div.placeholder",
    { key: "empty" },
    icon(symbol),
    h("b", {}, title),
    hint && h("p", {}, hint),
  );
}

/**
 * @param {"good" | "warn" | "bad"} tone
 * @param {Child} content
 */
export function banner(tone, content) {
  const attributes = { key: tone, class: `is-${tone}`, role: tone === "bad" && "alert" };
  return h(
    "div.banner",
    attributes,
    icon(tone === "good" ? "check" : "warning", tone),
    h("div", {}, content),
  );
}

/**
 * @param {string} title
 * @param {Child} actions
 * @param {Child[]} content
 */
export function card(title, actions, ...content) {
  const head = h("header.row", {}, h("h2", {}, title), actions && h("div.buttons", {}, actions));
  return h("section.card.stack", { key: title, tabindex: -1 }, head, content);
}

/**
 * The heading of a view.
 * @param {Child} title
 * @param {Child[]} actions
 */
export function heading(title, ...actions) {
  return h("header.row", {}, h("h1", {}, title), h("div.buttons", {}, actions));
}

/** @param {[string, Child][]} rows A row without a value is left out. */
export function facts(rows) {
  const shown = rows.filter(([, value]) => value);
  return h(
    "dl.facts",
    {},
    shown.map(([name, value]) => [h("dt", {}, name), h("dd", {}, value)]),
  );
}

/**
 * @template Row
 * @typedef {object} Column
 * @property {string} title
 * @property {(row: Row) => Child} cell
 * @property {string} [style] `wide`: not on a phone. `end`: aligned right. `actions`: no title.
 */

/**
 * A table whose first column names the row.
 * @template Row
 * @param {Column<Row>[]} columns
 * @param {Row[]} rows
 * @param {(row: Row) => string} keyOf
 * @param {Row} [total]
 */
export function table(columns, rows, keyOf, total) {
  const line = (/** @type {Row} */ row) =>
    h(
      "tr",
      { key: keyOf(row) },
      columns.map(({ cell, style }, index) =>
        h(index === 0 ? "th" : "td", { class: style, scope: index === 0 && "row" }, cell(row)),
      ),
    );
  const titles = columns.map(({ title, style }) =>
    h("th", { class: style, scope: "col" }, h("span", {}, title)),
  );
  return h(
    "table",
    {},
    h("thead", {}, h("tr", {}, titles)),
    h("tbody", {}, rows.map(line)),
    total && h("tfoot", {}, line(total)),
  );
}
