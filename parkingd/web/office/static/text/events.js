/** Events of the journal in plain words. */

import { office, session } from "../api/queries.js";
import { holderOf, isBlock } from "./entries.js";
import { dayOrMoment, duration, moment, translatedDays } from "./format.js";
import { holidaysChangeText } from "./holidays.js";
import { translatedHours } from "./hours.js";
import { TEXTS } from "./table.js";
import { lookUp, t } from "./translate.js";

/** @typedef {import("../api/types.js").JournalEvent} JournalEvent */
/** @typedef {import("../widgets/icons.js").Icon} Icon */
/** @typedef {{icon: Icon, tone: string, title: string, detail: string, brief: string}} Passage */

const SETTINGS = Object.keys(TEXTS).flatMap((key) => key.match(/^setting\.([\w-]+)$/)?.[1] ?? []);

/** The reason with which a node ends the stay of a car that has left under its tag or plate. */
const SAME_HOLDER = "left under a tag or plate of the same holder";

/** The name of the car park, unless it is the cluster's default name. */
export function lotName() {
  const title = session().value?.title ?? "default";
  return title === "default" ? t("page.car_park") : title;
}

/** @param {number | undefined} number */
export function gateName(number) {
  const name = office().value?.gates.find((gate) => gate.gate === number)?.name;
  return name || t("gate.numbered", { number: String(number ?? "") });
}

/** @param {string | undefined} plate The node makes up a key for a plate that was not read. */
export function isUnread(plate) {
  return /^NOPLATE\w{8}$/.test(plate ?? "");
}

/**
 * A plate as people know it. An event without one had no valid plate, or the plate was erased.
 * @param {{plate?: string, text?: string | null, type?: string, reason?: unknown}} car
 */
export function plateText({ plate, text, type, reason }) {
  if (!plate && type && reason !== "invalid_plate") return t("car.erased");
  return !plate || isUnread(plate)
    ? t("car.no_plate")
    : (text ?? plate).replace(/[a-z]+/g, (it) => it.toUpperCase());
}

/**
 * What happened to a car at a gate. Undefined for other events.
 * @param {JournalEvent} event
 * @returns {Passage | undefined}
 */
export function passage(event) {
  const found = decision(event);
  if (found && event.barrier === "skipped") {
    const why = lookUp(`event.no_pulse.${event.barrier_reason}`) ?? t("event.no_pulse");
    return { ...found, detail: joined(why, found.detail) };
  }
  if (event.barrier !== "failed") return found;
  const isLate = event.barrier_reason === "no_decision";
  const title = t(isLate ? "event.not_opened" : "event.barrier_failed");
  const late = found ? t("event.decided_late") : t("event.undecided");
  const detail = isLate ? late : t("event.check_barrier");
  return { icon: "warning", tone: "warn", title, detail, brief: title };
}

/**
 * @param {JournalEvent} event
 * @returns {Passage | undefined}
 */
function decision(event) {
  switch (event.type) {
    case "admitted":
    case "entered": {
      if (event.blocked) return blockedEntry(event);
      const title = t(event.type === "admitted" ? "event.admitted" : "event.entered");
      const detail = [
        correctionText(event),
        event.group && t("event.in_group", { group: event.group }),
        event.read_as && t("event.read_as", { plate: event.read_as }),
        event.missed_exit && t("event.missed_exit"),
        event.author && t("event.by", { name: event.author }),
        holderThen(event),
      ];
      return { icon: "enter", tone: "good", title, detail: joined(...detail), brief: title };
    }
    case "exited": {
      const stay = event.stay_s === undefined ? undefined : duration(event.stay_s);
      const stayed = lookUp("event.stayed", { stay });
      const detail = joined(correctionText(event), standInText(event), stayed, holderThen(event));
      const title = t("event.exited");
      return {
        icon: "exit",
        tone: "good",
        title,
        detail,
        brief: lookUp("event.stayed.brief", { stay }) ?? title,
      };
    }
    case "unmatched_exit": {
      const title = t("event.exited");
      const detail = joined(correctionText(event), t("event.no_entry"));
      return { icon: "exit", tone: "warn", title, detail, brief: t("event.no_entry.brief") };
    }
    case "denied": {
      const cause = causeOf(event);
      const key = `denied.${cause}`;
      const brief = lookUp(`${key}.brief`);
      const { inside_since: stay, alike = [] } = event;
      const since = stay && stay <= event.time ? moment(stay) : undefined;
      const isExplained =
        (cause === "permit_in_use" && event.used_by) || (cause === "misread" && alike.length > 0);
      const detail = joined(
        !isExplained && (lookUp(`${key}.since`, { since }) ?? lookUp(key)),
        permitText(event),
        lookUp("group.at_limit", { group: event.group, limit: event.limit }),
        currentList(event),
      );
      const title = brief ? `${t("event.denied")}: ${brief}` : t("event.denied");
      return { icon: "cross", tone: "bad", title, detail, brief: brief ?? title };
    }
    default:
      return undefined;
  }
}

