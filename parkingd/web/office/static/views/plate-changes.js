/** What an import would add, change, remove and leave out. */

import { h } from "../app/dom.js";
import { number } from "../text/format.js";
import { validityText } from "../text/periods.js";
import { remarkOf, remarks } from "../text/problems.js";
import { t } from "../text/translate.js";
import { banner, table } from "../widgets/panels.js";

/** @typedef {import("../api/documents.js").ListPreview} ListPreview */
/** @typedef {ListPreview["changes"][number]} Change */

const ROWS_SHOWN = 8;
/** Changes that take something away are shown up to this number. */
const LOSSES_SHOWN = 500;

/** @type {[import("../text/translate.js").Key, (period: Change["after"][number]) => string][]} */
const FACTS = [
  ["plates.holder", (it) => it.holder],
  ["plates.access", (it) => (it.access === "deny" ? t("plates.blocked") : "")],
  ["plates.group", (it) => it.group],
  ["plates.validity", validityText],
  ["plates.permit", (it) => it.permit],
  ["plates.note", (it) => it.reason],
];

/**
 * The different values that one fact has in these periods.
 * @param {Change["after"]} periods
 * @param {(period: Change["after"][number]) => string} fact
 */
function factText(periods, fact) {
  const values = new Set(periods.map((period) => fact(period) || "–"));
  return [...values].join(t("import.then"));
}

/** @param {Change} change */
function difference({ change, before, after, takes_away: takesAway }) {
  if (change !== "changed") {
    const periods = change === "added" ? after : before;
    const texts = FACTS.map(([, fact]) => factText(periods, fact));
    return texts.filter((text) => text !== "–").join(" · ");
  }
  const lines = FACTS.map(([label, fact]) => {
    const old = factText(before, fact);
    const now = factText(after, fact);
    const value = h("b", { class: takesAway && "bad" }, now);
    return old !== now && h("p", {}, `${t(label)}: ${old} → `, value);
  }).filter(Boolean);
  if (lines.length > 0) return lines;
  const source = (/** @type {Change["after"][number]} */ it) => it.block_source ?? "";
  return t(
    factText(before, source) === factText(after, source) ? "import.times" : "import.explicit",
  );
}

/** @param {number} count */
function further(count) {
  return count > 0 && h("p.soft.small", {}, t("import.further", { count }));
}

/** @param {ListPreview} preview */
export function changesView({ changes, unchanged }) {
  /** @type {import("../widgets/panels.js").Column<Change>[]} */
  const columns = [
    { title: t("plates.plate"), cell: (it) => h("bdi.plate", {}, it.plate) },
    { title: t("import.entry"), cell: difference, style: "small" },
  ];
  const sections = /** @type {const} */ (["removed", "changed", "added"]).map((kind) => {
    const own = changes.filter((it) => it.change === kind);
    const shown = own.filter((it, index) => index < (it.takes_away ? LOSSES_SHOWN : ROWS_SHOWN));
    const title = h("b", {}, `${t(`import.${kind}`)}: ${number(own.length)}`);
    const rows = [table(columns, shown, (it) => it.plate), further(own.length - shown.length)];
    return own.length > 0 && h("details", { key: kind, open: true }, h("summary", {}, title), rows);
  });
  return [sections, unchanged > 0 && h("b", {}, t("import.unchanged", { unchanged }))];
}

/** @param {ListPreview["left_out"]} rows */
export function leftOutView(rows) {
  const lines = rows
    .slice(0, ROWS_SHOWN)
    .map((row) =>
      h("div.buttons.small", {}, t("import.line", { line: row.line }), remarks([remarkOf(row)])),
    );
  const title = h("b", {}, t("import.failed", { count: rows.length }));
  return rows.length > 0 && banner("warn", [title, lines, further(rows.length - lines.length)]);
}
