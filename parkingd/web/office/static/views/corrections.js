/**
 * Shows passages as they were corrected. The journal never changes a line, and has two kinds of
 * corrections:
 *
 * - The event `corrected` gives an entry another plate. That entry lies `after_ms` before it.
 * - An entry that was really an exit gets an exit with its own plate, gate and time.
 */

import { get } from "../api/client.js";

/** @typedef {import("../api/types.js").JournalEvent} JournalEvent */

const ENTRIES = ["admitted", "entered"];
const EXITS = ["exited", "unmatched_exit"];
/** A second reading can move a stay a little away from the line of its entry. */
const SAME_ENTRY_MS = 1000;

const isEntry = (/** @type {JournalEvent} */ it) => ENTRIES.includes(it.type);
const isExit = (/** @type {JournalEvent} */ it) => EXITS.includes(it.type);
const isCorrection = (/** @type {JournalEvent} */ it) => it.type === "corrected";
const entryMs = (/** @type {JournalEvent} */ it) => Date.parse(it.time) - (it.after_ms ?? 0);
const placeOf = (/** @type {JournalEvent} */ it) => `${it.time} ${it.gate} ${it.plate}`;
const timeText = (/** @type {number} */ ms) => new Date(ms).toISOString();

/**
 * The events, with each entry under its right plate, and without those that were exits.
 * @param {JournalEvent[]} events
 * @param {JournalEvent[]} [context] Further corrections, entries and exits.
 * @returns {JournalEvent[]}
 */
export function corrected(events, context = []) {
  const all = [...events, ...context];
  // An erasure takes either plate out of a correction.
  const corrections = all.filter((it) => isCorrection(it) && it.plate && it.was);
  const byOldPlate = new Map();
  for (const it of corrections.sort((a, b) => a.time.localeCompare(b.time)))
    byOldPlate.set(it.was, [...(byOldPlate.get(it.was) ?? []), it]);
  const renamed = (/** @type {JournalEvent} */ it) =>
    isEntry(it) ? underRightPlate(it, byOldPlate) : it;
  // An import may round both times of a short stay to the same minute.
  const read = all.filter((it) => isEntry(it) && it.plate && it.by !== "import");
  const entries = new Set(read.map(renamed).map(placeOf));
  const turned = new Set(
    all
      .filter(isExit)
      .map(placeOf)
      .filter((it) => entries.has(it)),
  );
  return events.map(renamed).flatMap((it) => {
    if (!turned.has(placeOf(it))) return it;
    if (isExit(it)) return { ...it, was_entry: true };
    return isEntry(it) ? [] : it;
  });
}

/**
 * The entry after all its corrections.
 * @param {JournalEvent} entry
 * @param {Map<string | undefined, JournalEvent[]>} byOldPlate Corrections, the oldest first.
 * @returns {JournalEvent}
 */
function underRightPlate(entry, byOldPlate) {
  const correction = byOldPlate
    .get(entry.plate)
    ?.find(
      (it) =>
        it.gate === entry.gate &&
        it.time > (entry.correction?.time ?? "") &&
        Math.abs(entryMs(it) - Date.parse(entry.time)) <= SAME_ENTRY_MS,
    );
  if (!correction) return entry;
  const { plate, text, group, holder } = correction;
  const { listed: _, blocked: __, ...rest } = entry;
  return underRightPlate(
    Object.assign(rest, { plate, text, group, holder, correction }),
    byOldPlate,
  );
}

/**
 * Some passages, corrected by events that may lie outside their period or kind.
 * @param {JournalEvent[]} events The newest first.
 * @param {string} [gate] Their gate, if they have only one.
 */
export async function withCorrections(events, gate) {
  const cars = events.filter((it) => isEntry(it) || isExit(it));
  const [newest, oldest] = [cars[0], cars.at(-1)];
  if (!newest || !oldest) return events;
  const [since, until] = [oldest.time, timeText(Date.parse(newest.time) + 1)];
  /** @type {Record<string, string>} */
  const place = gate ? { gate } : {};
  const context = await Promise.all([
    allOf({ types: "corrected", since, ...place }),
    allOf({ types: `${ENTRIES},${EXITS}`, since, until, ...place }),
  ]);
  return corrected(events, context.flat());
}

/**
 * The events of one car, with the entries that it has made under a wrong plate.
 * @param {JournalEvent[]} events Those of its plate, the newest first.
 */
export async function withMisreadEntries(events) {
  const own = events.filter(isCorrection);
  if (own.length === 0) return corrected(events);
  const [corrections, ...nearby] = await Promise.all([
    allOf({ types: "corrected", since: timeText(Math.min(...own.map(entryMs))) }),
    ...own.map((it) =>
      allOf({
        types: `${ENTRIES}`,
        since: timeText(entryMs(it) - SAME_ENTRY_MS),
        until: timeText(entryMs(it) + SAME_ENTRY_MS + 1),
      }),
    ),
  ]);
  const plates = new Set(own.map((it) => it.plate));
  const misread = nearby.flat().filter((entry) => {
    const correction = corrected([entry], corrections)[0]?.correction;
    return correction && plates.has(correction.plate);
  });
  const known = new Set(events.map(placeOf));
  const added = new Map(
    misread.filter((it) => !known.has(placeOf(it))).map((it) => [placeOf(it), it]),
  );
  const all = [...events, ...added.values()].sort((a, b) => b.time.localeCompare(a.time));
  return corrected(all, corrections);
}

/**
 * All pages of `past`.
 * @param {Record<string, string>} args
 */
async function allOf(args) {
  const events = [];
  for (let after = {}; ;) {
    const page = await get("past", { ...args, limit: "1000", ...after });
    events.push(...page.items);
    if (!page.next) return events;
    after = { after: page.next };
  }
}
