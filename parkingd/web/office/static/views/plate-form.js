/** The dialogs that add, change and move an entry of the list of known plates. */

import { post } from "../api/client.js";
import { showDone } from "../app/actions.js";
import { h } from "../app/dom.js";
import { href, state } from "../app/state.js";
import { localMs } from "../text/format.js";
import {
  endMs,
  hasExpired,
  listingText,
  periodsOf,
  periodsText,
  startMs,
} from "../text/periods.js";
import { t } from "../text/translate.js";
import { button, choice, plateField } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { banner } from "../widgets/panels.js";
import { applyToOthers, otherEntries, ownValues, theseToo } from "./other-entries.js";
import { edits, endOfDayMs, periodFields, valuesOf } from "./period-fields.js";
import { block, end, findEntry, merge, restore, showSaved } from "./period-writes.js";
import { interruptedBy, openRemoveDialog, openRemovePeriodDialog } from "./plate-removal.js";

/** @typedef {import("../api/documents.js").ListedPlate} ListedPlate */
/** @typedef {import("../text/periods.js").Period} Period */
/** @typedef {import("../app/state.js").Values} Values */

/**
 * The dates, days and hours among a form's values.
 * @param {Values} values
 */
function timesOf({ valid_from = "", until = "", days = "", hours = "" }) {
  return { valid_from, until, days, hours };
}

/**
 * Whether an entry has a period after this last day.
 * @param {ListedPlate} entry
 * @param {string | undefined} until
 */
function outlasts(entry, until) {
  return !hasExpired(entry) && periodsOf(entry).some((it) => endMs(it) > endOfDayMs(until));
}

/** @param {ListedPlate | {plate?: string}} entry */
export function openPlateDialog(entry) {
  if ("access" in entry) return openPeriodDialog(entry, entry);
  const initial = { ...valuesOf({}), plate: entry.plate ?? "" };
  openDialog({
    title: t("plates.add"),
    body: (typed) => [
      plateField(t("plates.plate"), { value: entry.plate, autofocus: !entry.plate }),
      periodFields(initial, typed),
    ],
    submit: async ({ plate = "", ...typed }) => {
      const listed = await findEntry(plate);
      const edited = { access: "allow", ...edits(initial, typed) };
      if (listed) openListedDialog(plate, listed, edited);
      else await showSaved(plate, await merge(plate, { until: "", ...edited }));
    },
  });
}

/**
 * Asks before a new entry changes an existing one.
 * @param {string} plate
 * @param {ListedPlate} listed
 * @param {Values} edited
 */
function openListedDialog(plate, listed, edited) {
  const blocks = edited.access === "deny";
  const lifts = listed.access === "deny" && !blocks && !hasExpired(listed);
  const hasRest = outlasts(listed, edited.until);
  const known = [listed.holder, periodsText(listed), listed.reason].filter(Boolean).join(" · ");
  openDialog({
    title: t("plates.exists", { plate: listed.plate }),
    body: (typed) => [
      banner("warn", known),
      h("p", {}, t(hasRest ? "plates.exists.rest" : "plates.exists.hint")),
      blocks && theseToo("block", otherEntries(listed), typed),
    ],
    confirm: t(lifts ? "plates.unblock" : "form.change"),
    ...(lifts && { style: "danger" }),
    submit: async (typed) => {
      if (blocks) return saveBlock(plate, edited, typed);
      // The times of a block or of another period do not apply to the new one.
      const isFresh = edited.valid_from || hasExpired(listed) || listed.access === "deny";
      const fields = { ...(isFresh && { until: "" }), ...(hasRest && timesOf({})), ...edited };
      const keepsRest = hasRest || Boolean(edited.valid_from && listed.later.length > 0);
      const answer = await merge(plate, fields, { keepsRest });
      await showSaved(plate, answer);
    },
  });
}

/**
 * Blocks a plate, and the selected other entries of its holder.
 * @param {string} plate
 * @param {Values} edited
 * @param {Values} typed
 */
async function saveBlock(plate, edited, typed) {
  const shared = { ...timesOf(edited), ...(edited.reason && { reason: edited.reason }) };
  const own = await block(plate, { ...edited, ...shared });
  const { answer, text } = await applyToOthers(typed, own, (other) => block(other.plate, shared));
  await showSaved(plate, answer, ["access_shortened", "details_replaced"], text);
}

/**
 * @param {ListedPlate} entry
 * @param {Period} period The entry itself, or one of its later periods.
 */
function openPeriodDialog(entry, period) {
  const { plate } = entry;
  const isFirst = period === entry;
  const initial = { ...valuesOf(period), plate };
  // The times of a ticket do not limit its block, so the form empties them.
  const asBlock = { ...initial, ...timesOf({}) };
  const blocks = (/** @type {Values} */ typed) =>
    isFirst && typed.access && entry.access === "allow";
  const link = { class: "link" };
  const laterRow = (/** @type {Period} */ next) =>
    h(
      "p.small",
      {},
      t("plates.then", { period: listingText(next) }),
      button(t("form.change"), () => openPeriodDialog(entry, next), link),
    );
  const remove = () => (isFirst ? openRemoveDialog(entry) : openRemovePeriodDialog(entry, period));
  openDialog({
    title: `${t(isFirst ? "car.edit_listing" : "plates.later")}: ${plate}`,
    body: (typed) => [
      blocks(typed)
        ? [
            periodFields(asBlock, {}, period.zone),
            h("p.soft.small", {}, t("plates.block.hint", { periods: periodsText(entry) })),
            theseToo("block", otherEntries(entry), typed),
          ]
        : [
            periodFields(initial, typed, period.zone),
            isFirst && entry.later.map(laterRow),
            dateChoices(entry, period, typed),
          ],
      h(
        "div.row",
        { key: "actions" },
        button(t(isFirst ? "plates.remove" : "plates.later.remove"), remove, { class: "link bad" }),
        isFirst && button(t("plates.move"), () => openMoveDialog(entry), link),
        !hasExpired(entry) && button(t("plates.renew"), () => openRenewalDialog(entry), link),
      ),
    ],
    submit: (typed) =>
      blocks(typed)
        ? saveBlock(plate, edits(asBlock, ownValues(typed)), typed)
        : saveEdit(entry, period, typed),
  });
}

