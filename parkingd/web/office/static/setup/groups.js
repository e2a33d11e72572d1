/** The reserved spaces and the limits of groups. */

import { change, get } from "../api/client.js";
import { showDone } from "../app/actions.js";
import { h } from "../app/dom.js";
import { number } from "../text/format.js";
import { groupKey, groupsOf, useText } from "../text/groups.js";
import { t } from "../text/translate.js";
import { groupOptions } from "../views/entry-fields.js";
import { button, field, reasonField } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { banner, card, table } from "../widgets/panels.js";
import { changeColumn } from "./settings-table.js";

/** @typedef {import("../text/groups.js").GroupUse} GroupUse */

/** @param {import("../api/documents.js").LotFields} lot */
export function groupsCard(lot) {
  const rows = groupsOf(lot);
  const nameOf = (/** @type {GroupUse} */ { group }) => group;
  /** @type {import("../widgets/panels.js").Column<GroupUse>[]} */
  const columns = [
    {
      title: t("plates.group"),
      cell: (row) => [row.group, h("small", {}, useText(row))],
      style: "group",
    },
    { title: t("group.reserved"), cell: ({ spaces }) => number(spaces || null) },
    { title: t("group.limit"), cell: ({ limit }) => number(limit) },
    changeColumn(nameOf, openGroupDialog),
  ];
  return card(
    t("settings.groups"),
    button(t("group.add"), openGroupDialog),
    rows.length > 0 ? table(columns, rows, nameOf) : h("p.soft", {}, t("settings.no_groups")),
  );
}

/** @param {string} name */
async function groupNamed(name) {
  const { lot } = await get("office");
  return lot && groupsOf(lot).find(({ group }) => groupKey(group) === groupKey(name.trim()));
}

/**
 * The request has only the numbers that were edited.
 * Adding a group that exists opens that group instead.
 * @param {GroupUse} [row]
 */
function openGroupDialog(row, wasAddedAgain = false) {
  const initial = { spaces: `${row?.spaces || ""}`, limit: `${row?.limit ?? ""}` };
  const numberField = (/** @type {"spaces" | "limit"} */ name, required = false) =>
    field(
      t(`group.${name}`),
      { name, type: "number", min: 0, value: initial[name], required },
      t(`group.${name}.hint`),
    );
  openDialog({
    title: row?.group ?? t("group.add"),
    body: ({ spaces }) => [
      wasAddedAgain && banner("warn", t("group.exists", { group: row?.group })),
      !row && [
        field(t("plates.group"), { name: "group", list: "groups", required: true }),
        groupOptions(),
      ],
      numberField("spaces"),
      numberField("limit", !row && !spaces),
      reasonField(),
    ],
    submit: async ({ group = row?.group, spaces = "", limit, reason }) => {
      const existing = !row && (await groupNamed(group ?? ""));
      if (existing) return openGroupDialog(existing, true);
      const edited = spaces !== initial.spaces && { spaces: Number(spaces) };
      const args = { group, reason: reason || null, ...edited };
      let answer;
      if (limit !== initial.limit) {
        answer = await change("set_limit", { ...args, limit: limit ? Number(limit) : null });
      } else if (edited) answer = await change("set_group_spaces", args);
      showDone(t("settings.saved"), answer);
    },
  });
}
