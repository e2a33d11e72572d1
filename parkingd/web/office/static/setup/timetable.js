/** The weekly hours of the gates and of admission. */

import { change } from "../api/client.js";
import { office } from "../api/queries.js";
import { showDone } from "../app/actions.js";
import { h } from "../app/dom.js";
import { gateName } from "../text/events.js";
import { translatedDays, zoneName } from "../text/format.js";
import { gateHoursText, hoursText } from "../text/hours.js";
import { t } from "../text/translate.js";
import { weeklyFields } from "../views/period-fields.js";
import { button, radio, reasonField, select } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { banner, card, table } from "../widgets/panels.js";
import { changeColumn } from "./settings-table.js";

/** @typedef {import("../api/documents.js").Gate} Gate */
/** @typedef {import("../api/documents.js").WeeklyHours} WeeklyHours */
/** @typedef {import("../api/documents.js").GateHours & {gate: number}} Row */
/** @typedef {import("../app/state.js").Values} Values */

const MODES = /** @type {const} */ (["open", "closed"]);
const ALL_DAY = "00:00-24:00";
const ADMISSIONS = /** @type {const} */ (["all", "known"]);

/** @param {Gate[]} gates */
export function timetableCard(gates) {
  const rows = gates.flatMap(({ gate, timetable }) => timetable.map((it) => ({ ...it, gate })));
  const cell = (/** @type {Row} */ row) => [gateName(row.gate), h("small", {}, gateHoursText(row))];
  const columns = [{ title: t("inside.gate"), cell }, changeColumn(rowTitle, openChangeDialog)];
  return card(
    t("timetable.title"),
    button(t("timetable.add"), () => openAddDialog(gates)),
    rows.length > 0 ? table(columns, rows, rowTitle) : h("p.soft", {}, t("timetable.none")),
  );
}

/**
 * The setting `admit` with its hours. They share a dialog, because one request writes both.
 * @param {import("../api/documents.js").Lot} lot
 * @returns {import("./settings-table.js").SettingRow}
 */
export function admissionRow(lot) {
  const { admit, admit_hours: weekly } = lot;
  return {
    title: t("setting.admit"),
    hint: t("setting.admit.hint"),
    shown: weekly
      ? t(`admit.${weekly.value}.within`, { hours: hoursText(weekly) })
      : t(`choice.admit.${admit}`),
    open: () => openAdmissionDialog(lot),
  };
}

/** @param {import("../api/documents.js").Lot} lot */
function openAdmissionDialog({ admit, admit_hours: weekly }) {
  const current = weekly ? `${weekly.value} weekly` : admit;
  openDialog({
    title: t("setting.admit"),
    body: (typed) => [
      h("p.soft", {}, t("setting.admit.hint")),
      ADMISSIONS.map((it) => radio(t(`choice.admit.${it}`), "rule", it, current)),
      ADMISSIONS.map((it) =>
        radio(t(`admit.${it}.weekly`), "rule", `${it} weekly`, current, t(`admit.${it}.otherwise`)),
      ),
      (typed.rule ?? current).endsWith("weekly")
        ? hoursFields(typed, weekly)
        : weekly && banner("warn", t("hours.removes", { hours: hoursText(weekly) })),
      reasonField(),
    ],
    submit: (typed) => {
      const [value, isWeekly] = (typed.rule ?? current).split(" ");
      const hours = isWeekly && hoursArguments(typed);
      return save("set_admit", { admit: value, ...hours }, typed);
    },
  });
}

/** @param {Row} row */
function rowTitle({ gate, value }) {
  return t(`timetable.${value}.of`, { gate: gateName(gate) });
}

/** @param {Gate[]} gates */
function openAddDialog(gates) {
  /** @type {[string, string][]} */
  const names = gates.map(({ gate }) => [`${gate}`, gateName(gate)]);
  openDialog({
    title: t("timetable.add"),
    body: ({ gate = "1", mode = "open", ...typed }) => {
      const chosen = office().value?.gates.find((it) => it.gate === Number(gate));
      const replaced = chosen?.timetable.find(({ value }) => value === mode);
      return [
        MODES.map((it) => radio(t(`mode.${it}`), "mode", it, "open", t(`mode.${it}.hint`))),
        select(t("inside.gate"), "gate", names),
        hoursFields(typed),
        replaced && banner("warn", t("hours.replaces", { hours: hoursText(replaced) })),
        reasonField(),
      ];
    },
    submit: ({ gate, mode, ...typed }) =>
      save("set_timetable", { gate: Number(gate), mode, ...hoursArguments(typed) }, typed),
  });
}

/** @param {Row} row */
function openChangeDialog(row) {
  const { gate, value: mode } = row;
  openDialog({
    title: rowTitle(row),
    body: (typed) => [
      h("p.soft", {}, t(`mode.${mode}.hint`)),
      hoursFields(typed, row),
      reasonField(),
      button(t("timetable.remove"), () => openRemoveDialog(row), { class: "link bad" }),
    ],
    submit: (typed) => save("set_timetable", { gate, mode, ...hoursArguments(typed) }, typed),
  });
}

/** @param {Row} row */
function openRemoveDialog(row) {
  const { gate, value: mode } = row;
  openDialog({
    title: rowTitle(row),
    style: "danger",
    body: () => [h("p", {}, t("hours.removes", { hours: hoursText(row) })), reasonField()],
    confirm: t("form.remove"),
    submit: (typed) => save("set_timetable", { gate, mode, hours: "none" }, typed),
  });
}

/**
 * The days and the hours, of which one must be given. Stored hours keep their time zone, unless
 * the person chooses that of the page.
 * @param {Values} typed
 * @param {WeeklyHours | null} [stored]
 */
function hoursFields(typed, stored) {
  const zone = stored?.zone || zoneName();
  /** @type {[string, string][]} */
  const zones = [zone, zoneName()].map((it) => [it, it]);
  const initial = {
    days: translatedDays(stored?.days),
    hours: stored && !stored.days ? stored.hours || ALL_DAY : (stored?.hours ?? ""),
  };
  const needsHours = !(typed.days ?? initial.days).trim();
  return [
    h("div.pair", {}, weeklyFields(initial, typed.zone ?? zone, needsHours)),
    zone !== zoneName() && select(t("setting.time-zone"), "zone", zones),
    h("p.soft.small", { key: "hours" }, t("hours.hint")),
  ];
}

/** @param {Values} typed */
function hoursArguments({ days, hours, zone = zoneName() }) {
  return { days, hours: hours || ALL_DAY, zone };
}

/**
 * @param {string} verb
 * @param {object} args
 * @param {Values} typed
 */
async function save(verb, args, { reason }) {
  showDone(t("settings.saved"), await change(verb, { ...args, reason: reason || null }));
}
