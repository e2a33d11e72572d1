/** The settings of the car park, the names of its gates, and the spaces of groups. */

import { RULES } from "../api/choices.js";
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

/** The settings that the page shows, in this order. */
const SETTINGS = /** @type {const} */ ([
  "title",
  "time-zone",
  "spaces",
  "gates",
  "almost-full",
  "full",
  "admit",
  "near-match",
  "pictures",
  "policy",
  "count",
  "stay-hours",
  "reread-seconds",
  "apart",
]);
/** The verbs of these settings take `percent`. Any other argument has the name of its setting. */
const THRESHOLDS = ["almost-full", "full"];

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

/**
 * @param {(typeof SETTINGS)[number]} key
 * @param {string | number} [stored] The node omits some settings until they are set.
 * @returns {Setting}
 */
function generalSetting(key, stored) {
  const rule = RULES[key];
  const name = key.replaceAll("-", "_");
  const argument = THRESHOLDS.includes(key) ? "percent" : name;
  return {
    title: t(`setting.${key}`),
    hint: t(`setting.${key}.hint`),
    value: stored ?? rule?.default ?? "",
    choices: rule?.choices.map((word) => [word, lookUp(`choice.${key}.${word}`) ?? word]),
    verb: `set_${name}`,
    args: (given) => ({ [argument]: given }),
  };
}

/**
 * The time zone. An empty field stands for the default, which is no zone.
 * @param {string} zone
 * @returns {Setting}
 */
function zoneSetting(zone) {
  return {
    ...generalSetting("time-zone", zone),
    args: (given) => ({ time_zone: given || RULES["time-zone"]?.default }),
  };
}

/** @param {import("../api/documents.js").Office} now */
function sections({ gates, lot }) {
  const general = loaded(query("settings"), ({ items }) => {
    const stored = new Map(items.map(({ key, value }) => [key, value]));
    const keys = SETTINGS.filter((key) => key !== "stay-hours" || stored.has(key));
    const zone = zoneSetting(lot?.time_zone ?? "");
    return list(
      keys.map((key) => (key === "time-zone" ? zone : generalSetting(key, stored.get(key)))),
    );
  });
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