/**
 * What was corrected in a passage, and by whom. A camera's second reading has no name.
 * @param {JournalEvent} event
 */
function correctionText({ correction, was_entry: wasEntry, by }) {
  if (wasEntry) return lookUp("event.was_entry.by", { name: by }) ?? t("event.was_entry");
  if (!correction) return undefined;
  const values = { was: plateText({ plate: correction.was ?? "" }), name: correction.by };
  return lookUp("event.corrected.by", values) ?? t("event.corrected", values);
}

/**
 * @param {JournalEvent} event
 * @returns {Passage}
 */
function blockedEntry(event) {
  const title = t("event.blocked");
  const detail = joined(t("event.blocked.why"), currentList(event));
  return { icon: "warning", tone: "warn", title, detail, brief: title };
}

/**
 * What an exit has read, if it has ended the stay of the holder's tag or plate instead.
 * @param {JournalEvent} exit
 */
function standInText({ plate, read_as: reading }) {
  if (!plate || !reading || isTag(plate) === isTag(reading)) return undefined;
  return t(isTag(reading) ? "event.left_by_tag" : "event.left_by_plate", { plate: reading });
}

/** @param {string} plate */
function isTag(plate) {
  return plate.startsWith("RFID");
}

/**
 * Which car had the permit of a denied car.
 * @param {JournalEvent} denial
 */
function permitText({ permit, used_by: plate, used_since: since }) {
  if (!plate) return undefined;
  return since
    ? t("denied.used_since", { permit, plate, since: moment(since) })
    : t("denied.used_by", { permit, plate });
}

/** @param {(string | false | undefined)[]} parts */
function joined(...parts) {
  return parts.filter(Boolean).join(" · ").replaceAll(". · ", ". ");
}

/**
 * The recorded reason of a denial. A stored line may have no `cause`.
 * @param {JournalEvent} event
 */
function causeOf({ reason, cause, plate }) {
  return reason === "unknown_plate" && isUnread(plate) ? "invalid_plate" : (cause ?? reason);
}

/**
 * What the list now has for the plate of an event. `office` and `search` add it to the line.
 * @param {JournalEvent} event
 */
function currentList({ listed, alike = [] }) {
  const entry = listed ?? (alike.length === 1 ? alike[0] : undefined);
  const plates = alike.map((it) =>
    it.state === "blocked" ? `${it.plate} (${t("plates.blocked")})` : it.plate,
  );
  const facts = joined(
    plates.length > 0 && t("denied.like", { plates: entry?.plate ?? plates.join(", ") }),
    entry && entryText(entry),
  );
  return facts && t("event.current_list", { facts });
}

/** @param {JournalEvent} event */
function holderThen({ holder }) {
  return holder && t("event.holder", { holder });
}

/**
 * Whether an entry applies now, whose it is, and its note.
 * @param {import("../api/documents.js").ListedPlate} entry
 */
export function entryText(entry) {
  const { state, until, valid_from: from, days, hours } = entry;
  if (isBlock(entry) && state !== "blocked") return holderOf(entry);
  const values = {
    until: until ? dayOrMoment(until, -1) : "",
    from: from ? dayOrMoment(from, 0) : "",
    times: `${translatedDays(days)} ${hours}`.trim(),
  };
  const inside = entry.is_inside && t("entry.inside");
  return joined(lookUp(`entry.${state}`, values), inside, holderOf(entry), entry.reason);
}

