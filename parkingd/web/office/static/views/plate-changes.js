/** What an import would do: at the barrier, and to the entries of each plate. */

import { nowMs } from "../api/queries.js";
import { h } from "../app/dom.js";
import {
  hasExpired,
  isBlock,
  isFromFile,
  kindText,
  startMs,
  validityText,
} from "../text/entries.js";
import { number } from "../text/format.js";
import { remarkOf, remarks } from "../text/problems.js";
import { t } from "../text/translate.js";
import { table } from "../widgets/panels.js";
import { without } from "./entry-writes.js";

/** @typedef {import("../api/documents.js").ListPreview} ListPreview */
/** @typedef {import("../api/types.js").Entry} Entry */
/** @typedef {ListPreview["changes"][number]} Change */

const ROWS_SHOWN = 8;
const PLATES_SHOWN = 12;
const CHANGES_SHOWN = 500;
/** What keeps a car out comes first. */
const OUTCOMES = /** @type {const} */ (["loses", "blocked", "expired", "later", "enters"]);

/** @type {[import("../text/translate.js").Key, (entry: Entry) => string][]} */
const FACTS = [
  ["plates.holder", (it) => it.holder],
  ["plates.group", kindText],
  ["plates.validity", validityText],
  ["plates.permit", (it) => it.permit],
  ["plates.note", (it) => it.reason],
];

/** @param {Change} change */
function sidesOf({ plate, ...sides }) {
  const before = sides.before.map((it) => ({ ...it, plate }));
  const after = sides.after.map((it) => ({ ...it, plate }));
  return { before, after, gone: without(before, after), come: without(after, before) };
}

/**
 * What the barrier does with the plate after the import.
 * @param {Change} change
 * @returns {(typeof OUTCOMES)[number]}
 */
function outcomeOf(change) {
  const { before, after, come } = sidesOf(change);
  const hasBegun = (/** @type {Entry} */ it) => startMs(it) <= nowMs();
  const isTicket = (/** @type {Entry} */ it) => !isBlock(it) && !hasExpired(it);
  const blocks = after.filter((it) => isBlock(it) && !hasExpired(it));
  const tickets = after.filter(isTicket);
  if (blocks.some((it) => come.includes(it))) return "blocked";
  if (tickets.length === 0 && before.some(isTicket)) return "loses";
  if (blocks.some((it) => hasBegun(it) && !it.days && !it.hours)) return "blocked";
  if (tickets.length === 0) return "expired";
  return tickets.some(hasBegun) ? "enters" : "later";
}

/**
 * The entries that go and come. One that replaces another shows only its changed fields.
 * @param {Change} change
 */
function difference(change) {
  const { gone, come } = sidesOf(change);
  const takesAway = change.takes_away;
  const [old, now] = [gone[0], come[0]];
  if (old && now && gone.length + come.length === 2 && old.access === now.access)
    return changedFacts(old, now, takesAway);
  const lines = (/** @type {"goes" | "comes"} */ verb, /** @type {Entry[]} */ entries) => [
    entries.slice(0, ROWS_SHOWN).map((entry) => {
      const facts = FACTS.map(([, fact]) => fact(entry)).filter(Boolean);
      const label = h("b", { class: takesAway && "bad" }, `${t(`import.${verb}`)}: `);
      return h("p", {}, change.change !== "added" && label, facts.join(" · "));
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

/** @param {string[]} plates */
export function plateList(plates) {
  const count = plates.length - PLATES_SHOWN;
  const items = plates.slice(0, PLATES_SHOWN).map((it) => h("li", {}, h("bdi.plate", {}, it)));
  const more = count > 0 && h("li.soft", {}, t("plates.further", { count }));
  return plates.length > 0 && h("ul.chips", {}, items, more);
}

/**
 * The plates of a row that is left out; none if the node does not name them.
 * @param {ListPreview["left_out"][number]} row
 */
export function platesIn(row) {
  return `${row.remark?.values?.plate ?? ""}`.split(", ").filter(Boolean);
}

/**
 * How many and which plates have each outcome.
 * @param {ListPreview} preview
 */
export function outcomesView({ changes, unchanged, left_out: leftOut, without_car: withoutCar }) {
  /**
   * @param {(typeof OUTCOMES)[number] | "left_out" | "unchanged"} outcome
   * @param {number} count
   * @param {import("../app/dom.js").Child} [content]
   */
  const section = (outcome, count, content) => {
    const title = h("b", {}, `${t(`import.outcome.${outcome}`)}: ${number(count)}`);
    return count > 0 && h("div.outcome", { key: outcome, class: outcome }, title, content);
  };
  const outcomes = changes.map(outcomeOf);
  const changed = OUTCOMES.map((outcome) => {
    const plates = changes.filter((_, index) => outcomes[index] === outcome).map((it) => it.plate);
    return section(outcome, plates.length, plateList(plates));
  });
  const isChosen = (/** @type {(typeof leftOut)[number]} */ row) =>
    Number(remarkOf(row).code === "ignored_by_choice");
  const rows = leftOut
    .filter((row) => remarkOf(row).code !== "no_car")
    .sort((one, other) => isChosen(one) - isChosen(other));
  const cars = new Set(rows.flatMap((row) => (platesIn(row)[0] ? platesIn(row) : `#${row.line}`)));
  const reasons = rows.slice(0, ROWS_SHOWN).map((row) => {
    const plates = platesIn(row).map((it) => h("bdi.plate", {}, it));
    const line = t("import.row", { line: `${row.line}` });
    return h("div.buttons.small", {}, plates, line, remarks([remarkOf(row)]));
  });
  return h(
    "div.stack",
    { key: "outcomes" },
    changed,
    section("left_out", cars.size, [reasons, further(rows.length - reasons.length)]),
    section("unchanged", unchanged),
    withoutCar > 0 && h("p.soft.small", {}, t("import.without_car", { count: withoutCar })),
  );
}

/**
 * The entries of each changed plate. Only the changes that take something away are unfolded.
 * @param {ListPreview} preview
 */
export function changesView({ changes }) {
  /** @type {import("../widgets/panels.js").Column<Change>[]} */
  const columns = [
    { title: t("plates.plate"), cell: (it) => h("bdi.plate", {}, it.plate) },
    { title: t("import.entry"), cell: difference, style: "small" },
  ];
  return /** @type {const} */ (["losses", "gains"]).map((key) => {
    const open = key === "losses";
    const own = changes.filter((it) => it.takes_away === open);
    const rows = table(columns, own.slice(0, CHANGES_SHOWN), (it) => it.plate);
    const title = h("summary", {}, t(`import.${key}`, { count: own.length }));
    const more = further(own.length - CHANGES_SHOWN);
    return own.length > 0 && h("details", { key, open }, title, rows, more);
  });
}
