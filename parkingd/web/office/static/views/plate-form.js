/** One entry of the list of known plates: in words, and as a form. */

import { change } from "../api/client.js";
import { nowMs, office, query } from "../api/queries.js";
import { showDone } from "../app/actions.js";
import { h } from "../app/dom.js";
import { date, isoDay, midnight } from "../text/format.js";
import { t } from "../text/translate.js";
import { button, choice, field, plateField } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";

/** @typedef {import("../api/documents.js").ListedPlate} ListedPlate */

/**
 * An entry that ends at midnight is valid through the day before.
 * @param {string} until
 */
function lastValidMs(until) {
  return Date.parse(until) - 1;
}

/** @param {ListedPlate} entry */
export function hasExpired({ until }) {
  return until !== null && Date.parse(until) <= nowMs();
}

/** @param {ListedPlate} entry */
export function validityText(entry) {
  const { until, valid_from: from, days, hours } = entry;
  const end = until
    ? t(hasExpired(entry) ? "plates.ended" : "plates.until", { date: date(lastValidMs(until)) })
    : t("plates.no_end");
  const start = from && Date.parse(from) > nowMs() && t("plates.from", { date: date(from) });
  return [start, end, days, hours].filter(Boolean).join(", ");
}

/** @param {ListedPlate} entry */
export function listingText(entry) {
  const kind = entry.access === "deny" ? t("plates.blocked") : entry.group || t("plates.known");
  return `${kind}, ${validityText(entry)}`;
}

/** @param {Partial<ListedPlate>} entry With `access`, it is on the list already. */
export function openPlateDialog(entry) {
  const isNew = entry.access === undefined;
  const until = entry.until ? isoDay(lastValidMs(entry.until)) : "";
  const from = entry.valid_from ? isoDay(entry.valid_from) : "";
  const hasTerms = Boolean(from || entry.days || entry.hours || entry.permit);
  openDialog({
    title: t(isNew ? "plates.add" : "car.edit_listing"),
    body: () => [
      plateField(t("plates.plate"), {
        value: entry.plate,
        readonly: !isNew,
        autofocus: !entry.plate,
      }),
      h(
        "div.pair",
        {},
        field(t("plates.group"), {
          name: "group",
          value: entry.group,
          list: "groups",
          placeholder: t("plates.group.example"),
          autofocus: Boolean(entry.plate),
        }),
        field(t("plates.last_day"), {
          name: "until",
          type: "date",
          value: until,
          max: "9999-12-30",
        }),
      ),
      h(
        "datalist",
        { id: "groups" },
        groupNames().map((value) => h("option", { value })),
      ),
      field(t("plates.note"), { name: "reason", value: entry.reason, maxlength: 200 }),
      choice(t("plates.block"), { name: "deny", checked: entry.access === "deny" }),
      h(
        "details",
        { open: hasTerms },
        h("summary", {}, t("plates.terms")),
        h(
          "div.pair",
          {},
          field(t("plates.first_day"), {
            name: "from",
            type: "date",
            value: from,
            max: "9999-12-30",
          }),
          field(t("plates.permit"), { name: "permit", value: entry.permit }),
          field(t("plates.days"), { name: "days", value: entry.days, placeholder: "mon-fri" }),
          field(t("plates.hours"), {
            name: "hours",
            value: entry.hours,
            placeholder: "08:00-18:00",
          }),
        ),
      ),
      !isNew &&
        button(t("plates.remove"), () => openRemoveDialog(entry.plate ?? ""), {
          class: "link bad",
        }),
    ],
    submit: async (values) => {
      const { plate = "", group, reason, days, hours, permit } = values;
      const zone =
        days || hours ? entry.zone || Intl.DateTimeFormat().resolvedOptions().timeZone : "";
      const args = {
        ...{ plate, group, reason, days, hours, permit, zone },
        access: values.deny ? "deny" : "allow",
        // A date that was not edited keeps its time of day.
        until:
          values.until === until
            ? entry.until
            : values.until && midnight(values.until, 1).toISOString(),
        valid_from:
          values.from === from
            ? entry.valid_from
            : values.from && midnight(values.from).toISOString(),
      };
      showDone(t("plates.saved", { plate }), await change("list_add", withoutEmpty(args)));
    },
  });
}

/** @param {object} args */
export function withoutEmpty(args) {
  return Object.fromEntries(Object.entries(args).filter(([, value]) => value));
}

function groupNames() {
  const used = [
    ...(office().value?.lot?.groups ?? []),
    ...(query("list", {}, 30_000).value?.items ?? []),
  ];
  return [...new Set(used.map((each) => each.group))].filter(Boolean).sort();
}

/** @param {string} plate */
function openRemoveDialog(plate) {
  openDialog({
    title: t("plates.remove"),
    body: () => h("p", {}, t("plates.remove.question", { plate })),
    confirm: t("form.remove"),
    style: "danger",
    submit: async () =>
      showDone(t("plates.removed", { plate }), await change("list_remove", { plate })),
  });
}
