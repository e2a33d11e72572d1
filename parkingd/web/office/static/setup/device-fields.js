/** The part of a form that edits one device: its kind, and the fields of that kind. */

import { HTTP_METHODS } from "../api/choices.js";
import { h } from "../app/dom.js";
import { update } from "../app/state.js";
import { lookUp, t } from "../text/translate.js";
import { choice, field, labelled, select } from "../widgets/controls.js";
import { evaluate, PAIRS, pairsIn } from "./device-draft.js";
import { CHECKED, KINDS, TWO_WAY } from "./device-kinds.js";

/** @typedef {import("./device-draft.js").Draft} Draft */

/** A PEM file may also have a private key, which must not leave the browser. */
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
/** The hints name these placeholders of a command. */
const LITERALS = { password: "{password}", ms: "{ms}", s: "{s}" };

/**
 * @param {string} title
 * @param {Draft} draft
 * @param {boolean} [needsWay]
 */
export function deviceFields(title, draft, needsWay) {
  const { role, kind } = draft;
  const { fields } = evaluate(draft, needsWay);
  const oninput = async (/** @type {Event} */ event) => {
    const input = /** @type {HTMLInputElement} */ (event.target);
    const { name, value } = input;
    if (name === "kind") {
      const host = fields.find((each) => each.name === "host")?.text;
      Object.assign(draft, { kind: value, typed: host ? { host } : {} });
    } else if (name === "ca") {
      draft.typed.ca = (await input.files?.[0]?.text())?.match(CERTIFICATE)?.join("\n") ?? "";
      input.setCustomValidity(draft.typed.ca ? "" : t("field.ca.invalid"));
      update();
    } else draft.typed[name] = input.type === "checkbox" && !input.checked ? "" : value;
    if (PAIRS.includes(name)) input.setCustomValidity(pairsIn(value) ? "" : t("field.pairs"));
  };
  const controls = (/** @type {boolean} */ isFolded) => {
    const own = fields.filter((it) => it.isFolded === isFolded).map((it) => control(draft, it));
    return own.length > 0 && h("div.fields", { key: kind }, own);
  };
  const folded = controls(true);
  /** @type {[string, string][]} */
  const kinds = Object.keys(KINDS[role]).map((each) => {
    const name = lookUp(`kind.${each}`) ?? each;
    return [each, role === "sign" && each !== "modbus" ? t("device.lamp", { name }) : name];
  });
  return h(
    "fieldset.stack",
    { key: title, "aria-label": title, oninput },
    select(title, "kind", [["", t("device.no_device")], ...kinds], kind),
    controls(false),
    folded && h("details", {}, h("summary", {}, t("device.more")), folded),
  );
}

/**
 * @param {Draft} draft
 * @param {import("./device-draft.js").Field} shown
 */
function control(draft, { name, text, required }) {
  const words = (suffix = "") =>
    lookUp(`field.${draft.kind}.${name}${suffix}`, LITERALS) ??
    lookUp(`field.${name}${suffix}`, LITERALS);
  const title = words() ?? name;
  const hint = words(".hint");
  const options = optionsOf(draft, name, text)?.map((value) =>
    h("option", { value, selected: value === text }, words(`.${value || "none"}`) ?? value),
  );
  if (options) return labelled(title, h("select", { name, required }, options), hint);
  if (name in CHECKED || name === "no_password") {
    return choice(title, { name, required, checked: Boolean(text) }, hint);
  }
  if (name === "ca") return field(title, { name, type: "file", required: !text }, text && hint);
  const label = required ? title : t("field.optional", { title });
  if (name === "password") {
    return field(label, { name, type: "password", autocomplete: "new-password" }, hint);
  }
  const attributes = { name, required, spellcheck: "false", autocapitalize: "none" };
  return [...PAIRS, "body", "payload"].includes(name)
    ? labelled(label, h("textarea", attributes, text), hint ?? t("field.command.hint", LITERALS))
    : field(label, { ...attributes, value: text }, hint);
}

/**
 * @param {Draft} draft
 * @param {string} name
 * @param {string} text
 */
function optionsOf({ role, kind }, name, text) {
  if (name === "method") return ["", ...HTTP_METHODS];
  if (name === "way") {
    const offersBoth = kind in TWO_WAY || text === "both";
    return offersBoth ? ["", "in", "out", "both"] : ["", "in", "out"];
  }
  if (name !== "trust") return undefined;
  if (role === "broker") return ["", "tls", "ca"];
  return ["", ...(kind === "http" ? [] : ["tls"]), "ca", "fingerprint", "verify"];
}
