/** Buttons, links and the fields of forms. */

import { REASON_LENGTH_MAX } from "../api/choices.js";
import { isBlind, session } from "../api/queries.js";
import { run } from "../app/actions.js";
import { h } from "../app/dom.js";
import { href, state } from "../app/state.js";
import { plateText } from "../text/events.js";
import { t } from "../text/translate.js";
import { icon } from "./icons.js";

/** @typedef {import("../app/dom.js").Attributes} Attributes */
/** @typedef {import("../app/dom.js").Child} Child */

/** For a field of date and time. The limits refuse a year with two digits, or with five. */
export const TIME_LIMITS = { min: "2000-01-01T00:00", max: "2999-12-31T23:59" };

export function mayChange() {
  return session().value?.role !== "read";
}

/**
 * A button that changes something. It is off while the node is silent, but keeps the focus.
 * Somebody who may only read does not get it.
 * @param {Child} label
 * @param {() => unknown} onClick
 * @param {Attributes} [attributes]
 */
export function button(label, onClick, attributes = {}) {
  if (!mayChange()) return null;
  const isOff = isBlind();
  const onclick = () => isOff || onClick();
  return h("button", { type: "button", "aria-disabled": isOff, onclick, ...attributes }, label);
}

/**
 * A button that acts at once, and shows that it waits for the answer.
 * @param {string} id Names the action with its object. The button is never reused for another.
 * @param {Child} label
 * @param {() => Promise<unknown>} action
 * @param {Attributes} [attributes]
 */
export function actionButton(id, label, action, attributes = {}) {
  const busy = { key: id, "aria-busy": state.pending.has(id) };
  return button(label, () => run(id, action), { ...busy, ...attributes });
}

/**
 * A plate without added gaps, which could suggest another spelling than that on the car.
 * @param {{plate?: string, text?: string | null}} car
 */
export function shownPlate(car) {
  return h("bdi", {}, plateText(car));
}

/**
 * A plate that links to its car.
 * @param {{plate?: string, text?: string | null}} car
 * @param {string} [style]
 */
export function plateLink(car, style = "plate") {
  const { plate, text } = car;
  if (!plate) return h("span.soft", {}, plateText(car));
  return h(
    "a",
    { key: plate, class: style, href: href("car", plate) },
    shownPlate({ plate, text }),
  );
}

/**
 * A text in which this plate links to its car.
 * @param {string} text
 * @param {string | undefined} plate
 */
export function withPlateLink(text, plate) {
  if (!plate || !text.includes(plate)) return text;
  const [before, ...after] = text.split(plate);
  return [before, plateLink({ plate }, "in-text"), after.join(plate)];
}

/**
 * Links of which one is the current one.
 * @param {string} label
 * @param {{href: string, label: Child, isCurrent: boolean}[]} links
 */
export function pills(label, links) {
  return h(
    "nav.pills",
    { "aria-label": label },
    links.map((link) => h("a", { href: link.href, "aria-current": link.isCurrent }, link.label)),
  );
}

/**
 * @param {string} label
 * @param {Child} control
 * @param {string} [hint]
 */
export function labelled(label, control, hint) {
  return h(
    "label.field",
    { key: label },
    h("span", {}, label),
    control,
    hint && h("small", {}, hint),
  );
}

/**
 * @param {string} label
 * @param {Attributes} attributes `value` is the initial text.
 * @param {string} [hint]
 */
export function field(label, attributes, hint) {
  return labelled(label, h("input", { autocomplete: "off", ...attributes }), hint);
}

/**
 * @param {string} label
 * @param {Attributes} attributes
 */
export function plateField(label, attributes) {
  const typing = {
    class: "mono",
    required: true,
    autocapitalize: "characters",
    spellcheck: "false",
  };
  return field(label, { name: "plate", ...typing, ...attributes });
}

export function reasonField() {
  return field(t("form.reason"), { name: "reason", maxlength: REASON_LENGTH_MAX });
}

/**
 * @param {string} label
 * @param {string} name
 * @param {[string, string][]} options The value and the label of each.
 * @param {string} [initial]
 */
export function select(label, name, options, initial) {
  const items = options.map(([value, text]) =>
    h("option", { key: value, value, selected: value === initial }, text),
  );
  return labelled(label, h("select", { name }, items));
}

/**
 * A checkbox, or with `type: "radio"` a radio button.
 * @param {string} label
 * @param {Attributes} attributes
 * @param {string} [hint]
 */
export function choice(label, attributes, hint) {
  const text = h("span", {}, label, hint && h("small", {}, hint));
  return h("label.choice", { key: label }, h("input", { type: "checkbox", ...attributes }), text);
}

/**
 * A radio button. That with the initial value is checked, and gets the focus.
 * @param {string} label
 * @param {string} name
 * @param {string} value
 * @param {string | number} initial
 * @param {string} [hint]
 */
export function radio(label, name, value, initial, hint) {
  const checked = value === initial;
  return choice(label, { type: "radio", name, value, checked, autofocus: checked }, hint);
}

/**
 * All choices, with some of them moved to the front.
 * @template {string} Word
 * @param {readonly Word[]} choices
 * @param {NoInfer<Word>[]} first
 */
export function withFirst(choices, first) {
  return [...first, ...choices.filter((word) => !first.includes(word))];
}

/**
 * A text to pass on, such as a link or a token, with a button that copies it.
 * @param {string} text
 */
export function copyable(text) {
  const copy = (/** @type {Event} */ event) => {
    const code = /** @type {Element} */ (event.currentTarget).previousElementSibling;
    if (code) getSelection()?.selectAllChildren(code);
    return navigator.clipboard.writeText(text);
  };
  const copier = h("button", { type: "button", onclick: copy }, icon("list"), t("form.copy"));
  return h("div.copyable", {}, h("code", {}, text), copier);
}

/**
 * Lets the browser save a file.
 * @param {string} name
 * @param {Blob} content
 */
export function download(name, content) {
  const link = Object.assign(document.createElement("a"), { download: name });
  link.href = URL.createObjectURL(content);
  link.click();
  URL.revokeObjectURL(link.href);
}

/**
 * The fields of the form that an event is about.
 * @param {Event} event
 * @returns {import("../app/state.js").Values}
 */
export function formValues(event) {
  const fields = new FormData(/** @type {HTMLFormElement} */ (event.currentTarget));
  return Object.fromEntries([...fields].map(([name, value]) => [name, String(value)]));
}