/**
 * The questions that a change of a period's dates raises.
 * @param {ListedPlate} entry
 * @param {Period} period
 * @param {Values} typed
 */
function dateChoices(entry, period, typed) {
  const { until, valid_from: from } = edits(valuesOf(period), typed);
  const interrupted = interruptedBy(entry, period);
  if (interrupted) return (until || from) && interrupted.offer;
  if (period.access === "deny" || !outlasts(entry, until)) return null;
  const later = period === entry ? entry.later : [];
  const isShorter = endOfDayMs(until) < endMs(period);
  const checked = isShorter && later.at(-1)?.group === period.group;
  return [
    later.length > 0 &&
      later.every((next) => next.access === "allow") &&
      choice(t("plates.end_later"), { name: "ends_later", checked }),
    (isShorter || typed.ends_later) &&
      theseToo("end", otherEntries(entry, endOfDayMs(until)), typed),
  ];
}

/**
 * @param {ListedPlate} entry
 * @param {Period} period
 * @param {Values} values
 */
async function saveEdit(entry, period, { ends_later: endsLater, restores, ...typed }) {
  const { plate } = entry;
  const initial = valuesOf(period);
  const edited = edits(initial, ownValues(typed));
  const [oldStart, oldEnd] = [startMs(period), endMs(period)];
  const typedStart = edited.valid_from ? localMs(edited.valid_from) : 0;
  const newStart = "valid_from" in edited ? typedStart : oldStart;
  const newEnd = "until" in edited ? endOfDayMs(edited.until) : oldEnd;
  const replaces = Boolean(endsLater);
  const hasMoved = newStart !== oldStart || newEnd !== oldEnd;
  const keepsRest = hasMoved && !replaces && entry.later.length > 0;
  const own = await merge(plate, edited, {
    zone: period.zone,
    period: oldStart,
    replaces,
    keepsRest,
  });

  const remaining = period === entry && !replaces ? entry.later : [];
  for (const next of remaining.filter((it) => endMs(it) > newEnd)) {
    const shared = sharedEdits(edited, initial, valuesOf(next));
    if (Object.keys(shared).length > 0)
      await merge(plate, shared, { zone: next.zone, period: Math.max(startMs(next), newEnd) });
  }
  const ticket = restores && interruptedBy(entry, period)?.ticket;
  if (ticket) {
    await restore(plate, ticket, oldStart, Math.min(oldEnd, newStart));
    await restore(plate, ticket, Math.max(oldStart, newEnd), oldEnd);
    // The ticket has the free days back, so the warnings about their loss are outdated.
    const outdated = ["access_shortened", "details_replaced", "holder_has_others", "later_kept"];
    return showSaved(plate, own, outdated);
  }
  const { answer, text } = await applyToOthers(typed, own, (it) => end(it, edited.until ?? ""));
  await showSaved(plate, answer, edited.access === "deny" ? ["access_shortened"] : [], text);
}

/**
 * The edits that also apply to a later period: those of the fields, other than the dates, in which
 * the two periods were equal.
 * @param {Values} edited
 * @param {Values} present
 * @param {Values} later
 */
function sharedEdits({ until, valid_from, ...edited }, present, later) {
  const fields = Object.entries(edited);
  return Object.fromEntries(fields.filter(([name]) => present[name] === later[name]));
}

/** @param {ListedPlate} entry */
function openMoveDialog({ plate: old }) {
  openDialog({
    title: `${t("plates.move")}: ${old}`,
    body: () => [
      plateField(t("plates.move.new"), { autofocus: true }),
      h("p.soft", {}, t("plates.move.hint", { plate: old })),
    ],
    submit: async ({ plate = "" }) => {
      showDone(t("plates.moved", { old, plate }), await post("list_move", { old, new: plate }));
      if (state.route.view === "car") location.hash = href("car", plate);
    },
  });
}

/** @param {ListedPlate} entry */
function openRenewalDialog(entry) {
  const { plate } = entry;
  const last = entry.later.at(-1) ?? entry;
  const initial = valuesOf({ ...last, valid_from: last.until, until: null });
  openDialog({
    title: `${t("plates.later")}: ${plate}`,
    body: (typed) => [
      h("p", {}, t("plates.renew.hint", { periods: periodsText(entry) })),
      periodFields(initial, typed, last.zone, true),
      typed.access && theseToo("block", otherEntries(entry), typed),
    ],
    submit: async (typed) => {
      const fields = { access: "allow", ...ownValues(typed) };
      if (typed.access) return saveBlock(plate, fields, typed);
      const keepsRest = localMs(typed.valid_from ?? "") < endMs(last);
      const answer = await merge(plate, fields, { zone: last.zone, keepsRest });
      await showSaved(plate, answer);
    },
  });
}
