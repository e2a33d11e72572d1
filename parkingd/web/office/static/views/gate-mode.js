/** The mode of a gate: what its card says about it, and the dialog that changes it. */

import { GATE_MODES } from "../api/choices.js";
import { change } from "../api/client.js";
import { nowMs, office } from "../api/queries.js";
import { showDone } from "../app/actions.js";
import { h } from "../app/dom.js";
import { gateName, plateText } from "../text/events.js";
import { localDate, localMs, localTime, moment, zoneName } from "../text/format.js";
import { gateHoursText, hoursByMode } from "../text/hours.js";
import { t } from "../text/translate.js";
import {
  actionButton,
  field,
  radio,
  reasonField,
  select,
  TIME_LIMITS,
  withFirst,
} from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { banner } from "../widgets/panels.js";
import { endOfDayMs } from "./entry-fields.js";
import { blocksAt, waitingCars } from "./gate-actions.js";

/** @typedef {import("../api/documents.js").OfficeGate} Gate */
/** @typedef {import("../app/state.js").Values} Values */
/** @typedef {Gate["mode"] | "timetable"} Choice `timetable` is the mode `auto` without an end. */

const MODES = withFirst(GATE_MODES, ["auto"]);
const DURATION_HOURS = [1, 3, 8];
/** @type {Record<string, string>} A gate that is open for ever would admit anybody at night. */
const PROPOSED_DURATIONS = { open: "1", closed: "endless", auto: "midnight" };

/**
 * Who has set the mode and until when, with the button that ends it.
 * @param {Gate} gate
 */
export function overrideNote(gate) {
  const { mode, mode_by: name, mode_since: since, mode_until: until, mode_reason: reason } = gate;
  if (gate.mode_source !== "person") return null;
  const usual = usualChoice(gate);
  const text = t(`mode.${mode}.note`, { name: name ?? "?", since: since ? moment(since) : "?" });
  const end = until ? t("mode.until", { until: moment(until) }) : t("mode.no_end");
  return h(
    "div.mode.small",
    { key: "mode" },
    h("p", { title: reason }, h("b", {}, end), text, reason && [": ", h("q", {}, reason)]),
    actionButton(`auto ${gate.gate}`, t(`mode.${usual}.back`), () => setMode(gate.gate, usual)),
  );
}

/**
 * What the timetable says now, and its next change.
 * @param {Gate} gate
 */
export function timetableNote({ mode, mode_source, mode_until: until, mode_next, timetable }) {
  if (mode_source === "clock") return h("p.timetable.small.warn", {}, t("timetable.suspended"));
  if (mode_source === "person" || timetable.length === 0) return null;
  const values = {
    mode: t(`timetable.is.${mode}`),
    next: t(`timetable.is.${mode_next ?? "auto"}`),
  };
  const text = until
    ? t("timetable.until", { ...values, until: moment(until) })
    : t("timetable.always", values);
  return h("p.timetable.small", {}, text);
}

/** @param {Gate} gate */
export function openModeDialog(gate) {
  const usual = usualChoice(gate);
  const isOverridden = gate.mode_source === "person";
  const current = isOverridden ? gate.mode : usual;
  const hint = (/** @type {Choice} */ mode) => {
    if (mode === "timetable") return hoursByMode(gate).map(gateHoursText).join(" · ");
    return t(mode === "auto" && usual === "timetable" ? "mode.pause.hint" : `mode.${mode}.hint`);
  };
  const radios = [...new Set([usual, ...MODES])].map((mode) =>
    radio(t(`mode.${mode}`), "mode", mode, current, hint(mode)),
  );
  // Until the person edits the end, each mode proposes its own.
  let isEndEdited = false;
  const oninput = () => {
    isEndEdited = true;
  };
  openDialog({
    title: gateName(gate.gate),
    body: ({ mode = current, duration }) => [
      radios,
      mode === "open" && blocksAt(gate.gate),
      mode === "open" && waitingNote(gate),
      mode === "closed" && exitWarning(gate.gate),
      mode !== usual &&
        h(
          "div.stack",
          { key: "end", oninput },
          endFields(gate, mode, isEndEdited ? duration : undefined),
        ),
      replacedWarning(gateNow(gate.gate) ?? gate, mode),
      reasonField(),
    ],
    submit: (values) =>
      setMode(gate.gate, /** @type {Choice} */ (values.mode), {
        ...endArguments(values),
        reason: values.reason || null,
      }),
  });
}

