/** The first view: each gate with its last cars, then the count and the latest changes. */

import { isLost, nowMs, office, query } from "../api/queries.js";
import { h } from "../app/dom.js";
import { href, state } from "../app/state.js";
import { deviceHealth, devicesOf, roleName } from "../setup/device-health.js";
import { changeText, gateName, givenReason, passage } from "../text/events.js";
import {
  ago,
  clock,
  DAY_MS,
  exactMoment,
  formatted,
  HOUR_MS,
  isToday,
  moment,
  nextHourMs,
  number,
} from "../text/format.js";
import { t } from "../text/translate.js";
import { causeText, currentWarnings, laneDown } from "../text/warnings.js";
import { occupancyChart } from "../widgets/chart.js";
import { actionButton, button, plateLink, withPlateLink } from "../widgets/controls.js";
import { icon } from "../widgets/icons.js";
import { card, empty, loaded } from "../widgets/panels.js";
import { carPicture } from "./car-picture.js";
import { corrected } from "./corrections.js";
import { countCard } from "./count.js";
import {
  dismiss,
  isWaiting,
  letInButton,
  likelyTicket,
  missedExitButton,
  needsOnlyPulse,
  pulse,
} from "./gate-actions.js";
import { openModeDialog, overrideNote, timetableNote } from "./gate-mode.js";
import { otherCarNote } from "./other-car.js";

/** @typedef {import("../api/documents.js").OfficeGate} Gate */
/** @typedef {import("../api/types.js").JournalEvent} JournalEvent */

/** Somebody whose click got no answer reaches another node's page within this time. */
const OPENED_SHOWN_MS = 120_000;
const CLOCK_ERROR_MS = 200;

export function gatesView() {
  return [
    h("h1.unseen", {}, t("tab.gates")),
    loaded(office(), ({ lot, gates, changes }) =>
      lot
        ? [
            lot.is_holiday && holidayNote(),
            admissionNote(lot),
            h("div.gates", {}, gates.map(gateCard)),
            h("div.overview", {}, countCard(lot), dayCard(lot.spaces), changesCard(changes)),
          ]
        : empty("gate", t("gate.no_lot"), t("gate.no_lot.hint")),
    ),
  ];
}

function holidayNote() {
  const text = [h("b", {}, t("holidays.today")), ` ${t("holidays.today.hint")}`];
  return h("p.holiday", { key: "holiday" }, icon("calendar"), " ", text);
}

/**
 * Who may come in now, if that depends on the time.
 * @param {import("../api/documents.js").LotFields} lot
 */
function admissionNote({ admit, admit_timetable: rows, admit_source: source, admit_until: until }) {
  if (rows.length === 0) return null;
  const text = until
    ? t(`admit.${admit}.until`, { until: moment(until) })
    : t(`admit.${admit}.now`);
  const suspended = source === "clock" && h("span.warn", {}, ` ${t("timetable.suspended")}`);
  return h("p.admission", { key: "admission" }, icon("enter"), ` ${text}`, suspended);
}

/** @param {Gate} gate */
function gateCard(gate) {
  const name = gateName(gate.gate);
  const [first, ...earlier] = corrected(gate.cars, gate.corrections);
  // The node knows a waiting driver by the plate that was read.
  const last = isWaiting(gate.cars[0]) ? gate.cars[0] : first;
  const waiting = isWaiting(last);
  const down = laneDown(gate.gate);
  const style = [
    down && "is-down",
    waiting && "is-waiting",
    state.route.argument === `${gate.gate}` && "is-chosen",
  ];
  const passages = { href: href("passages", `gate=${gate.gate}`), title: t("gate.passages") };
  const about = (/** @type {string} */ label) => ({ "aria-label": `${label}: ${name}` });
  const advice =
    gate.mode === "auto" ? (misreadAdvice(last) ?? permitAdvice(last) ?? limitAdvice(last)) : null;
  const earlierCars = h("ul.earlier.small", {}, earlier.slice(0, 3).map(earlierCar));
  return h(
    "section.card.gate",
    { key: gate.gate, class: style.filter(Boolean).join(" "), "aria-label": name, tabindex: -1 },
    h(
      "header",
      {},
      h("h2", {}, h("a", passages, name)),
      dismissButton(last, name),
      gateBadge(gate),
    ),
    lastCar(last),
    h(
      "div.buttons",
      {},
      gate.has_barrier &&
        actionButton(
          `pulse ${gate.gate}`,
          [icon("up"), t("gate.open")],
          () => pulse(gate.gate, last),
          { ...about(t("gate.open")), class: needsOnlyPulse(last) && "primary grow" },
        ),
      waiting && last && !needsOnlyPulse(last) && waitingButton(last),
      button(icon("more"), () => openModeDialog(gate), {
        ...about(t("gate.mode")),
        title: t("gate.mode"),
        class: "last",
      }),
    ),
    office().value?.has_pictures &&
      (carPicture(last) ?? h("p.picture.soft.small", {}, t("picture.none"))),
    h(
      "div",
      { key: "notes" },
      otherCarNote(gate),
      openedNote(gate),
      timetableNote(gate),
      overrideNote(gate),
      advice ?? (gate.mode_source !== "person" && earlierCars),
    ),
    h("footer.small", {}, down && !isLost() ? h("b.bad", {}, causeText(down)) : gateDevices(gate)),
  );
}

