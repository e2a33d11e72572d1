/**
 * The errors and remarks of answers, in the language of the page.
 *
 * The page chooses a text by the code that the node sends. A sentence without such a text is never
 * dropped: it stands under "Technical details".
 */

import { h } from "../app/dom.js";
import { state } from "../app/state.js";
import { translatedHolidays } from "./holidays.js";
import { translatedHours } from "./hours.js";
import { lookUp, t } from "./translate.js";

/** @typedef {import("../api/documents.js").Remark} Remark */

/** @param {string} text */
export function sentence(text) {
  const capital = text.replace(
    /^[a-z]+(?= )/,
    (word) => word.charAt(0).toUpperCase() + word.slice(1),
  );
  return /[.!?]$|^$/.test(capital) ? capital : `${capital}.`;
}

/** @param {Remark | undefined} remark */
export function translated(remark) {
  if (!remark) return undefined;
  const { days, dates } = remark.values ?? {};
  return lookUp(`remark.${remark.code}`, {
    ...remark.values,
    days: days && translatedHours(`${days}`),
    dates: dates && translatedHolidays(`${dates}`),
  });
}

/**
 * @param {string[]} said Sentences of the node.
 * @param {boolean} [isNeeded] The page has no words for them, so an English page unfolds them.
 */
export function technical(said, isNeeded = false) {
  const text = h("p", { lang: "en" }, said.map(sentence).join(" "));
  const open = isNeeded && state.language === "en";
  return h("details.small", { open }, h("summary", {}, t("status.technical")), text);
}

/**
 * All warnings of an answer. One without a remark is often a code itself.
 * @param {import("../api/types.js").Change} answer
 * @returns {Remark[]}
 */
export function remarksIn({ warnings = [], remarks: coded = [] }) {
  return warnings.map(
    (text) => coded.find((it) => it.text === text) ?? { code: text, text, values: {} },
  );
}

/**
 * @param {import("../api/types.js").Reason} row
 * @returns {Remark}
 */
export function remarkOf({ reason, remark }) {
  return remark ?? { code: "", text: reason, values: {} };
}

/** @param {Remark[]} all */
export function remarks(all) {
  const rest = all.filter((it) => !translated(it)).map((it) => it.text);
  const lines = [...new Set(all.map(translated))].map((it) => h("p", {}, it ?? t("error.remark")));
  return [lines, rest.length > 0 && technical(rest, true)];
}

/**
 * @param {import("../api/client.js").RequestError} error
 * @param {string} [label] The label of the field that it is about.
 * @returns {import("../app/dom.js").Child}
 */
export function errorText({ status, code, message, hint, remark }, label) {
  if (status === 0 && message) return message; // The page has worded it.
  const known = translated(remark) ?? lookUp(`error.${code}`);
  const text = known ?? t(code === "usage" ? "invalid.other" : "error.other");
  return [label ? `${label}: ${text}` : text, !known && technical([message, hint], true)];
}