/**
 * The gate as it is now. Somebody else may change it while a dialog is open.
 * @param {number} number
 */
export function gateNow(number) {
  return office().value?.gates.find(({ gate }) => gate === number);
}

/**
 * Says that a hold records the denied car, which is wrong if its driver has left.
 * @param {Gate} gate
 */
function waitingNote({ gate, has_barrier: hasBarrier }) {
  const car = waitingCars().find((it) => it.gate === gate && it.type === "denied");
  const text = car && hasBarrier && t("mode.open.waiting", { plate: plateText(car) });
  return text && h("p", { key: "waiting" }, text);
}

/**
 * Says that closing this gate stops no car from leaving, unless it is known to be only an entrance.
 * @param {number} gate
 */
export function exitWarning(gate) {
  return gateNow(gate)?.direction !== "in" && banner("warn", t("remark.cars_still_leave"));
}

/**
 * Names the mode that a person has set, which the chosen one replaces.
 * @param {Gate} gate
 * @param {string} chosen
 */
function replacedWarning(gate, chosen) {
  const { mode, mode_source: source, mode_until: until } = gate;
  if (source !== "person") return null;
  const end = until
    ? t("mode.replaces.until", { until: moment(until) })
    : t("mode.replaces.no_end");
  const isOtherMode = chosen !== mode && chosen !== usualChoice(gate);
  return banner("warn", [
    t(`mode.${mode}.replaces`, { end }),
    isOtherMode && ` ${t("mode.no_return")}`,
  ]);
}

/**
 * What applies while no person has set a mode.
 * @param {Gate} gate
 * @returns {"timetable" | "auto"}
 */
function usualChoice({ timetable }) {
  return timetable.length > 0 ? "timetable" : "auto";
}

/**
 * For the mode that a person has set already, the fields propose its present end.
 * @param {Gate} gate
 * @param {string} mode
 * @param {string | undefined} duration What has been chosen.
 */
function endFields(gate, mode, duration) {
  const isPresent = gate.mode_source === "person" && mode === gate.mode;
  const end = isPresent ? gate.mode_until : null;
  /** @type {[string, string][]} */
  const options = [["0.5", t("mode.half_hour")]];
  for (const count of DURATION_HOURS) options.push([`${count}`, t("mode.hours", { count })]);
  options.push(["midnight", t("mode.midnight")], ["until", t("mode.choose_end")]);
  if (mode !== "auto") options.push(["endless", t("mode.no_end")]);
  const usual = isPresent ? "endless" : PROPOSED_DURATIONS[mode];
  const initial = end ? "until" : usual;
  const chosen = options.some(([value]) => value === duration) ? duration : initial;
  const fieldValue = (/** @type {string | number} */ time) =>
    localTime(time).slice(0, 16).replace(" ", "T");
  const until = {
    name: "until",
    type: "datetime-local",
    value: fieldValue(end ?? endOfDayMs(localDate(nowMs())) - 1),
    ...TIME_LIMITS,
    required: true,
  };
  return [
    select(t("mode.duration"), "duration", options, chosen),
    chosen === "until" && field(t("mode.end"), until, t("plates.zone", { zone: zoneName() })),
  ];
}

/** @param {Values} values Those of `endFields`. */
function endArguments({ duration = "endless", until = "" }) {
  if (duration === "endless") return {};
  if (Number(duration)) return { for_s: Number(duration) * 3600 };
  const [day = "", time] = until.split("T");
  const endMs = duration === "midnight" ? endOfDayMs(localDate(nowMs())) : localMs(day, time);
  return { until: new Date(endMs).toISOString() };
}

/**
 * @param {number} gate
 * @param {Choice} chosen
 * @param {object} [more] Further arguments.
 */
async function setMode(gate, chosen, more) {
  const mode = chosen === "timetable" ? "auto" : chosen;
  const answer = await change("set_mode", { gate, mode, ...more });
  showDone(t(`mode.${chosen}.done`, { gate: gateName(gate) }), answer);
}
