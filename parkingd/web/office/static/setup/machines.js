/** The nodes of the car park: adding one, and forgetting one that will not return. */

import { post } from "../api/client.js";
import { query } from "../api/queries.js";
import { showDone } from "../app/actions.js";
import { h } from "../app/dom.js";
import { moment } from "../text/format.js";
import { lookUp, t } from "../text/translate.js";
import { button, copyable, field } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { icon } from "../widgets/icons.js";
import { banner, card, loaded, table } from "../widgets/panels.js";
import { rowButton } from "./access.js";

/** @typedef {import("../api/documents.js").MemberRow} Member */

const INVITATION_S = 3600;

export function machinesView() {
  const stateText = (/** @type {Member} */ { state }) => [
    state === "alive" ? icon("check", "good") : icon("cross", "bad"),
    ` ${lookUp(`machine.${state}`) ?? state}`,
  ];
  const forget = (/** @type {Member} */ { name, state }) =>
    state !== "alive" && rowButton(t("form.remove"), name, () => openForgetDialog(name));
  const list = loaded(query("members", {}, 2000), ({ items }) =>
    table(
      [
        { title: t("access.name"), cell: (member) => member.name },
        { title: t("device.state"), cell: stateText },
        { title: t("device.host"), cell: (member) => member.address, style: "wide soft" },
        { title: t("machine.version"), cell: (member) => member.version, style: "wide soft" },
        { title: t("form.change"), cell: forget, style: "actions" },
      ],
      items,
      (member) => member.name,
    ),
  );
  return card(
    t("setup.machines"),
    button(t("machine.add"), openInviteDialog),
    list,
    h("p.soft.small", {}, t("machine.hint")),
  );
}

function openInviteDialog() {
  openDialog({
    title: t("machine.add"),
    body: () =>
      field(t("access.name"), {
        name: "name",
        required: true,
        pattern: "[A-Za-z0-9][A-Za-z0-9._\\-]*",
        placeholder: "lane-3",
        autofocus: true,
      }),
    confirm: t("machine.invite"),
    submit: async ({ name }) => {
      const { invitation, cluster, until } = await post("invite", { valid_s: INVITATION_S });
      const body = () => [
        h("p", {}, t("machine.invitation", { until: moment(until) })),
        copyable(`parkingd install --name ${name} --cluster ${cluster} --join`),
        copyable(invitation),
        banner("warn", t("machine.invitation.secret")),
      ];
      openDialog({ title: t("machine.add"), body });
    },
  });
}

/** @param {string} name */
function openForgetDialog(name) {
  openDialog({
    title: `${t("form.remove")}: ${name}`,
    body: () => h("p", {}, t("machine.forget.question", { name })),
    confirm: t("form.remove"),
    style: "danger",
    submit: async () =>
      showDone(t("access.removed", { name }), await post("forget_member", { name })),
  });
}
