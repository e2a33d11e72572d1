/** The account that is signed in: its language, its password, and signing out. */

import { post } from "../api/client.js";
import { setSession } from "../api/queries.js";
import { signOut } from "../api/sign-out.js";
import { showDone } from "../app/actions.js";
import { h } from "../app/dom.js";
import { lookUp, t } from "../text/translate.js";
import { choice } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { facts } from "../widgets/panels.js";
import {
  languageButton,
  newPasswordField,
  passwordField,
  SIGNED_IN_KEY,
  showSwitch,
} from "./sign-in.js";

/** @param {import("../api/types.js").Session} who */
export function openAccount(who) {
  const { name, role } = who;
  const changer = { type: "button", onclick: () => openPasswordDialog(name) };
  openDialog({
    title: name ?? "",
    body: () => [
      facts([
        [t("access.role"), lookUp(`role.${role}`) ?? role],
        [t("account.language"), languageButton()],
        [t("sign_in.password"), h("button.link", changer, t("password.change"))],
      ]),
      choice(t("account.everywhere"), { name: "all" }, t("account.everywhere.hint")),
    ],
    needsNoNode: true,
    get confirm() {
      return t("account.sign_out");
    },
    submit: async ({ all }) => {
      await signOut(all ? "sign_out" : "forget_session");
      setSession({ ...who, name: null, role: null });
      sessionStorage.removeItem(SIGNED_IN_KEY);
    },
  });
}

/** @param {string | null} name */
function openPasswordDialog(name) {
  openDialog({
    title: t("password.change"),
    body: () => [
      h("input", { hidden: true, autocomplete: "username", value: name }),
      passwordField(t("password.old"), { name: "old_password", autofocus: true }),
      newPasswordField(),
      showSwitch(),
    ],
    submit: async (values) => {
      await post("change_password", values);
      showDone(t("password.changed"));
    },
  });
}
