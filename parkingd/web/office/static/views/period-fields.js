/** The form fields for one period of a known plate. */

import { HOLDER_LENGTH_MAX, REASON_LENGTH_MAX } from "../api/choices.js";
import { nowMs, office, query } from "../api/queries.js";
import { h } from "../app/dom.js";
import { addDays, localDate, localMs, translatedDays, zoneName } from "../text/format.js";
import { t } from "../text/translate.js";
import { choice, field } from "../widgets/controls.js";
import { banner } from "../widgets/panels.js";

/** @typedef {import("../text/periods.js").Period} Period */
/** @typedef {import("../app/dom.js").Attributes} Attributes */
/** @typedef {import("../app/state.js").Values} Values */

/**
 * The end of a period with this last valid day.
 * @param {string | undefined} day
 */
export function endOfDayMs(day) {
  return day ? localMs(addDays(day, 1)) : Infinity;
}

/**
 * The fields of the form for a period.
 * @param {Partial<Period>} period
 * @returns {Values}
 */
export function valuesOf({ access = "allow", until, valid_from: from, days, ...texts }) {
  const { holder = "", group = "", reason = "", hours = "", permit = "" } = texts;
  return {
    ...{ access, holder, group, reason, hours, permit, days: translatedDays(days) },
    until: until ? localDate(Date.parse(until) - 1) : "", // Midnight ends the day before.
    valid_from: from ? localDate(from) : "",
  };
}

/**
 * @param {Values} initial
 * @param {Values} typed
 * @param {string} [zone]
 */
export function periodFields(initial, typed, zone, needsStart = false) {
  const input = (/** @type {string} */ name, more = {}) => ({
    name,
    value: initial[name],
    ...more,
  });
  const day = { type: "date", max: "9999-12-30" };
  const start = needsStart && { required: true, min: localDate(nowMs()) };
  const group = { list: "groups", placeholder: t("plates.group.example") };
  const isLimited = typed.access && (typed.until || typed.days || typed.hours);
  const becomesEndless = initial.access === "deny" && !typed.access && typed.until === "";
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
    groupOptions(),
    choice(t("plates.block"), {
      name: "access",
      value: "deny",
      checked: initial.access === "deny",
    }),
    isLimited && banner("warn", t("plates.block.limited")),
    becomesEndless && banner("warn", t("plates.unblock.endless")),
    h(
      "details",
      { open: Boolean(initial.days || initial.hours || initial.permit) },
      h("summary", {}, t("plates.terms")),
      h(
        "div.pair",
        {},
        weeklyFields(initial, { hint: t("plates.zone", { zone: zone || zoneName() }) }),
        field(t("plates.permit"), input("permit")),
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

/**
 * The fields that were edited. Only those are sent, so that two people do not undo each other.
 * @param {Values} initial
 * @param {Values} typed
 */
export function edits(initial, typed) {
  const fields = Object.entries({ access: "allow", ...typed });
  return Object.fromEntries(fields.filter(([name, value]) => value !== initial[name]));
}

/** The suggestions for a field with `list: "groups"`. */
export function groupOptions() {
  const used = [
    ...(office().value?.lot?.groups ?? []),
    ...(office().value?.lot?.limits ?? []),
    ...(query("list", {}, 30_000).value?.items ?? []),
  ];
  const names = [...new Set(used.map((each) => each.group))].filter(Boolean).sort();
  return h(
    "datalist",
    { id: "groups" },
    names.map((value) => h("option", { value })),
  );
}
