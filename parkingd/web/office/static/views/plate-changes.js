/** What an import would add, change, remove and leave out. */

import { h } from "../app/dom.js";
import { isBlock, isFromFile, kindText, validityText } from "../text/entries.js";
import { number } from "../text/format.js";
import { remarkOf, remarks } from "../text/problems.js";
import { t } from "../text/translate.js";
import { banner, table } from "../widgets/panels.js";
import { without } from "./entry-writes.js";

/** @typedef {import("../api/documents.js").ListPreview} ListPreview */
/** @typedef {import("../api/documents.js").Entry} Entry */
/** @typedef {ListPreview["changes"][number]} Change */

const ROWS_SHOWN = 8;
/** Changes that take something away are shown up to this number. */
const LOSSES_SHOWN = 500;

/** @type {[import("../text/translate.js").Key, (entry: Entry) => string][]} */
const FACTS = [
  ["plates.holder", (it) => it.holder],
  ["plates.group", kindText],
  ["plates.validity", validityText],
  ["plates.permit", (it) => it.permit],
  ["plates.note", (it) => it.reason],
];

/**
 * The entries that go and come. One that replaces another shows only its changed fields.
 * @param {Change} change
 */
function difference({ plate, change, takes_away: takesAway, ...sides }) {
  const before = sides.before.map((it) => ({ ...it, plate }));
  const after = sides.after.map((it) => ({ ...it, plate }));
  const [gone, come] = [without(before, after), without(after, before)];
  const [old, now] = [gone[0], come[0]];
  if (old && now && gone.length + come.length === 2 && old.access === now.access)
    return changedFacts(old, now, takesAway);
  const lines = (/** @type {"goes" | "comes"} */ verb, /** @type {Entry[]} */ entries) => [
    entries.slice(0, ROWS_SHOWN).map((entry) => {
      const facts = FACTS.map(([, fact]) => fact(entry)).filter(Boolean);
      const label = h("b", { class: takesAway && "bad" }, `${t(`import.${verb}`)}: `);
      return h("p", {}, change === "changed" && label, facts.join(" · "));
    }),
    further(entries.length - ROWS_SHOWN),
  ];
  return [lines("goes", gone), lines("comes", come)];
}

/**
 * @param {Entry} old
 * @param {Entry} now
 * @param {boolean} takesAway
 */
function changedFacts(old, now, takesAway) {
  const lines = FACTS.filter(([, fact]) => fact(old) !== fact(now)).map(([label, fact]) => {
    const value = h("b", { class: takesAway && "bad" }, fact(now) || "–");
    return h("p", {}, `${t(label)}: ${fact(old) || "–"} → `, value);
  });
  const isTakenOver = isFromFile(now) && old.block_source !== now.block_source;
  if (isTakenOver) lines.push(h("p", {}, t("import.taken_over")));
  const kind = isBlock(now) && h("p", {}, t("plates.block"));
  return [kind, lines.length > 0 ? lines : t("import.times")];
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
