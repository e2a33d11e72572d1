/** The settings of the car park, and the names of its gates. */

import { RULES } from "../api/choices.js";
import { change } from "../api/client.js";
import { office, query } from "../api/queries.js";
import { showDone } from "../app/actions.js";
import { h } from "../app/dom.js";
import { BROWSER_ZONE } from "../text/format.js";
import { lookUp, t } from "../text/translate.js";
import { actionButton, field, radio, reasonField } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { banner, card, loaded } from "../widgets/panels.js";
import { groupsCard } from "./groups.js";
import { holidaysCard } from "./holidays.js";
import { settingsTable } from "./settings-table.js";
import { admissionRow, timetableCard } from "./timetable.js";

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
/** A small site never changes these, so they are folded away. */
const ADVANCED = ["almost-full", "full", "policy", "count", "reread-seconds", "apart"];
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
    const rowOf = (/** @type {(typeof SETTINGS)[number]} */ key) => {
      if (key === "admit" && lot) return admissionRow(lot);
      if (key === "time-zone") return settingRow(zoneSetting(lot?.time_zone ?? ""));
      return settingRow(generalSetting(key, stored.get(key)));
    };
    const basic = keys.filter((key) => !ADVANCED.includes(key)).map(rowOf);
    const advanced = keys.filter((key) => ADVANCED.includes(key)).map(rowOf);
    return [
      settingsTable(basic),
      h("details", {}, h("summary", {}, t("settings.advanced")), settingsTable(advanced)),
    ];
  });
  const names = settingsTable(
    gates.map(({ gate, name: value }) =>
      settingRow({
        title: t("gate.numbered", { number: gate }),
        value,
        verb: "name_gate",
        args: (name) => ({ gate, name }),
      }),
    ),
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
      lot && [timetableCard(gates), holidaysCard(lot.holidays), groupsCard(lot)],
      h("details.card", {}, h("summary", {}, t("settings.gate_names")), names),
    ),
  );
}

/** @param {Setting} setting */
function settingRow(setting) {
  const { value, choices } = setting;
  const shown = choices?.find(([name]) => name === value)?.[1] ?? value;
  return { ...setting, shown, open: () => openSettingDialog(setting) };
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
        ? choices.map(([name, label]) => radio(label, "value", name, value))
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
