/**
 * Errors and warnings in the language of the page.
 *
 * The node's English sentences are translated by the texts whose key is `said:` and a part of the
 * sentence. One without such a text is never dropped: it is folded under "Technical details".
 */

import { h } from "../app/dom.js";
import { state } from "../app/state.js";
import { gateName } from "./events.js";
import { TEXTS } from "./table.js";
import { lookUp, t } from "./translate.js";

/** A sentence with a command, a flag, a code or one of these words is written for a terminal. */
const INTERNAL = /`|--\w|[a-z]_[a-z]|^\S+$|parkingd-ctl|\b(lot|node|member|replica|dot|quorum)s?\b/;

/** @param {string} text */
export function sentence(text) {
  const capital = text.replace(
    /^[a-z]+(?= )/,
    (word) => word.charAt(0).toUpperCase() + word.slice(1),
  );
  return /[.!?]$|^$/.test(capital) ? capital : `${capital}.`;
}

/** @param {string} said A sentence of the node. */
export function translated(said) {
  for (const key of Object.keys(TEXTS).filter((each) => each.startsWith("said:"))) {
    const literal = key.slice("said:".length).replace(/[^\w {}]/g, "\\$&");
    const found = said.match(literal.replace(/\{(\w+)\}/g, "(?<$1>.+)"));
    if (found) return lookUp(key, found.groups);
  }
  return undefined;
}

/** @param {string} said */
function plainEnglish(said) {
  return state.language === "en" && said && !INTERNAL.test(said) ? sentence(said) : undefined;
}

/** @param {string[]} said */
export function technical(...said) {
  const text = h("p", { lang: "en" }, said.map(sentence).join(" "));
  return h("details.small", {}, h("summary", {}, t("status.technical")), text);
}

/** @param {string[]} warnings The sentences in an answer. */
export function remarks(warnings) {
  const texts = warnings.map((said) => translated(said) ?? plainEnglish(said));
  const rest = warnings.filter((_, index) => !texts[index]);
  const lines = [...new Set(texts)].map((text) => h("p", {}, text ?? t("error.remark")));
  return [lines, rest.length > 0 && technical(...rest)];
}

/**
 * @param {import("../api/client.js").RequestError} error
 * @param {string} [label] The label of the field that it is about.
 * @returns {import("../app/dom.js").Child}
 */
export function errorText({ status, code, message, hint }, label) {
  if (status === 0 && message) return message; // The page has worded it.
  const text = translated(message) || (label && translated(hint)) || lookUp(`error.${code}`);
  if (text) return label ? `${label}: ${text}` : text;
  const general = t(code === "usage" ? "invalid.other" : "error.other");
  const [reason, advice] = [message.replace(/^\w+_\w+: (\w+: )?/, ""), hint].map(plainEnglish);
  const words = [label && `${label}:`, reason ?? general, advice].filter(Boolean).join(" ");
  return [words, (!reason || (hint && !advice)) && technical(message, hint)];
}

/** @param {import("../api/documents.js").Warning} warning */
export function warningText({ code, text, values }) {
  const gate = values.gate === undefined ? undefined : gateName(Number(values.gate));
  return lookUp(`warning.${code}`, { ...values, gate }) ?? plainEnglish(text) ?? t("error.remark");
}
