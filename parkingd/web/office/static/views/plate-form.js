/** One entry of the list of known plates: in words, and as a form. */

import { HOLDER_LENGTH_MAX, REASON_LENGTH_MAX } from "../api/choices.js";
import { change, get, post } from "../api/client.js";
import { nowMs, office, query } from "../api/queries.js";
import { showDone, showRemarks } from "../app/actions.js";
import { h } from "../app/dom.js";
import { href, state } from "../app/state.js";
import { addDays, date, localDate, localMs, translatedDays, zoneName } from "../text/format.js";
import { remarksIn } from "../text/problems.js";
import { t } from "../text/translate.js";
import { button, choice, field, plateField } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { banner } from "../widgets/panels.js";

/** @typedef {import("../api/documents.js").ListedPlate} ListedPlate */
/** @typedef {Omit<ListedPlate, "plate" | "later">} Period */
/** @typedef {import("../app/state.js").Values} Values */

/**
 * An entry that ends at midnight is valid through the day before.
 * @param {string} until
 */
function lastValidMs(until) {
  return Date.parse(until) - 1;
}

/** @param {Period} entry */
export function hasExpired({ until }) {
  return until !== null && Date.parse(until) <= nowMs();
}

/** @param {Period} entry */
export function validityText(entry) {
  const { until, valid_from: from, days, hours, zone } = entry;
  const end = until
    ? t(hasExpired(entry) ? "plates.ended" : "plates.until", { date: date(lastValidMs(until)) })
    : t("plates.no_end");
  const start = from && Date.parse(from) > nowMs() && t("plates.from", { date: date(from) });
  return [start, end, translatedDays(days), hours, zone !== zoneName() && zone]
    .filter(Boolean)
    .join(", ");
}

/** @param {Period} entry */
export function listingText(entry) {
  const kind = entry.access === "deny" ? t("plates.blocked") : entry.group || t("plates.known");
  return `${kind}, ${validityText(entry)}`;
}

/**
 * The fields of the form for a period.
 * @param {Partial<Period>} period
 * @returns {Values}
 */
function valuesOf({ access = "allow", until, valid_from: from, days, ...texts }) {
  const { holder = "", group = "", reason = "", hours = "", permit = "" } = texts;
  return {
    ...{ access, holder, group, reason, hours, permit, days: translatedDays(days) },
    until: until ? localDate(lastValidMs(until)) : "",
    valid_from: from ? localDate(from) : "",
  };
}

/**
 * @param {Values} initial
 * @param {Values} typed
 * @param {string} [zone]
 */
function periodFields(initial, typed, zone, needsStart = false) {
  const input = (/** @type {string} */ name, more = {}) => ({
    name,
    value: initial[name],
    ...more,
  });
  const day = { type: "date", max: "9999-12-30" };
  const start = needsStart && { required: true, min: addDays(localDate(nowMs()), 1) };
  const group = { list: "groups", placeholder: t("plates.group.example") };
  const zoneHint = t("plates.zone", { zone: zone || zoneName() });
  const isLimited = typed.access && (typed.until || typed.days || typed.hours);
  const groups = groupNames().map((value) => h("option", { value }));
  return [
    field(t("plates.holder"), input("holder", { maxlength: HOLDER_LENGTH_MAX })),
    h(
      "div.pair",
      {},
      field(t("plates.group"), input("group", { ...group, autofocus: Boolean(initial.plate) })),
      field(t("plates.note"), input("reason", { maxlength: REASON_LENGTH_MAX })),
      field(t("plates.first_day"), input("valid_from", { ...day, ...start })),
      field(
        t("plates.last_day"),
        input("until", { ...day, autofocus: needsStart, required: needsStart }),
      ),
    ),
    h("datalist", { id: "groups" }, groups),
    choice(t("plates.block"), {
      name: "access",
      value: "deny",
      checked: initial.access === "deny",
    }),
    isLimited && banner("warn", t("plates.block.limited")),
    h(
      "details",
      { open: Boolean(initial.days || initial.hours || initial.permit) },
      h("summary", {}, t("plates.terms")),
      h(
        "div.pair",
        {},
        field(t("plates.days"), input("days", { placeholder: translatedDays("mon-fri") })),
        field(t("plates.hours"), input("hours", { placeholder: "08:00-18:00" }), zoneHint),
        field(t("plates.permit"), input("permit")),
      ),
    ),
  ];
}

/**
 * The fields that were edited. Only those are sent, so that two people do not undo each other.
 * @param {Values} initial
 * @param {Values} typed
 */
function edits(initial, typed) {
  const fields = Object.entries({ access: "allow", ...typed });
  return Object.fromEntries(fields.filter(([name, value]) => value !== initial[name]));
}

/**
 * @param {string} plate
 * @param {Values} edited
 * @param {string} [zone]
 * @param {true} [replace] The other periods of the plate end.
 */
function merge(plate, edited, zone, replace) {
  const { until, valid_from: from, days, hours } = edited;
  const parts = {
    until: until ? new Date(localMs(addDays(until, 1))) : null,
    valid_from: from ? new Date(localMs(from)) : null,
    clear: ["until", "valid_from"].filter((name) => edited[name] === "").join() || null,
    zone: (days || hours) && !zone ? zoneName() : null,
  };
  return change("list_add", { ...edited, ...parts, plate, merge: true, replace });
}