/**
 * @param {JournalEvent | undefined} last
 * @param {string} name That of the gate.
 */
function dismissButton(last, name) {
  if (!last?.is_waiting) return null;
  return actionButton(
    `dismiss ${last.gate} ${last.plate}`,
    t("gate.dismiss"),
    () => dismiss(last),
    {
      class: "link dismiss",
      title: t("gate.dismiss.hint"),
      "aria-label": `${t("gate.dismiss")}: ${name}`,
    },
  );
}

/**
 * Who has just pressed Open, and what the barrier has done. No car on the card shows that.
 * @param {Gate} gate
 */
function openedNote({ gate, mode, last_opened: opened }) {
  if (mode === "open") return null;
  const pulse = office().value?.changes.find((it) => it.type === "gate_pulsed" && it.gate === gate);
  if (!pulse || nowMs() - Date.parse(pulse.time) > OPENED_SHOWN_MS) return null;
  const isConfirmed = opened && Date.parse(opened) >= Date.parse(pulse.time) - CLOCK_ERROR_MS;
  const values = { name: pulse.by, time: exactMoment(pulse.time) };
  const result = isConfirmed
    ? t("gate.last_opened", { time: exactMoment(opened) })
    : t("gate.unconfirmed");
  return h("p.soft.small", { key: "opened" }, `${t("gate.pressed", values)} ${result}`);
}

/** @param {JournalEvent} denial If its plate is in doubt, the car's page has the choices. */
function waitingButton(denial) {
  const ticket = likelyTicket(denial);
  if (!denial.plate) return null;
  if (ticket || !denial.alike?.length) return letInButton(denial, ticket, t("gate.let_in"));
  const choose = () => location.assign(href("car", denial.plate));
  return button(t("gate.choose"), choose, { key: "choose", class: "primary grow" });
}

/** @param {Gate} gate */
function gateBadge({ gate, mode, mode_source, owner, direction, entries_today, exits_today }) {
  const scope = laneDown(gate)?.values.scope;
  if (scope) return h("span.badge", {}, scope === "all" ? t("gate.down") : t("gate.faulty"));
  // A gate that moves to another node has no owner for a moment, which is not worth a warning.
  const isReported = currentWarnings().some(({ code }) => code === "gates_unowned");
  if (owner === null && isReported) return h("span.badge", {}, t("gate.down"));
  if (mode !== "auto") {
    return h(
      "span.badge",
      { class: mode_source === "timetable" && "is-planned" },
      t(`mode.${mode}.badge`),
    );
  }
  let cars = entries_today + exits_today;
  if (direction === "in") cars = entries_today;
  if (direction === "out") cars = exits_today;
  return h("span.soft.small", {}, h("b", {}, number(cars)), ` ${t("gate.today")}`);
}

/** @param {JournalEvent | undefined} event */
function lastCar(event) {
  const seen = event && passage(event);
  if (!event || !seen) {
    const text = t(office().value?.has_journal ? "gate.no_car" : "gate.no_journal");
    return h("div.last-car.is-empty", {}, h("p.soft", {}, text));
  }
  return h(
    "div.last-car",
    { class: !event.has_passed && event.is_waiting !== false && `is-${seen.tone}` },
    h(
      "div.reading",
      {},
      plateLink(event, "plate large"),
      h("small", {}, isLost() ? moment(event.time) : ago(event.time)),
    ),
    h("b", { class: seen.tone }, icon(seen.icon), ` ${seen.title}`),
    h(
      "p",
      { title: seen.detail },
      event.has_passed ? t("denied.has_passed") : withPlateLink(seen.detail, event.used_by),
    ),
  );
}