/**
 * The person or token that caused an event. In the type `entered`, `by` names the source instead.
 * @param {JournalEvent} event
 */
export function actor(event) {
  return event.type === "entered" ? event.author : event.by;
}

/**
 * A change of the record, as a phrase. Undefined for an event that people need not see.
 * @param {JournalEvent} event
 */
export function changeText(event) {
  if (event.type === "recounted" && event.inside === undefined) return t("change.estimate");
  // The journal has `nearmatch` for the setting `near-match`, and `reread` for `reread-seconds`.
  const setting = SETTINGS.find((it) =>
    [it.replace("-", ""), it.split("-")[0]].includes(event.key),
  );
  const values = {
    plate: event.plate ? plateText(event) : t("change.erased"),
    gate: gateName(event.gate ?? Number(event.name?.match(/^gate (\d+)$/)?.[1])),
    was: event.was && plateText({ plate: event.was }),
    like: event.like,
    name: event.name,
    inside: event.inside,
    key: lookUp(`setting.${setting}`),
    value: lookUp(`choice.${setting}.${event.new}`) ?? event.new ?? "",
  };
  if (event.reason === SAME_HOLDER) return t("change.same_holder", values);
  if (event.moved_to) return t("change.moved", { ...values, to: event.moved_to });
  if (/^(gate-?)?name-?\d+$/.test(event.key ?? "")) return t("change.gate_name", values);
  // With a reason, the plate has lost only some of its entries.
  const part = event.type === "unlisted" && event.reason?.replace(" ", "_");
  const type = event.access === "deny" && event.type === "listed" ? "blocked" : event.type;
  return (
    timeChange(event) ??
    groupChange(event) ??
    tableChange(event) ??
    lookUp(`change.unlisted.${part}`, values) ??
    lookUp(`change.${type}`, values) ??
    lookUp(`change.${event.verb}`, values)
  );
}

/**
 * The change of a gate's mode, of the holidays, or of something that follows weekly hours.
 * @param {JournalEvent} event
 */
function timeChange({ key = "", new: value, old, hours, until_ms: until }) {
  if (key === "holidays") return holidaysChangeText(`${value}`, old?.toString());
  if (key === "admit" && hours)
    return lookUp(`change.admit.${value}`, { hours: translatedHours(hours) });
  const [, kind, number] = key.match(/^(gate|open-hours|closed-hours)-?(\d+)$/) ?? [];
  if (!kind) return undefined;
  const name = gateName(Number(number));
  if (kind === "gate" && until)
    return lookUp(`change.mode.${value}.until`, { gate: name, until: moment(until) });
  if (kind === "gate") return lookUp(`change.mode.${value}`, { gate: name });
  if (value === "none") return lookUp(`change.${kind}.none`, { gate: name });
  return lookUp(`change.${kind}`, { gate: name, hours: translatedHours(`${value}`) });
}

/** @param {JournalEvent} event */
function groupChange({ key = "", new: count }) {
  const [, kind, group] = key.match(/^(spaces|limit)-(.+)/) ?? [];
  if (!kind) return undefined;
  if (count === "none") return t("change.group_limit.none", { group });
  return lookUp(`change.group_${kind}`, { group, count });
}

/**
 * The reason that a person gave for a change. That of some types is a code for programs.
 * @param {JournalEvent} event
 */
export function givenReason(event) {
  const isCode = ["barrier_failed", "unlisted"].includes(event.type) || tableChange(event);
  return isCode || event.reason === SAME_HOLDER ? undefined : event.reason;
}

/**
 * The change of a device or a recipient. The event's reason lists keys, which is not for people.
 * @param {JournalEvent} event
 */
function tableChange({ key = "" }) {
  const [table, ...parts] = key.split(".");
  const name = parts.join(".");
  if (!name && table !== "mqtt") return undefined;
  return lookUp(`change.table.${table}`, { name, gate: gateName(Number(name)) });
}
