/** The list of known plates. */

import { get } from "../api/client.js";
import { query } from "../api/queries.js";
import { run } from "../app/actions.js";
import { h } from "../app/dom.js";
import { href, state, update } from "../app/state.js";
import { number } from "../text/format.js";
import { t } from "../text/translate.js";
import { button, download, pills, plateLink } from "../widgets/controls.js";
import { icon } from "../widgets/icons.js";
import { empty, heading, loaded, table } from "../widgets/panels.js";
import { openPlateDialog } from "./plate-form.js";
import { entryColumns, openImportDialog } from "./plate-import.js";

/** @typedef {import("../api/documents.js").ListedPlate} ListedPlate */

const PAGE_ROWS = 100;
/** Selects the denied plates. No group can have this name. */
const BLOCKED = "!";

/** @param {string} group */
export function platesView(group) {
  const save = async () => download("known-plates.csv", await get("list_export"));
  return [
    heading(
      t("tab.plates"),
      h(
        "button.wide",
        { type: "button", onclick: () => run("export", save) },
        icon("download"),
        t("plates.export"),
      ),
      button([icon("upload"), t("plates.import")], openImportDialog),
      button([icon("add"), t("plates.add")], () => openPlateDialog({}), { class: "primary" }),
    ),
    h(
      "div.card.stack",
      {},
      loaded(query("list", {}, 30_000), ({ items }) =>
        items.length > 0
          ? [filters(items, group), list(items, group)]
          : empty("list", t("plates.none"), t("plates.none.hint")),
      ),
    ),
  ];
}

/** @param {ListedPlate} entry */
function groupOf(entry) {
  return entry.access === "deny" ? BLOCKED : entry.group;
}

/**
 * @param {ListedPlate[]} entries
 * @param {string} current
 */
function filters(entries, current) {
  const counts = new Map([["", entries.length]]);
  for (const group of entries.map(groupOf).filter(Boolean))
    counts.set(group, (counts.get(group) ?? 0) + 1);
  const names = new Map([
    ["", t("plates.all")],
    [BLOCKED, t("plates.blocked")],
  ]);
  const links = [...counts].map(([group, count]) => ({
    href: href("plates", group),
    label: `${names.get(group) ?? group} ${number(count)}`,
    isCurrent: group === current,
  }));
  const oninput = (/** @type {Event} */ event) =>
    update({ plates: { filter: /** @type {HTMLInputElement} */ (event.target).value, pages: 0 } });
  const texts = { "aria-label": t("plates.filter"), placeholder: t("plates.filter") };
  return h(
    "div.row",
    { key: "filters" },
    pills(t("plates.group"), links),
    h("input.filter", { key: current, type: "search", ...texts, oninput }),
  );
}

/** @param {string} text */
function folded(text) {
  return text.toUpperCase().replace(/[\s-]/g, "");
}

/**
 * @param {ListedPlate[]} entries
 * @param {string} group
 */
function list(entries, group) {
  const { filter, pages } = state.plates;
  const wanted = folded(filter);
  const matching = entries
    .filter((entry) => !group || groupOf(entry) === group)
    .filter(
      (entry) =>
        !wanted || folded(`${entry.plate}/${entry.reason}/${entry.permit}`).includes(wanted),
    );
  if (matching.length === 0) return empty("search", t("plates.no_match"));
  const shown = matching.slice(0, (pages + 1) * PAGE_ROWS);
  const edit = (/** @type {ListedPlate} */ entry) =>
    button(icon("pen"), () => openPlateDialog(entry), {
      class: "quiet",
      "aria-label": `${t("form.change")}: ${entry.plate}`,
    });
  const more = { type: "button", onclick: () => update({ plates: { filter, pages: pages + 1 } }) };
  return [
    table(
      [
        { title: t("plates.plate"), cell: (entry) => plateLink(entry) },
        ...entryColumns(),
        { title: t("form.change"), cell: edit, style: "actions" },
      ],
      shown,
      (entry) => entry.plate,
    ),
    shown.length < matching.length &&
      h("button", more, t("plates.more", { count: matching.length - shown.length })),
  ];
}