/**
 * Recommends `near-match damaged` while a misread holder waits under a narrower setting.
 * @param {JournalEvent | undefined} last
 */
function misreadAdvice(last) {
  if (last?.reason !== "unknown_plate" || !isWaiting(last) || !likelyTicket(last)) return null;
  const settings = query("settings").value?.items;
  const value = settings?.find(({ key }) => key === "near-match")?.value;
  if (!settings || value === "damaged" || value === "on") return null;
  return h("p.advice.soft.small", {}, t("remark.misread_denied"));
}

/** @param {JournalEvent | undefined} last */
function permitAdvice(last) {
  const control = missedExitButton(last);
  const question = h("p.small", {}, t("gate.missed_exit", { plate: last?.used_by }));
  return control && h("div.advice", { key: "permit" }, question, control);
}

/** @param {JournalEvent | undefined} last */
function limitAdvice(last) {
  if (last?.reason !== "group_full" || !isWaiting(last)) return null;
  const cars = h("a", { href: href("inside", `0 ${last.group}`) }, t("group.advice.cars"));
  return h("p.advice.small", {}, t("group.advice"), " ", cars);
}

/** @param {JournalEvent} event */
function earlierCar(event) {
  const seen = passage(event);
  return h(
    "li",
    { key: `${event.time} ${event.plate}` },
    shortTime(event.time),
    plateLink(event, "mono"),
    h(
      "span",
      { class: seen?.tone === "bad" ? "bad" : "soft" },
      seen?.tone === "bad" && [icon("cross"), " "],
      seen?.brief,
    ),
  );
}

/** @param {string} time */
function shortTime(time) {
  const text = isToday(time) ? clock(time) : formatted(time, { day: "numeric", month: "numeric" });
  return h("time.soft", { datetime: time, title: moment(time) }, text);
}

/** @param {Gate} gate */
function gateDevices(gate) {
  if (isLost()) return h("span.soft", {}, t("device.state_unknown"));
  const devices = devicesOf(office().value?.devices ?? []).filter(
    (each) => each.gate === gate.gate,
  );
  if (devices.length === 0) return h("span.soft", {}, t("device.none_here"));
  return devices.map((device) => {
    const { symbol, tone, text } = deviceHealth(device);
    const detail = h("span", { class: tone === "good" && "unseen" }, `: ${text}`);
    return h(
      "span",
      { class: tone === "good" ? "soft" : tone, title: text },
      icon(symbol, tone),
      ` ${roleName(device)}`,
      detail,
    );
  });
}

/** @param {number} spaces */
function dayCard(spaces) {
  const untilMs = nextHourMs();
  const fromMs = untilMs - DAY_MS;
  const labels = Array.from({ length: 23 }, (_, hour) => fromMs + (hour + 1) * HOUR_MS)
    .filter((ms) => Number.parseInt(clock(ms), 10) % 6 === 0)
    .map((ms) => /** @type {[number, string]} */ ([ms, clock(ms)]));
  const report = query("report", { by: "hour", since: new Date(fromMs).toISOString() }, 60_000);
  return card(
    t("chart.day"),
    null,
    loaded(report, ({ items }) => occupancyChart(items, spaces, { fromMs, untilMs, labels })),
  );
}

/** @param {JournalEvent[]} changes */
function changesCard(changes) {
  const lines = changes
    .filter(changeText)
    .slice(0, 6)
    .map((event) => {
      const reason = givenReason(event) && [": ", h("q", {}, event.reason)];
      return h(
        "li",
        {},
        shortTime(event.time),
        h("span", {}, h("b", {}, event.by), ` ${changeText(event)}`, reason),
      );
    });
  const content =
    lines.length > 0 ? h("ul.changes.small", {}, lines) : empty("pen", t("changes.none"));
  const all = h("a.small", { href: href("passages", "kind=hand") }, t("changes.openings"));
  return card(t("changes.title"), all, content);
}
