/** Signing in, and choosing a password with a link. */

import { PASSWORD_LENGTH_MIN } from "../api/choices.js";
import { post } from "../api/client.js";
import { cached, setSession } from "../api/queries.js";
import { finishSignOut, isSignOutPending } from "../api/sign-out.js";
import { run } from "../app/actions.js";
import { h } from "../app/dom.js";
import { href, state, switchLanguage, update } from "../app/state.js";
import { lotName } from "../text/events.js";
import { t } from "../text/translate.js";
import { choice, field, formValues } from "../widgets/controls.js";
import { banner, loaded } from "../widgets/panels.js";

/** @typedef {import("../api/types.js").Session} Session */
/** @typedef {import("../app/dom.js").Child} Child */

const VERBATIM = { required: true, autocapitalize: "none", spellcheck: "false" };
/** Set while this tab has a session, so that the sign-in can explain its end. */
export const SIGNED_IN_KEY = "parkingd-signed-in";

/** @type {typeof field} */
export const passwordField = (label, attributes, hint) => {
  const secret = { name: "password", type: "password", autocomplete: "current-password" };
  return field(label, { ...secret, ...VERBATIM, ...attributes }, hint);
};

export function newPasswordField(autofocus = false) {
  const rules = { autocomplete: "new-password", minlength: PASSWORD_LENGTH_MIN, autofocus };
  const hint = t("sign_in.password.hint", { count: PASSWORD_LENGTH_MIN });
  return passwordField(t("password.new"), rules, hint);
}

/** Only the form holds this choice, so the next form hides its passwords again. */
export function showSwitch() {
  const onchange = (/** @type {Event} */ event) => {
    const { form, checked } = /** @type {HTMLInputElement} */ (event.target);
    for (const input of form?.querySelectorAll("[name$=password]") ?? [])
      input.setAttribute("type", checked ? "text" : "password");
  };
  return choice(t("password.show"), { onchange });
}

/** Without HTTPS, a browser would send the password in the clear and drop the session's cookie. */
export function insecureView() {
  return entrance({ has_ca: false }, t("sign_in.title"), banner("bad", t("sign_in.insecure")));
}

export function languageButton() {
  const lang = state.language === "en" ? "de" : "en";
  return h(
    "button.link",
    { type: "button", lang, onclick: switchLanguage },
    t("account.other_language"),
  );
}

/** @param {Session} who */
export function signInView(who) {
  const fields = [
    field(t("access.name"), {
      name: "name",
      autocomplete: "username",
      autofocus: true,
      ...VERBATIM,
    }),
    passwordField(t("sign_in.password"), {}),
  ];
  const command = h("code", {}, "parkingd-ctl user add NAME operator");
  return entrance(who, t("sign_in.title"), [
    !who.has_accounts && banner("warn", [t("sign_in.no_accounts"), " ", command]),
    sessionStorage.getItem(SIGNED_IN_KEY) && banner("warn", t("sign_in.ended")),
    isSignOutPending() && banner("warn", t("sign_in.pending")),
    form(fields, t("sign_in.submit"), (args) => post("sign_in", args).then(setSession)),
    who.has_accounts && h("p.soft.small", {}, t("sign_in.lost_password")),
  ]);
}

/**
 * @param {Session} who
 * @param {string} link
 */
export function linkView(who, link) {
  const account = cached(`link ${link}`, Infinity, () => post("link_check", { link }));
  const accept = async (/** @type {object} */ args) => {
    setSession(await post("link_accept", { ...args, link }));
    location.replace(href("gates"));
  };
  if (account.error?.code === "invalid_link") {
    const signIn = h("a.button", { href: href("gates") }, t("sign_in.submit"));
    return entrance(who, t("sign_in.choose"), [banner("bad", t("error.invalid_link")), signIn]);
  }
  const fields = (/** @type {string} */ name) => [
    field(t("access.name"), { value: name, readonly: true, autocomplete: "username" }),
    newPasswordField(true),
  ];
  const content = loaded(account, ({ name }) => form(fields(name), t("sign_in.accept"), accept));
  return entrance(who, t("sign_in.choose"), content);
}

/**
 * @param {Child} fields
 * @param {string} label
 * @param {(args: object) => Promise<unknown>} submit
 */
function form(fields, label, submit) {
  const onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    const { remember, ...values } = formValues(event);
    update({ signInError: "", dialog: null, notice: null });
    const onError = (/** @type {Child} */ signInError) => update({ signInError });
    const args = { ...values, remember: Boolean(remember) };
    run("sign-in", () => finishSignOut().then(() => submit(args)), onError);
  };
  return h(
    "form.stack",
    { key: label, onsubmit },
    fields,
    showSwitch(),
    choice(t("sign_in.remember"), { name: "remember" }),
    state.signInError && banner("bad", state.signInError),
    h("button.primary", { "aria-busy": state.pending.has("sign-in") }, label),
  );
}

/**
 * @param {{has_ca: boolean}} who
 * @param {string} purpose
 * @param {Child} content
 */
function entrance(who, purpose, content) {
  const certificate = h(
    "details.small",
    {},
    h("summary", {}, t("sign_in.certificate")),
    h(
      "p",
      {},
      t("sign_in.certificate.hint"),
      " ",
      h("a", { href: "ca.crt", download: true }, "ca.crt"),
    ),
  );
  return h(
    "main.entrance",
    { key: "entrance" },
    h(
      "div.card.stack",
      {},
      h(
        "header",
        {},
        h("img", { src: "static/icon.svg", alt: "" }),
        h("h1", {}, lotName()),
        h("p.soft", {}, purpose),
      ),
      content,
      who.has_ca && certificate,
    ),
    languageButton(),
  );
}
