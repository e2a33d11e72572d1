/** The weekly hours of the gates and of admission. */

import { change } from "../api/client.js";
import { office } from "../api/queries.js";
import { showDone } from "../app/actions.js";
import { h } from "../app/dom.js";
import { gateName } from "../text/events.js";
import { gateHoursText, hoursByMode, hoursText, TIMED_MODES } from "../text/hours.js";
import { t } from "../text/translate.js";
import { exitWarning, gateNow } from "../views/gate-mode.js";
import { button, radio, reasonField, select } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { banner, card, table } from "../widgets/panels.js";
import { HoursForm } from "./hours-form.js";
import { changeColumn } from "./settings-table.js";

/** @typedef {import("../api/documents.js").OfficeGate} Gate */
/** @typedef {import("../api/documents.js").LotFields} Lot */
/** @typedef {import("../text/hours.js").ModeHours} ModeHours */
/** @typedef {import("../app/state.js").Values} Values */

const ADMISSIONS = /** @type {const} */ (["all", "known"]);

/** @param {Gate[]} gates */
export function timetableCard(gates) {
  const entries = gates.flatMap(hoursByMode);
  const cell = (/** @type {ModeHours} */ it) => [
    gateName(it.gate),
    h("small", {}, gateHoursText(it)),
  ];
  const columns = [{ title: t("inside.gate"), cell }, changeColumn(titleOf, openChangeDialog)];
  return card(
    t("timetable.title"),
    button(t("timetable.add"), () => openAddDialog(gates)),
    entries.length > 0 ? table(columns, entries, titleOf) : h("p.soft", {}, t("timetable.none")),
  );
}

/**
 * The setting `admit` with its hours. They share a dialog, because one request writes both.
 * @param {Lot} lot
 * @returns {import("./settings-table.js").SettingRow}
 */
export function admissionRow(lot) {
  return {
    title: t("setting.admit"),
    hint: t("setting.admit.hint"),
    shown: admissionText(lot),
    open: () => openAdmissionDialog(lot),
  };
}

/** @param {Lot} lot */
function admissionText({ admit, admit_timetable: rows }) {
  if (!rows[0]) return t(`choice.admit.${admit}`);
  return t(`admit.${rows[0].value}.within`, { hours: hoursText(rows) });
}

/**
 * The choice of the admission dialog that is in effect.
 * @param {Lot} lot
 */
function ruleOf({ admit, admit_timetable: [row] }) {
  return row ? `${row.value} weekly` : admit;
}

/** @param {Lot} opened */
function openAdmissionDialog(opened) {
  const initial = ruleOf(opened);
  const form = new HoursForm();
  openDialog({
    title: t("setting.admit"),
    body: ({ rule = initial, ...typed }) => {
      const lot = office().value?.lot ?? opened;
      const stored = lot.admit_timetable;
      return [
        h("p.soft", {}, t("setting.admit.hint")),
        ADMISSIONS.map((it) => radio(t(`choice.admit.${it}`), "rule", it, initial)),
        ADMISSIONS.map((it) =>
          radio(
            t(`admit.${it}.weekly`),
            "rule",
            `${it} weekly`,
            initial,
            t(`admit.${it}.otherwise`),
          ),
        ),
        rule.endsWith("weekly") && form.fields("admit", stored),
        rule === ruleOf(lot)
          ? form.replacedWarning(stored, typed)
          : banner("warn", t("admit.replaces", { setting: admissionText(lot) })),
        reasonField(),
      ];
    },
    submit: ({ rule = initial, ...typed }) => {
      const [admit, isWeekly] = rule.split(" ");
      const send = (hours = {}) => save("set_admit", { admit, ...hours }, typed);
      return isWeekly ? form.submit(typed, send) : send();
    },
  });
}

/** @param {ModeHours} entry */
function titleOf({ gate, mode }) {
  return t(`timetable.${mode}.of`, { gate: gateName(gate) });
}

/** @param {Gate[]} gates */
function openAddDialog(gates) {
  /** @type {[string, string][]} */
  const names = gates.map(({ gate }) => [`${gate}`, gateName(gate)]);
  const form = new HoursForm({ startsWithNewRow: true });
  openDialog({
    title: t("timetable.add"),
    body: ({ gate = "1", mode = "open", ...typed }) => [
      TIMED_MODES.map((it) => radio(t(`mode.${it}`), "mode", it, "open", t(`mode.${it}.hint`))),
      select(t("inside.gate"), "gate", names),
      gateFields(form, Number(gate), mode, typed),
    ],
    submit: ({ gate, mode, ...typed }) =>
      form.submit(typed, (hours) =>
        save("set_timetable", { gate: Number(gate), mode, ...hours }, typed),
      ),
  });
}

/** @param {ModeHours} entry */
function openChangeDialog(entry) {
  const { gate, mode } = entry;
  const form = new HoursForm();
  openDialog({
    title: titleOf(entry),
    body: (typed) => [
      h("p.soft", {}, t(`mode.${mode}.hint`)),
      gateFields(form, gate, mode, typed),
      button(t("timetable.remove"), () => openRemoveDialog(entry), { class: "link bad" }),
    ],
    submit: (typed) =>
      form.submit(typed, (hours) => save("set_timetable", { gate, mode, ...hours }, typed)),
  });
}

/** @param {ModeHours} entry */
function openRemoveDialog(entry) {
  const { gate, mode } = entry;
  openDialog({
    title: titleOf(entry),
    style: "danger",
    body: () => [
      h("p", {}, t("hours.removes", { hours: hoursText(storedRows(gate, mode)) })),
      reasonField(),
    ],
    confirm: t("form.remove"),
    submit: (typed) => save("set_timetable", { gate, mode, hours: "none" }, typed),
  });
}

/**
 * @param {HoursForm} form
 * @param {number} gate
 * @param {string} mode
 * @param {Values} typed
 */
function gateFields(form, gate, mode, typed) {
  const stored = storedRows(gate, mode);
  return [
    form.fields(`${gate} ${mode}`, stored),
    form.replacedWarning(stored, typed),
    mode === "closed" && exitWarning(gate),
    reasonField(),
  ];
}

/**
 * @param {number} gate
 * @param {string} mode
 */
function storedRows(gate, mode) {
  return gateNow(gate)?.timetable.filter(({ value }) => value === mode) ?? [];
}

/**
 * @param {string} verb
 * @param {object} args
 * @param {Values} typed
 */
async function save(verb, args, { reason }) {
  // Each dialog shows the hours that it replaces.
  const whole = { ...args, replace: true, reason: reason || null };
  showDone(t("settings.saved"), await change(verb, whole));
}
