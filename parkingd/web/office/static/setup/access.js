/** The accounts of people and the tokens of programs. */

import { ACCOUNT_ROLES, TOKEN_ROLES } from "../api/choices.js";
import { post } from "../api/client.js";
import { office, query, session } from "../api/queries.js";
import { showDone } from "../app/actions.js";
import { h } from "../app/dom.js";
import { remarks, remarksIn } from "../text/problems.js";
import { lookUp, t } from "../text/translate.js";
import { button, choice, copyable, field, withFirst } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { banner, card, empty, loaded, table } from "../widgets/panels.js";

/** @typedef {(typeof TOKEN_ROLES)[number]} Role */

export const NAME_FIELD = {
  name: "name",
  required: true,
  pattern: "[A-Za-z0-9._@\\-]{1,40}",
  autocapitalize: "none",
  autofocus: true,
};

/** @param {{role: string}} row */
function roleText({ role }) {
  return lookUp(`role.${role}`) ?? role;
}

/**
 * @param {string} label
 * @param {string} name
 * @param {() => void} onClick
 */
export function rowButton(label, name, onClick) {
  return button(label, onClick, { class: "link", "aria-label": `${label}: ${name}` });
}

export function accessView() {
  const accountRoles = withFirst(ACCOUNT_ROLES, ["attendant", "operator"]);
  const tokenRoles = withFirst(TOKEN_ROLES, ["lane"]);
  const addUser = () =>
    openAddDialog(t("access.add_user"), accountRoles, async (args) =>
      showLink(await post("user_add", args)),
    );
  const addToken = () =>
    openAddDialog(t("access.add_token"), tokenRoles, async (args) =>
      showToken((await post("token_add", args)).token),
    );
  return [
    card(
      t("access.users"),
      button(t("access.add_user"), addUser),
      loaded(query("users"), ({ items }) => users(items)),
    ),
    card(
      t("access.tokens"),
      button(t("access.add_token"), addToken),
      loaded(query("tokens"), ({ items }) => tokens(items)),
    ),
  ];
}

/** @param {import("../api/documents.js").UserRow[]} accounts */
function users(accounts) {
  const actions = (/** @type {{name: string, role: string}} */ { name, role }) =>
    name === session().value?.name
      ? h("span.soft", {}, t("access.you"))
      : [
          rowButton(t("access.reset"), name, () => openResetDialog(name, role)),
          rowButton(t("form.remove"), name, () => openRemoveDialog("user_remove", name)),
        ];
  return table(
    [
      { title: t("access.name"), cell: (account) => account.name },
      { title: t("access.role"), cell: roleText },
      {
        title: t("sign_in.password"),
        cell: (account) =>
          t(account.has_password ? "access.password_set" : "access.password_missing"),
        style: "wide soft",
      },
      { title: t("form.change"), cell: actions, style: "actions" },
    ],
    accounts,
    (account) => account.name,
  );
}

/** @param {import("../api/documents.js").TokenRow[]} rows */
function tokens(rows) {
  if (rows.length === 0) return empty("gate", t("access.no_tokens"), t("access.no_tokens.hint"));
  const remove = (/** @type {{name: string}} */ { name }) =>
    name && rowButton(t("form.remove"), name, () => openRemoveDialog("token_remove", name));
  return table(
    [
      { title: t("access.name"), cell: (token) => token.name || t("access.unnamed") },
      { title: t("access.role"), cell: roleText },
      {
        title: t("access.source"),
        cell: (token) =>
          t(token.source === "file" ? "access.source.file" : "access.source.replicated"),
        style: "wide soft",
      },
      { title: t("form.change"), cell: remove, style: "actions" },
    ],
    rows,
    (token) => token.name,
  );
}

/**
 * @param {string} title
 * @param {Role[]} roles The first is selected.
 * @param {(args: object) => Promise<void>} submit
 */
function openAddDialog(title, roles, submit) {
  const body = () => [
    field(t("access.name"), NAME_FIELD, t("access.name.hint")),
    roles.map((role, index) =>
      choice(
        t(`role.${role}`),
        { type: "radio", name: "role", value: role, checked: index === 0 },
        t(`role.${role}.hint`),
      ),
    ),
  ];
  openDialog({ title, body, confirm: t("form.add"), submit });
}

/**
 * The shared address, unless the page has a host name or a proxy, which the node does not know.
 * @param {URL} page
 */
function officeUrl(page) {
  const shared = new URL(office().value?.shared_office_url ?? page);
  const isDirect = /^([\d.]+|\[.*)$/.test(page.hostname) && page.port === shared.port;
  const isLoopback = /^(localhost|127\.0\.0\.1|\[::1\])$/.test(page.hostname);
  return isDirect || isLoopback ? shared : page;
}

/** @param {import("../api/documents.js").UserLink} answer */
function showLink({ name, link, ...answer }) {
  const warnings = remarksIn(answer);
  const url = link && new URL(new URL(link).hash, officeUrl(new URL(location.href))).href;
  const body = () => [
    h("p", {}, t("access.link.hint")),
    url && copyable(url),
    warnings.length > 0 && banner("warn", remarks(warnings)),
  ];
  openDialog({ title: t("access.link", { name }), body });
}

/** @param {string} token */
function showToken(token) {
  openDialog({
    title: t("access.token"),
    body: () => [h("p", {}, t("access.token.hint")), copyable(token)],
  });
}

/**
 * @param {string} name
 * @param {string} role
 */
function openResetDialog(name, role) {
  openDialog({
    title: `${t("access.reset")}: ${name}`,
    body: () => h("p", {}, t("access.reset.question", { name })),
    confirm: t("access.reset"),
    submit: async () => showLink(await post("user_link", { name, role })),
  });
}

/**
 * @param {"user_remove" | "token_remove"} verb
 * @param {string} name
 */
function openRemoveDialog(verb, name) {
  openDialog({
    title: `${t("form.remove")}: ${name}`,
    body: () => h("p", {}, t("access.remove.question", { name })),
    confirm: t("form.remove"),
    style: "danger",
    submit: async () => showDone(t("access.removed", { name }), await post(verb, { name })),
  });
}
