/** Says which field of a form is wrong, in the language of the page instead of the browser's. */

import { date, localMs } from "../text/format.js";
import { t } from "../text/translate.js";

/**
 * Moves the focus to the field that the node has refused, and returns its label. A field has the
 * name of its argument, or `value` if it is the only one.
 * @param {string | number} [refused]
 */
export function focusRefusedField(refused = "value") {
  for (const name of [refused, "value"]) {
    const [input, twin] = document.querySelectorAll(`dialog .field [name="${name}"]`);
    if (!(input instanceof HTMLElement)) continue;
    input.closest("details")?.setAttribute("open", "");
    if (!twin) input.focus();
    return input.closest(".field")?.firstElementChild?.textContent;
  }
  return undefined;
}

/** @param {HTMLInputElement} input */
function complaint({ validity, type, min, max, minLength, title }) {
  if (validity.valueMissing && !validity.badInput) return t("invalid.missing");
  if (validity.tooShort) return t("invalid.short", { count: minLength });
  if (validity.patternMismatch) return title || t("invalid.pattern");
  if (type === "date" && validity.rangeUnderflow)
    return t("invalid.early", { date: date(localMs(min)) });
  if (type !== "number") return t(type.startsWith("date") ? "invalid.date" : "invalid.other");
  if (validity.rangeUnderflow) return t("invalid.low", { min: Number(min) });
  return validity.rangeOverflow ? t("invalid.high", { max: Number(max) }) : t("invalid.number");
}

/**
 * Translates the browser's validation bubbles. A custom message blocks its form, so the next input
 * or click clears it.
 */
export function translateBubbles() {
  /** @type {HTMLInputElement[]} */
  let invalidInputs = [];
  const translate = (/** @type {Event} */ event) => {
    const input = /** @type {HTMLInputElement} */ (event.target);
    input.closest("details")?.setAttribute("open", "");
    if (input.validity.customError) return;
    input.setCustomValidity(complaint(input));
    invalidInputs.push(input);
  };
  const clear = () => {
    for (const input of invalidInputs) input.setCustomValidity("");
    invalidInputs = [];
  };
  addEventListener("invalid", translate, true);
  for (const type of ["input", "click"]) addEventListener(type, clear, true);
}
