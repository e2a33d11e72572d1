/** The node's warnings in the language of the page. The node decides their severity and order. */

import { office, session } from "../api/queries.js";
import { gateName, plateText } from "./events.js";
import { sentence } from "./problems.js";
import { lookUp, t } from "./translate.js";

/** @typedef {import("../api/documents.js").OfficeWarning} Warning */

const NAMED_MAX = 3;
const LINKED_MAX = 20;

/** The first plates that are inside twice. Their warning has none, because it is also public. */
export function conflicts() {
  return office().value?.lot?.conflict_plates.slice(0, LINKED_MAX) ?? [];
}

export function currentWarnings() {
  return office().value?.warnings ?? [];
}

/** @param {number | undefined} gate */
export function laneDown(gate) {
  return currentWarnings().find(({ code, values }) => code === "lane_down" && values.gate === gate);
}

/** The worst warning, if it says that no car gets through a gate. It leads the whole page. */
export function outage() {
  return currentWarnings().find(({ code }) => code === "lane_down" || code === "gates_unowned");
}

/** @param {Warning} warning */
export function toneOf({ severity }) {
  return severity === "critical" ? "bad" : "warn";
}

/** @param {Warning} warning */
export function warningText(warning) {
  const plates = warning.code === "plate_conflict" ? conflicts() : [];
  if (plates.length > 0) {
    const named = plates.slice(0, NAMED_MAX).map((plate) => plateText({ plate }));
    const more = plates.length > NAMED_MAX ? ", …" : "";
    return t("status.conflicts", { count: plates.length, plates: named.join(", ") + more });
  }
  return worded("warning", warning) ?? sentence(warning.text);
}

/** @param {Warning} warning */
export function causeText(warning) {
  return worded("cause", underlying(warning));
}

/**
 * What the person who is signed in should do, beyond what the warning's text says.
 * @param {Warning} warning
 */
export function adviceText(warning) {
  const remedy = worded("remedy", underlying(warning));
  if (isOperator()) return remedy;
  return remedy || warning.severity === "critical" ? t("status.tell_operator") : undefined;
}

export function isOperator() {
  return session().value?.role === "operator";
}

/** @param {Warning} warning If it blames the shared address, that has a more exact warning. */
function underlying(warning) {
  if (warning.values.cause !== "address") return warning;
  return currentWarnings().find(({ code }) => code === "address_unheld") ?? warning;
}

/**
 * The text for the warning's scope or cause, or else for its code.
 * @param {"warning" | "cause" | "remedy"} part
 * @param {Warning} warning
 */
function worded(part, { code, values }) {
  const shown = {
    ...values,
    gate: values.gate && gateName(Number(values.gate)),
    port: values.port?.toString(),
  };
  const keys = [`${code}.${values.scope}`, `${code}.${values.cause}`, `any.${values.cause}`, code];
  return keys.map((key) => lookUp(`${part}.${key}`, shown)).find(Boolean);
}
