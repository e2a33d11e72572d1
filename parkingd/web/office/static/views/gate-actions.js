/** What an attendant can do at a gate. */

import { change } from "../api/client.js";
import { office } from "../api/queries.js";
import { showDone } from "../app/actions.js";
import { gateName } from "../text/events.js";
import { secondsSince } from "../text/format.js";
import { t } from "../text/translate.js";
import { choice, reasonField } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";

/** @typedef {import("../api/documents.js").Gate} Gate */

/** @type {Gate["mode"][]} */
const MODES = ["auto", "open", "closed"];

/** After this time, a driver who was denied is assumed to have left the gate. */
const WAITING_S_MAX = 600;

/** @param {import("../api/documents.js").JournalEvent | undefined} last A car's last passage. */
export function isWaiting(last) {
  return last?.type === "denied" && secondsSince(last.time) < WAITING_S_MAX;
}

/** The denials whose drivers still wait, by gate. `href("gates", gate)` leads to such a gate. */
export function waitingCars() {
  return (office().value?.gates ?? []).flatMap(({ cars }) => cars.slice(0, 1)).filter(isWaiting);
}

/** @param {number} gate */
export async function pulse(gate) {
  const answer = await change("pulse_gate", { gate });
  showDone(t("gate.opened", { gate: gateName(gate) }), answer);
}

/**
 * @param {string} plate
 * @param {number} gate
 */
export async function letIn(plate, gate) {
  const answer = await change("let_in", { plate, gate });
  showDone(t("gate.let_in.done", { plate, gate: gateName(gate) }), answer);
}

/**
 * @param {number} gate
 * @param {Gate["mode"]} mode
 * @param {string} [reason]
 */
export async function setMode(gate, mode, reason) {
  const answer = await change("set_mode", { gate, mode, reason: reason || null });
  showDone(t(`mode.${mode}.done`, { gate: gateName(gate) }), answer);
}

/** @param {Gate} gate */
export function openModeDialog({ gate, mode: current }) {
  const radio = (/** @type {Gate["mode"]} */ mode) => {
    const isCurrent = mode === current;
    const attributes = {
      type: "radio",
      name: "mode",
      value: mode,
      checked: isCurrent,
      autofocus: isCurrent,
    };
    return choice(t(`mode.${mode}`), attributes, t(`mode.${mode}.hint`));
  };
  openDialog({
    title: gateName(gate),
    body: () => [MODES.map(radio), reasonField()],
    submit: ({ mode, reason }) => setMode(gate, /** @type {Gate["mode"]} */ (mode), reason),
  });
}
