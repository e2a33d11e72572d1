/** The modal dialog: a form that stays open, with what was typed, until its action succeeds. */

import { isBlind, isLost } from "../api/queries.js";
import { run, showError } from "../app/actions.js";
import { h } from "../app/dom.js";
import { state, update } from "../app/state.js";
import { t } from "../text/translate.js";
import { formValues } from "./controls.js";
import { icon } from "./icons.js";
import { banner } from "./panels.js";

/** @typedef {import("../app/dom.js").Child} Child */
/** @typedef {import("../app/state.js").Values} Values */
/**
 * @typedef {object} Dialog
 * @property {string} title
 * @property {(values: Values) => Child} body Gets what was typed so far.
 * @property {string} [confirm] The label of the button that submits.
 * @property {(values: Values) => Promise<unknown>} [submit] It may open the next dialog.
 * @property {() => void} [back] Opens the dialog to which Cancel returns.
 * @property {boolean} [needsNoNode] Whether it can be submitted while no node answers.
 * @property {"danger" | "large"} [style]
 */
/** @typedef {Dialog & {id: string, values: Values, error: Child}} OpenDialog */

/** @param {Dialog} dialog */
export function openDialog(dialog) {
  const fresh = { id: crypto.randomUUID(), values: {}, error: "" };
  update({ dialog: Object.assign(Object.create(dialog), fresh) }); // A copy would freeze its getters.
}

/**
 * @param {OpenDialog} dialog
 * @param {Child} notes What the page must say although the dialog covers it.
 */
export function dialogView(dialog, notes) {
  const { id, submit } = dialog;
  const isOff = isBlind() && !dialog.needsNoNode;
  const close = () => state.dialog === dialog && update({ dialog: null });
  const oninput = (/** @type {Event} */ event) => {
    dialog.values = formValues(event);
    update();
  };
  const onError = (/** @type {Child} */ text) => {
    dialog.error = text;
    if (state.dialog !== dialog) showError(text);
  };
  const onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    if (!submit || isOff) return;
    const values = formValues(event);
    dialog.error = "";
    run(id, () => submit(values).then(close), onError);
  };
  const waiting = { "aria-busy": state.pending.has(id), "aria-disabled": isOff };
  const problem = isOff && isLost() ? t("status.lost") : dialog.error;
  const closer = { type: "button", onclick: close };
  return h(
    "dialog",
    { key: id, class: dialog.style, "aria-labelledby": "dialog-title", onclose: close },
    h(
      "form.stack",
      { oninput, onsubmit, tabindex: -1 },
      h("h2", { id: "dialog-title" }, dialog.title),
      dialog.body(dialog.values),
      notes,
      problem && banner("bad", problem),
      h(
        "footer.buttons",
        {},
        h(
          "button",
          { ...closer, onclick: dialog.back ?? close },
          t(submit ? "form.cancel" : "form.close"),
        ),
        submit && h("button.primary", waiting, dialog.confirm ?? t("form.save")),
      ),
      h("button.quiet.corner", { ...closer, "aria-label": t("form.close") }, icon("cross")),
    ),
  );
}
