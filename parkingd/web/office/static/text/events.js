/** Events of the journal in plain words. */

import { office, session } from "../api/queries.js";
import { duration, moment } from "./format.js";
import { lookUp, t } from "./translate.js";

/** @typedef {import("../api/documents.js").JournalEvent} JournalEvent */
/** @typedef {import("../widgets/icons.js").Icon} Icon */
/** @typedef {{icon: Icon, tone: string, title: string, detail: string, brief: string}} Passage */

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
 * A plate as people know it.
 * @param {{plate?: string, text?: string | null}} car
 */
export function plateText({ plate, text }) {
  return !plate || isUnread(plate) ? t("car.no_plate") : (text ?? plate);
}

/**
 * What happened to a car at a gate. Undefined for other events.
 * @param {JournalEvent} event
 * @returns {Passage | undefined}
 */
export function passage(event) {
  const found = decision(event);
  if (!found || event.barrier !== "failed") return found;
  const title = t("event.barrier_failed");
  return { icon: "warning", tone: "warn", title, detail: t("event.check_barrier"), brief: title };
}

/**
 * @param {JournalEvent} event
 * @returns {Passage | undefined}
 */
function decision(event) {
  switch (event.type) {
    case "admitted":
    case "entered": {
      const title = t(event.type === "admitted" ? "event.admitted" : "event.entered");
      const detail = [
        event.group && t("event.in_group", { group: event.group }),
        event.read_as && t("event.read_as", { plate: event.read_as }),
        event.missed_exit && t("event.missed_exit"),
        event.author && t("event.by", { name: event.author }),
      ];
      return {
        icon: "enter",
        tone: "good",
        title,
        detail: detail.filter(Boolean).join(" "),
        brief: title,
      };
    }
    case "exited": {
      const stay = event.stay_s === undefined ? undefined : duration(event.stay_s);
      const detail = lookUp("event.stayed", { stay }) ?? "";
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
      const [title, detail] = [t("event.exited"), t("event.no_entry")];
      return { icon: "exit", tone: "warn", title, detail, brief: t("event.no_entry.brief") };
    }
    case "denied": {
      const title = t("event.denied");
      const since = event.inside_since && moment(event.inside_since);
      const key = `denied.${event.reason}`;
      const detail = lookUp(`${key}.since`, { since }) ?? lookUp(key) ?? event.reason ?? "";
      return { icon: "cross", tone: "bad", title, detail, brief: lookUp(`${key}.brief`) ?? title };
    }
    default:
      return undefined;
  }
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
  const values = {
    plate: plateText(event),
    gate: gateName(event.gate ?? Number(event.name?.match(/^gate (\d+)$/)?.[1])),
    was: event.was && plateText({ plate: event.was }),
    like: event.like,
    name: event.name,
    inside: event.inside,
    key: lookUp(`setting.${event.key}`) ?? event.key,
    value: lookUp(`choice.${event.key}.${event.new}`) ?? event.new ?? "",
  };
  const moded = event.key?.match(/^gate-?(\d+)$/);
  if (moded) return lookUp(`change.mode.${event.new}`, { gate: gateName(Number(moded[1])) });
  if (/^(gate-?)?name-?\d+$/.test(event.key ?? "")) return t("change.gate_name", values);
  if (/^(gates|signs|cameras)\.|^mqtt$/.test(event.key ?? "")) return t("change.devices");
  const group = event.key?.match(/^spaces-(.+)/)?.[1];
  if (group) return t("change.group_spaces", { group, count: event.new });
  const type = event.access === "deny" && event.type === "listed" ? "blocked" : event.type;
  return lookUp(`change.${type}`, values) ?? lookUp(`change.${event.verb}`, values);
}
