/** The form fields for a ticket or a block. */

import { HOLDER_LENGTH_MAX, REASON_LENGTH_MAX } from "../api/choices.js";
import { office, query } from "../api/queries.js";
import { h } from "../app/dom.js";
import { isBlock } from "../text/entries.js";
import { addDays, clock, localDate, localMs, translatedDays, zoneName } from "../text/format.js";
import { t } from "../text/translate.js";
import { field } from "../widgets/controls.js";

/** @typedef {import("../api/types.js").Entry} Entry */
/** @typedef {import("../app/dom.js").Attributes} Attributes */
/** @typedef {import("../app/state.js").Values} Values */

/**
 * The end of an entry with this last valid day.
 * @param {string | undefined} day
 */
export function endOfDayMs(day) {
  return day ? localMs(addDays(day, 1)) : Infinity;
}

/**
 * The fields of the form for an entry.
 * @param {Entry} entry
 * @returns {Values}
 */
function valuesOf({ until, valid_from: from, days, holder, group, reason, hours, permit }) {
  return {
    ...{ holder, group, reason, hours, permit, days: translatedDays(days) },
    until: until ? localDate(Date.parse(until) - 1) : "", // Midnight ends the day before.
    valid_from: from ? localDate(from) : "",
  };
}

/**
 * The entry with the edited fields. The others keep what the form cannot show, such as the time of
 * day at which the entry begins.
 * @param {Entry} entry
 * @param {Values} typed
 * @returns {Entry}
 */
export function withEdits(entry, typed) {
  const initial = valuesOf(entry);
  const isEdited = (/** @type {string} */ name) => name in initial && typed[name] !== initial[name];
  const edits = Object.fromEntries(Object.entries(typed).filter(([name]) => isEdited(name)));
  const { until, valid_from: from } = edits;
  const edited = { ...entry, ...edits };
  if ("until" in edits) edited.until = until ? new Date(endOfDayMs(until)).toISOString() : null;
  if ("valid_from" in edits)
    edited.valid_from = from ? new Date(localMs(from)).toISOString() : null;
  return { ...edited, zone: edited.days || edited.hours ? entry.zone || zoneName() : "" };
}

/**
 * @param {Entry} entry
 * @param {Values} typed
 */
export function entryFields(entry, typed) {
  const [initial, edited, isTicket] = [valuesOf(entry), withEdits(entry, typed), !isBlock(entry)];
  const input = (/** @type {string} */ name, more = {}) => ({
    name,
    value: typed[name] ?? initial[name], // A field whose label changes is created again.
    ...more,
  });
  const day = (/** @type {"valid_from" | "until"} */ name) => {
    // The limits refuse a year of two digits, but never the stored date.
    const [min, , max] = ["2000-01-01", initial[name] || "2000-01-01", "9999-12-30"].sort();
    const time = edited[name] && clock(edited[name]);
    const hint = time && time !== "00:00" ? t(`plates.time.${name}`, { time }) : "";
    return field(
      t(`plates.${entry.access}.${name}`),
      input(name, { type: "date", min, max }),
      hint,
    );
  };
  const autofocus = Boolean(entry.plate);
  const group = { list: "groups", placeholder: t("plates.group.example"), autofocus };
  const note = { maxlength: REASON_LENGTH_MAX, autofocus: autofocus && !isTicket };
  return [
    field(t("plates.holder"), input("holder", { maxlength: HOLDER_LENGTH_MAX })),
    h(
      "div.pair",
      {},
      isTicket && field(t("plates.group"), input("group", group)),
      field(t("plates.note"), input("reason", note)),
    ),
    h("div.pair", {}, day("valid_from"), day("until")),
    isTicket && groupOptions(),
    h(
      "details",
      { open: Boolean(initial.days || initial.hours || (isTicket && initial.permit)) },
      h("summary", {}, t(isTicket ? "plates.terms" : "plates.block.terms")),
      h(
        "div.pair",
        {},
        weeklyFields(initial, { hint: t("plates.zone", { zone: entry.zone || zoneName() }) }),
        isTicket && field(t("plates.permit"), input("permit")),
      ),
    ),
  ];
}

/**
 * @param {Values} initial
 * @param {{days?: Attributes, hours?: Attributes, hint?: string}} more The hint is for the hours.
 */
export function weeklyFields({ days, hours }, more) {
  const suchAs = (/** @type {string} */ example) => t("hours.example", { example });
  return [
    field(t("plates.days"), {
      name: "days",
      value: days,
      placeholder: suchAs(translatedDays("mon-fri")),
      ...more.days,
    }),
    field(
      t("plates.hours"),
      { name: "hours", value: hours, placeholder: suchAs("8-18:30"), ...more.hours },
      more.hint,
    ),
  ];
}

/** The suggestions for a field with `list: "groups"`. */
export function groupOptions() {
  const used = [
    ...(office().value?.lot?.groups ?? []),
    ...(office().value?.lot?.limits ?? []),
    ...(query("list", {}, 30_000).value?.items ?? []).flatMap((it) => [it, ...it.later]),
  ];
  const names = [...new Set(used.map((each) => each.group))].filter(Boolean).sort();
  return h(
    "datalist",
    { id: "groups" },
    names.map((value) => h("option", { value })),
  );
}
