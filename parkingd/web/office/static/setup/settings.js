/** The settings of the car park, the names of its gates, and the spaces of groups. */

import { change } from "../api/client.js";
import { office, query } from "../api/queries.js";
import { showDone } from "../app/actions.js";
import { h } from "../app/dom.js";
import { BROWSER_ZONE } from "../text/format.js";
import { lookUp, t } from "../text/translate.js";
import { actionButton, button, choice, field, reasonField } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { banner, card, empty, loaded, table } from "../widgets/panels.js";
import { rowButton } from "./access.js";

/**
 * @typedef {object} Setting
 * @property {string} title
 * @property {string} [hint]
 * @property {string | number} value A number is edited as a number.
 * @property {[string, string][]} [choices]
 * @property {string} verb
 * @property {(value: string | number) => object} args
 */

/** The key of each setting, the argument of its verb, and its choices. The first is the default. */
const SETTINGS = /** @type {const} */ ([
  ["title", "title"],
  ["time-zone", "time_zone"],
  ["spaces", "spaces"],
  ["gates", "gates"],
  ["almost-full", "percent"],
  ["full", "percent"],
  ["admit", "admit", "all", "known"],
  ["near-match", "near_match", "off", "look-alikes", "on"],
  ["pictures", "pictures", "off", "on"],
  ["policy", "policy", "soft", "strict", "forgiving"],
  ["count", "count", "listed", "likely"],
  ["stay-hours", "stay_hours"],
  ["reread-seconds", "reread_seconds"],
  ["apart", "apart", "admit", "share"],
]);

/** Proposes the browser's time zone until the car park has one. */
export function zoneProposal() {
  if (office().value?.lot?.time_zone !== null) return null;
  const use = actionButton("zone", t("zone.use", { zone: BROWSER_ZONE }), async () =>
    showDone(t("settings.saved"), await change("set_time_zone", { time_zone: BROWSER_ZONE })),
  );
  return banner("warn", h("div.row", {}, t("zone.missing"), use));
}

export function settingsView() {
  return loaded(office(), sections);
}

/** @param {import("../api/documents.js").Office} now */
function sections({ gates, lot }) {
  const general = loaded(query("settings"), ({ items }) =>
    list(
      SETTINGS.filter(
        ([key]) => key !== "stay-hours" || items.some((item) => item.key === key),
      ).map(([key, argument, ...names]) => {
        const isZone = key === "time-zone";
        const stored = isZone ? lot?.time_zone : items.find((item) => item.key === key)?.value;
        const value = stored ?? names[0] ?? "";
        const choices = names.map(
          (name) =>
            /** @type {[string, string]} */ ([name, lookUp(`choice.${key}.${name}`) ?? name]),
        );
        const verb = `set_${key.replace("-", "_")}`;
        return {
          title: t(`setting.${key}`),
          hint: t(`setting.${key}.hint`),
          value,
          choices,
          verb,
          args: (given) => ({ [argument]: isZone ? given || "none" : given }),
        };
      }),
    ),
  );
  const names = list(
    gates.map(({ gate, name: value }) => ({
      title: t("gate.numbered", { number: gate }),
      value,
      verb: "name_gate",
      args: (name) => ({ gate, name }),
    })),
  );
  const groups = (lot?.groups ?? []).map(
    /** @returns {Setting} */
    ({ group, spaces: value }) => ({
      title: group,
      value,
      verb: "set_group_spaces",
      args: (spaces) => ({ group, spaces }),
    }),
  );
  return h(
    "div.columns",
    {},
    card(t("settings.general"), null, [
      general,
      lot?.parts?.loop_errors_add_up && h("p.soft", {}, t("remark.loop_errors_add_up")),
    ]),
    h(
      "div.stack",
      {},
      card(t("settings.gate_names"), null, names),
      card(
        t("settings.groups"),
        button(t("form.add"), openGroupDialog),
        groups.length > 0
          ? list(groups)
          : empty("list", t("settings.no_groups"), t("settings.groups.hint")),
      ),
    ),
  );
}

/** @param {Setting[]} settings */
function list(settings) {
  const shown = (/** @type {Setting} */ { value, choices }) =>
    choices?.find(([name]) => name === value)?.[1] ?? value;
  return table(
    [
      {
        title: t("access.name"),
        cell: ({ title, hint }) => [title, hint && h("small.wide", {}, hint)],
      },
      { title: t("settings.value"), cell: shown },
      {
        title: t("form.change"),
        cell: (setting) =>
          rowButton(t("form.change"), setting.title, () => openSettingDialog(setting)),
        style: "actions",
      },
    ],
    settings,
    (setting) => setting.title,
  );
}

/** @param {Setting} setting */
function openSettingDialog({ title, hint, value, choices = [], verb, args }) {
  const isNumber = typeof value === "number";
  const typed = {
    name: "value",
    value,
    type: isNumber ? "number" : "text",
    required: isNumber,
    autofocus: true,
  };
  openDialog({
    title,
    body: () => [
      hint && h("p.soft", {}, hint),
      choices.length > 0
        ? choices.map(([name, label]) =>
            choice(label, { type: "radio", name: "value", value: name, checked: name === value }),
          )
        : field(t("settings.value"), typed),
      reasonField(),
    ],
    submit: async ({ value: given = "", reason }) => {
      const answer = await change(verb, {
        ...args(isNumber ? Number(given) : given),
        reason: reason || null,
      });
      showDone(t("settings.saved"), answer);
    },
  });
}

function openGroupDialog() {
  openDialog({
    title: t("settings.groups"),
    body: () => [
      h("p.soft", {}, t("settings.groups.hint")),
      field(t("plates.group"), { name: "group", required: true, autofocus: true }),
      field(t("setting.spaces"), { name: "spaces", type: "number", min: 0, required: true }),
    ],
    submit: async ({ group, spaces }) =>
      showDone(
        t("settings.saved"),
        await change("set_group_spaces", { group, spaces: Number(spaces) }),
      ),
  });
}