/** @param {Period} period The value of the argument `period` that selects it. */
function startOf(period) {
  return period.valid_from ?? new Date(0).toISOString();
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
      const { items } = await get("search", { text: plate });
      const listed = items.find((found) => found.match === "exact" && found.listed)?.listed;
      const edited = { access: "allow", ...edits(initial, typed) };
      // The end of a block or of another period does not apply to the new one.
      const isFresh = typed.valid_from || !listed || hasExpired(listed) || listed.access === "deny";
      const fields = isFresh ? { until: "", ...edited } : edited;
      const save = async () => showDone(t("plates.saved", { plate }), await merge(plate, fields));
      if (!listed) return save();
      const lifts = listed.access === "deny" && !typed.access && !hasExpired(listed);
      const known = [listed.holder, listingText(listed), listed.reason].filter(Boolean).join(" · ");
      openDialog({
        title: t("plates.exists", { plate: listed.plate }),
        body: () => [banner("warn", known), h("p", {}, t("plates.exists.hint"))],
        confirm: t(lifts ? "plates.unblock" : "form.change"),
        ...(lifts && { style: "danger" }),
        submit: save,
      });
    },
  });
}

/**
 * @param {ListedPlate} entry
 * @param {Period} period The entry itself, or one of its later periods.
 */
function openPeriodDialog(entry, period) {
  const { plate } = entry;
  const isFirst = period === entry;
  const initial = { ...valuesOf(period), plate };
  const later = isFirst ? entry.later : [];
  const link = { class: "link" };
  const laterRow = (/** @type {Period} */ next) =>
    h(
      "p.small",
      {},
      t("plates.then", { period: listingText(next) }),
      button(t("form.change"), () => openPeriodDialog(entry, next), link),
    );
  const isShortened = (/** @type {Values} */ { until }) =>
    until && period.access === "allow" && (!period.until || until < `${valuesOf(period).until}`);
  const mayEndLater = later.length > 0 && later.every((next) => next.access === "allow");
  const remove = () => openRemoveDialog(entry, isFirst ? undefined : period);
  openDialog({
    title: `${t(isFirst ? "car.edit_listing" : "plates.later")}: ${plate}`,
    body: (typed) => [
      periodFields(initial, typed, period.zone),
      later.map(laterRow),
      mayEndLater &&
        isShortened(typed) &&
        choice(t("plates.end_later"), { name: "ends_later", checked: true }),
      h(
        "div.row",
        {},
        button(t(isFirst ? "plates.remove" : "plates.later.remove"), remove, { class: "link bad" }),
        isFirst && button(t("plates.move"), () => openMoveDialog(entry), link),
        !hasExpired(entry) && button(t("plates.renew"), () => openRenewalDialog(entry), link),
      ),
    ],
    submit: async ({ ends_later: endsLater, ...typed }) => {
      const edited = edits(initial, typed);
      const own = { ...edited, period: startOf(period) };
      const answer = await merge(plate, own, period.zone, endsLater ? true : undefined);
      const remaining = endsLater ? [] : later;
      for (const next of remaining) {
        const shared = sharedEdits(edited, initial, valuesOf(next));
        if (Object.keys(shared).length > 0)
          await merge(plate, { ...shared, period: startOf(next) }, next.zone);
      }
      // A block has just been copied to the later periods, so they allow nothing.
      showSaved(plate, answer, edited.access === "deny" ? "later_kept" : "");
    },
  });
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

/**
 * @param {string} plate
 * @param {import("../api/documents.js").Change} answer
 * @param {string} settled The code of a warning that the dialog has dealt with.
 */
function showSaved(plate, answer, settled) {
  const details = remarksIn(answer).filter(({ code }) => code !== settled);
  showRemarks(t("plates.saved", { plate }), details);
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
      h("p", {}, t("plates.renew.hint", { period: listingText(last) })),
      periodFields(initial, typed, last.zone, true),
    ],
    submit: async ({ valid_from = "", until = "", ...typed }) => {
      const answer = await merge(plate, { ...edits(initial, typed), valid_from, until }, last.zone);
      showSaved(plate, answer, "earlier_kept");
    },
  });
}

function groupNames() {
  const used = [
    ...(office().value?.lot?.groups ?? []),
    ...(query("list", {}, 30_000).value?.items ?? []),
  ];
  return [...new Set(used.map((each) => each.group))].filter(Boolean).sort();
}

/**
 * The starts of the renewals that have extended a later period.
 * @param {ListedPlate} entry
 * @param {Period} period
 */
function renewalsOf({ later, parts = [] }, period) {
  const next = later[later.indexOf(period) + 1];
  const starts = parts.map((part) => part.valid_from ?? "");
  return starts.filter((start) => start > startOf(period) && !(next && start >= startOf(next)));
}

/**
 * @param {ListedPlate} entry
 * @param {Period} [period] Remove only this one.
 */
function openRemoveDialog(entry, period) {
  const { plate } = entry;
  openDialog({
    title: t(period ? "plates.later.remove" : "plates.remove"),
    body: () => h("p", {}, period ? listingText(period) : t("plates.remove.question", { plate })),
    confirm: t("form.remove"),
    style: "danger",
    submit: async () => {
      const renewals = period ? renewalsOf(entry, period) : [];
      for (const start of renewals) await change("list_remove", { plate, period: start });
      const answer = await change("list_remove", { plate, period: period?.valid_from });
      showDone(t(period ? "plates.saved" : "plates.removed", { plate }), answer);
    },
  });
}
