/** The list of known plates. */

import { get } from "../api/client.js";
import { nowMs, query } from "../api/queries.js";
import { run } from "../app/actions.js";
import { h } from "../app/dom.js";
import { href, state, update } from "../app/state.js";
import {
  entriesOf,
  hasExpired,
  holderOf,
  isBlock,
  kindText,
  listingText,
  NAMED_MAX,
  validityText,
} from "../text/entries.js";
import { DAY_MS, number } from "../text/format.js";
import { t } from "../text/translate.js";
import { button, download, pills, plateLink } from "../widgets/controls.js";
import { icon } from "../widgets/icons.js";
import { empty, heading, loaded, table } from "../widgets/panels.js";
import { openAddDialog, openPlateDialog } from "./plate-entries.js";
import { openImportDialog } from "./plate-import.js";
import { openRemoveExpiredDialog } from "./plate-removal.js";

/** @typedef {import("../api/documents.js").ListedPlate} ListedPlate */

const PAGE_ROWS = 100;
/** Selects the denied plates. No group can have this name. */
const BLOCKED = "!";
/** Selects the tickets that end soon and are not renewed. */
const ENDING = "!ending";
const ENDING_DAYS = 30;
const EXPIRED = "!expired";

/** @param {string} group */
export function platesView(group) {
  const spreadsheet = number(0.5).includes(",") ? "semicolon" : "comma";
  const save = async () => download("known-plates.csv", await get("list_export", { spreadsheet }));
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
      button([icon("add"), t("plates.add")], () => openAddDialog(), { class: "primary" }),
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
function ticketEndMs(entry) {
  return Date.parse(entry.ticket_ends ?? "");
}

/** @param {ListedPlate} entry */
function groupsOf(entry) {
  const entries = entriesOf(entry);
  const groups = entries.map((it) => (isBlock(it) ? (hasExpired(it) ? "" : BLOCKED) : it.group));
  const days = (ticketEndMs(entry) - nowMs()) / DAY_MS;
  if (days > 0 && days <= ENDING_DAYS) groups.push(ENDING);
  if (entries.every(hasExpired)) groups.push(EXPIRED);
  return [...new Set(groups)].filter(Boolean);
}

/** @param {ListedPlate} item */
function furtherEntries(item) {
  const shown = entriesOf(item).slice(1, NAMED_MAX);
  const count = item.later.length - shown.length;
  const opener = { type: "button", onclick: () => openPlateDialog(item.plate) };
  return [
    shown.map((it) => h("p.soft.small", {}, t("plates.also", { entry: listingText(it) }))),
    count > 0 && h("button.link.small", opener, t("plates.further", { count })),
  ];
}

/** @returns {import("../widgets/panels.js").Column<ListedPlate>[]} */
function entryColumns() {
  return [
    { title: t("plates.plate"), cell: (it) => [plateLink(it), h("small", {}, holderOf(it))] },
    {
      title: t("plates.group"),
      cell: (it) => [
        isBlock(it) ? h("b.bad", {}, kindText(it)) : kindText(it),
        it.permit && h("p.soft.small", {}, t("plates.with_permit", { permit: it.permit })),
      ],
    },
    {
      title: t("plates.validity"),
      cell: (it) => [
        h("span", { class: hasExpired(it) && "badge" }, validityText(it)),
        furtherEntries(it),
      ],
    },
    { title: t("plates.note"), cell: (it) => it.reason, style: "wide soft" },
  ];
}

/**
 * @param {ListedPlate[]} entries
 * @param {string} current
 */
function filters(entries, current) {
  const counts = new Map([["", entries.length]]).set(ENDING, 0);
  for (const group of entries.flatMap(groupsOf)) counts.set(group, (counts.get(group) ?? 0) + 1);
  const names = new Map([
    ["", t("plates.all")],
    [ENDING, t("plates.ending", { days: ENDING_DAYS })],
    [EXPIRED, t("plates.expired")],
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
  const texts = (/** @type {ListedPlate} */ entry) =>
    [entry.plate, entriesOf(entry).map((it) => [it.holder, it.reason, it.permit])].join();
  const matching = entries
    .filter((entry) => !group || groupsOf(entry).includes(group))
    .filter((entry) => !wanted || folded(texts(entry)).includes(wanted));
  if (group === ENDING) matching.sort((one, other) => ticketEndMs(one) - ticketEndMs(other));
  if (matching.length === 0) return empty("search", t("plates.no_match"));
  const shown = matching.slice(0, (pages + 1) * PAGE_ROWS);
  const edit = (/** @type {ListedPlate} */ entry) =>
    button(icon("pen"), () => openPlateDialog(entry.plate), {
      class: "quiet",
      "aria-label": `${t("form.change")}: ${entry.plate}`,
    });
  const more = { type: "button", onclick: () => update({ plates: { filter, pages: pages + 1 } }) };
  const removeAll = button(t("plates.expired.remove"), () => openRemoveExpiredDialog(matching));
  return [
    group === EXPIRED && !wanted && h("div.buttons", { key: "expired" }, removeAll),
    table(
      [...entryColumns(), { title: t("form.change"), cell: edit, style: "actions" }],
      shown,
      (entry) => entry.plate,
    ),
    shown.length < matching.length &&
      h("button", more, t("plates.more", { count: matching.length - shown.length })),
  ];
}
