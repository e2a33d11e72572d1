/** A table of settings, each with a button that opens its dialog. */

import { h } from "../app/dom.js";
import { t } from "../text/translate.js";
import { table } from "../widgets/panels.js";
import { rowButton } from "./access.js";

/** @typedef {{title: string, hint?: string, shown: string | number, open: () => void}} SettingRow */

/** @param {SettingRow[]} rows */
export function settingsTable(rows) {
  const titleOf = (/** @type {SettingRow} */ { title }) => title;
  return table(
    [
      {
        title: t("access.name"),
        cell: ({ title, hint }) => [title, hint && h("small.wide", {}, hint)],
      },
      { title: t("settings.value"), cell: ({ shown }) => shown, style: "value" },
      changeColumn(titleOf, ({ open }) => open()),
    ],
    rows,
    titleOf,
  );
}

/**
 * @template Row
 * @param {(row: Row) => string} titleOf
 * @param {(row: Row) => void} open
 * @returns {import("../widgets/panels.js").Column<Row>}
 */
export function changeColumn(titleOf, open) {
  return {
    title: t("form.change"),
    cell: (row) => rowButton(t("form.change"), titleOf(row), () => open(row)),
    style: "actions",
  };
}
