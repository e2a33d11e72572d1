/** Looks up texts in the language of the page. */

import { state } from "../app/state.js";
import { TEXTS } from "./table.js";

/** @typedef {keyof typeof TEXTS} Key */
/** @typedef {Record<string, string | number | undefined>} Values */

const PLACEHOLDER = /\{(\w+)\}/g;

/**
 * The text with its `{placeholders}` filled in. Of `one|many`, the value `count` selects one.
 * @param {Key} key
 * @param {Values} [values]
 */
export function t(key, values = {}) {
  const [one = "", many = one] = TEXTS[key][state.language].split("|");
  return (Number(values.count) === 1 ? one : many).replace(PLACEHOLDER, (_, name) => {
    const value = values[name] ?? "";
    return typeof value === "number" ? value.toLocaleString(locale()) : value;
  });
}

/**
 * The text for a code of the node. Undefined if the code is unknown or a value is missing.
 * @param {string} key
 * @param {Values} [values]
 */
export function lookUp(key, values = {}) {
  if (!Object.hasOwn(TEXTS, key)) return undefined;
  const known = /** @type {Key} */ (key);
  const names = [...TEXTS[known].en.matchAll(PLACEHOLDER)].map(([, name = ""]) => name);
  return names.every((name) => values[name] !== undefined) ? t(known, values) : undefined;
}

/** The language with the browser's region, which decides the format of dates and numbers. */
export function locale() {
  return navigator.languages.find((each) => each.startsWith(state.language)) ?? state.language;
}
