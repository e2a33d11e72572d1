/** Errors and warnings in the language of the page. An unknown code shows the node's sentence. */

import { gateName } from "./events.js";
import { lookUp } from "./translate.js";

/** @param {string} text */
export function sentence(text) {
  const capital = text.replace(
    /^[a-z]+(?= )/,
    (word) => word.charAt(0).toUpperCase() + word.slice(1),
  );
  return /[.!?]$|^$/.test(capital) ? capital : `${capital}.`;
}

/** @param {import("../api/client.js").RequestError} error */
export function errorText(error) {
  const own = [error.message, error.hint].map(sentence).join(" ").trim();
  return lookUp(`error.${error.code}`, { reason: own }) ?? own;
}

/** @param {import("../api/documents.js").Warning} warning */
export function warningText({ code, text, values }) {
  const gate = values.gate === undefined ? undefined : gateName(Number(values.gate));
  return lookUp(`warning.${code}`, { ...values, gate }) ?? sentence(text);
}
