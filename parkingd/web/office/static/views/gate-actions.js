/** What an attendant can do at a gate. */

import { change, get } from "../api/client.js";
import { office } from "../api/queries.js";
import { showDone } from "../app/actions.js";
import { h } from "../app/dom.js";
import { href, state } from "../app/state.js";
import { entryText, gateName, isUnread, plateText } from "../text/events.js";
import { t } from "../text/translate.js";
import { actionButton, reasonField } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { banner } from "../widgets/panels.js";

/** @typedef {import("../api/types.js").JournalEvent} JournalEvent */
/** @typedef {import("../api/documents.js").ListedPlate} ListedPlate */

/** @param {JournalEvent | undefined} last A car's last passage. */
export function isWaiting(last) {
  return last?.is_waiting ?? false;
}

/**
 * Whether a driver waits whom the record already has, so that only the barrier must open.
 * @param {JournalEvent | undefined} last
 */
export function needsOnlyPulse(last) {
  if (!isWaiting(last) || last?.barrier !== "failed") return false;
  return last.type !== "barrier_failed" || last.direction !== "in";
}

/**
 * The arguments with which the node refuses a click if another car has come to the gate.
 * @param {JournalEvent | undefined} denial The car that the page showed at the click.
 */
function onlyFor(denial) {
  if (!denial?.is_waiting) return {};
  return { waiting: denial.plate, denied: denial.barrier_time ?? denial.time };
}

/** @param {JournalEvent} denial */
export async function dismiss(denial) {
  const answer = await change("dismiss", { gate: denial.gate, ...onlyFor(denial) });
  showDone(t("gate.dismiss.done", { gate: gateName(denial.gate) }), answer);
}

/** The cars whose drivers still wait, by gate. `href("gates", gate)` leads to such a gate. */
export function waitingCars() {
  return (office().value?.gates ?? []).flatMap(({ cars }) => cars.slice(0, 1)).filter(isWaiting);
}

/**
 * A warning for each block that opening a gate may pass: of the car that waits there, of a plate
 * that it resembles, or among `more`.
 * @param {number} gate
 * @param {(ListedPlate | null | undefined)[]} [more]
 */
export function blocksAt(gate, more = []) {
  const car = waitingCars().find((each) => each.gate === gate);
  const texts = [...more, car?.listed, ...(car?.alike ?? [])].flatMap((entry) =>
    entry?.state === "blocked" ? `${entry.plate}: ${entryText(entry)}` : [],
  );
  if (texts.length === 0 && car?.reason === "plate_denied") texts.push(t("block.was"));
  return [...new Set(texts)].map((text) => banner("bad", text));
}

/**
 * Acts at once, or after a confirmation if there are blocks.
 * @param {ReturnType<typeof blocksAt>} blocks
 * @param {string} confirm
 * @param {(reason: string | null) => Promise<void>} act
 */
async function confirmIfBlocked(blocks, confirm, act) {
  if (blocks.length === 0) return act(null);
  openDialog({
    title: t("block.title"),
    style: "danger",
    body: () => [blocks, h("p", { tabindex: -1, autofocus: true }, t("block.hint")), reasonField()],
    confirm,
    submit: ({ reason }) => act(reason || null),
  });
}

/**
 * @param {number} gate
 * @param {JournalEvent} [last] The car that the gate's card shows.
 */
export function pulse(gate, last) {
  return confirmIfBlocked(blocksAt(gate), t("block.open"), async (reason) => {
    const answer = await change("pulse_gate", { gate, reason, ...onlyFor(last) });
    showDone(t("gate.opened", { gate: gateName(gate) }), answer);
  });
}

/**
 * @param {string} plate
 * @param {number} gate
 * @param {Parameters<typeof blocksAt>[1]} entries Those that may be of this car.
 * @param {JournalEvent} [denial]
 * @param {{missed_exit?: string | undefined}} [more] Further arguments.
 */
function letIn(plate, gate, entries, denial, more) {
  return confirmIfBlocked(blocksAt(gate, entries), t("block.let_in"), async (reason) => {
    const answer = await change("let_in", { plate, gate, reason, ...onlyFor(denial), ...more });
    const car = isUnread(plate) ? t("car.unread") : plateText({ plate });
    showDone(t("gate.let_in.done", { plate: car, gate: gateName(gate) }), answer);
    if (state.route.view === "car") location.hash = href("car", plate);
  });
}

/**
 * @param {string} plate As a person has given it, so its entry is not known yet.
 * @param {number} gate
 * @param {JournalEvent} [denial] The waiting car whose plate this corrects.
 */
export async function letInTyped(plate, gate, denial) {
  const own = (await get("search", { text: plate })).items.filter((it) => it.match === "exact");
  await letIn(
    plate,
    gate,
    own.map((it) => it.listed),
    denial,
  );
}

/**
 * The ticket that a denied car very likely has: the only similar entry, whose car is not inside.
 * @param {JournalEvent} denial
 */
export function likelyTicket({ alike = [] }) {
  const [entry] = alike;
  if (!entry || alike.length > 1) return undefined;
  return entry.is_inside || entry.state === "blocked" ? undefined : entry;
}

/**
 * Lets a denied car in. The button is blue only if there is no doubt and no block.
 * @param {JournalEvent} denial
 * @param {ListedPlate | undefined} ticket Without one, the plate stays as it was read.
 * @param {string} label For the plate as it was read.
 */
export function letInButton(denial, ticket, label) {
  const { gate = 0, listed, alike = [] } = denial;
  const plate = ticket?.plate ?? (isUnread(denial.plate) ? `${denial.plate}` : plateText(denial));
  const entries = [listed, ...alike];
  const isBlocked = blocksAt(gate, entries).length > 0;
  const isLikely = ticket ? ticket === likelyTicket(denial) : alike.length === 0;
  return actionButton(
    `let in ${gate} ${plate}`,
    `${ticket ? t("gate.let_in_as", { plate }) : label}${isBlocked ? "…" : ""}`,
    () => letIn(plate, gate, entries, denial),
    { class: isLikely && !isBlocked ? "primary grow" : "grow" },
  );
}

/**
 * Ends the stay of the car that has the permit, whose exit was missed, and lets the denied car in.
 * @param {JournalEvent | undefined} denial
 */
export function missedExitButton(denial) {
  if (!denial?.used_since || !isWaiting(denial)) return null;
  const { gate = 0, listed, used_by: plate } = denial;
  return actionButton(
    `missed exit ${gate} ${plate} ${denial.plate}`,
    t("gate.missed_exit.end"),
    () => letIn(plateText(denial), gate, [listed], denial, { missed_exit: plate }),
    { class: "missed-exit" },
  );
}
