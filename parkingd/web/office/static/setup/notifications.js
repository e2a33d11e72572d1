/** The recipients of notifications. */

import { DISPLAY_NAME_MAX } from "../api/choices.js";
import { post } from "../api/client.js";
import { query } from "../api/queries.js";
import { showDone, showError } from "../app/actions.js";
import { h } from "../app/dom.js";
import { ago } from "../text/format.js";
import { t } from "../text/translate.js";
import { actionButton, button, choice, field } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { banner, card, empty, facts, loaded } from "../widgets/panels.js";
import { NAME_FIELD, rowButton } from "./access.js";

/** @typedef {import("../api/documents.js").RecipientRow} Recipient */

/** The node waits 25 s for a service. */
const DELIVERY_MS = 35_000;

export function notificationsView() {
  return loaded(query("recipients"), ({ items }) =>
    /** @type {const} */ (["messages", "heartbeat"]).map((kind) => {
      const rows = items.filter((it) => kindOf(it) === kind);
      return card(
        t(`notify.${kind}`),
        button(t(`notify.${kind}.add`), () => openAddDialog(kind, items)),
        rows.length === 0
          ? empty("person", t(`notify.${kind}.none`), t(`notify.${kind}.hint`))
          : rows.map(recipientView),
      );
    }),
  );
}

/** @param {Recipient} recipient */
function kindOf({ service }) {
  return service === "heartbeat" ? "heartbeat" : "messages";
}

/** @param {Recipient} recipient */
function recipientView(recipient) {
  const { name, service, warnings, waiting, blocked, marked, state, checked, reason } = recipient;
  const subjects = [
    warnings && t("notify.warnings"),
    waiting && t("notify.waiting"),
    blocked && t("notify.blocked"),
    marked && t("notify.marked_with", { marked }),
  ];
  const named = { class: "link", "aria-label": `${t("notify.test")}: ${name}` };
  const actions = [
    actionButton(`notify ${name}`, t("notify.test"), () => test(name), named),
    rowButton(t("form.remove"), name, () => openRemoveDialog(name)),
  ];
  return h(
    "div.stack",
    { key: name },
    h("header.row", {}, h("h3", {}, name), h("div.buttons", {}, actions)),
    facts([
      [t("notify.service"), service !== "heartbeat" && service],
      [t("notify.about"), subjects.filter(Boolean).join(", ")],
      [t("notify.delivered"), state === "ok" && checked && ago(checked)],
    ]),
    state === "failed" &&
      banner("warn", [t("notify.failed", { name }), " ", h("code", { lang: "en" }, reason)]),
  );
}

/** @param {string} name */
async function test(name) {
  const { items } = await post("notify_test", { name }, DELIVERY_MS);
  if (items[0]?.state === "ok") showDone(t("notify.sent", { name }), { warnings: [] });
  else showError(t("notify.failed", { name }));
}

/**
 * @param {"messages" | "heartbeat"} kind
 * @param {Recipient[]} others
 */
function openAddDialog(kind, others) {
  const heartbeat = kind === "heartbeat";
  const typing = {
    required: true,
    autocapitalize: "none",
    autocomplete: "off",
    spellcheck: "false",
  };
  openDialog({
    title: t(`notify.${kind}.add`),
    body: ({ name }) => [
      field(t("access.name"), NAME_FIELD, t("access.name.hint")),
      field("URL", { name: "url", ...typing }, t(`notify.${kind}.url`)),
      !heartbeat && [
        choice(t("notify.warnings"), { name: "warnings", checked: true }),
        choice(t("notify.waiting"), { name: "waiting" }),
        choice(t("notify.blocked"), { name: "blocked" }),
        field(
          t("notify.marked"),
          { name: "marked", maxlength: DISPLAY_NAME_MAX },
          t("notify.marked.hint"),
        ),
      ],
      others.some((it) => it.name === name) && banner("warn", t("notify.replaces")),
    ],
    confirm: t("form.add"),
    submit: async ({ name, url, warnings, waiting, blocked, marked }) => {
      const cars = { waiting: Boolean(waiting), blocked: Boolean(blocked), marked };
      const subjects = { ...cars, only_plates: !warnings };
      const args = { name, url, ...(heartbeat ? { heartbeat } : subjects) };
      showDone(t("notify.added"), await post("notify_add", args, DELIVERY_MS));
    },
  });
}

/** @param {string} name */
function openRemoveDialog(name) {
  openDialog({
    title: `${t("form.remove")}: ${name}`,
    body: () => h("p", {}, t("notify.remove.question", { name })),
    confirm: t("form.remove"),
    style: "danger",
    submit: async () =>
      showDone(t("access.removed", { name }), await post("notify_remove", { name })),
  });
}
