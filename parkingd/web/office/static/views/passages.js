/** What happened at the gates in a period, newest first. The address holds filters and page. */

import { get } from "../api/client.js";
import { cached, nowMs, office } from "../api/queries.js";
import { run } from "../app/actions.js";
import { h } from "../app/dom.js";
import { href, state } from "../app/state.js";
import { csvFile } from "../text/csv.js";
import { actor, gateName, passage, plateText } from "../text/events.js";
import {
  addDays,
  clock,
  date,
  localDate,
  localMs,
  localTime,
  moment,
  zoneName,
} from "../text/format.js";
import { lookUp, t } from "../text/translate.js";
import {
  download,
  field,
  formValues,
  pills,
  select,
  TIME_LIMITS,
  withPlateLink,
} from "../widgets/controls.js";
import { icon } from "../widgets/icons.js";
import { banner, empty, heading, loaded, table } from "../widgets/panels.js";
import { withCorrections } from "./corrections.js";
import { plateWithHolder } from "./holders.js";

/** @typedef {import("../api/types.js").JournalEvent} JournalEvent */
/** @typedef {import("../api/types.js").Coverage} Coverage */
/** @typedef {import("../app/state.js").Values} Values */

/** @type {Record<string, Values>} What each kind asks of `past`. */
const KINDS = {
  all: { types: "admitted,entered,exited,unmatched_exit,denied" },
  in: { types: "admitted,entered" },
  out: { types: "exited,unmatched_exit" },
  denied: { types: "denied" },
  hand: { manual: "true" },
  timed: { types: "mode_changed" },
};

/** @param {string} argument Such as `from=2026-08-01T13:30&until=2026-08-01T14:30&gate=2&kind=out`. */
export function passagesView(argument) {
  const today = localDate(nowMs());
  const { after, ...given } = Object.fromEntries(new URLSearchParams(argument));
  /** @type {Values} */
  const filter = { from: `${today}T00:00`, until: `${today}T23:59`, ...given };
  const [since, until] = [instant(filter.from), instant(filter.until, 60_000)];
  const args = {
    ...(KINDS[filter.kind ?? ""] ?? KINDS.all),
    ...(since && { since }),
    ...(until && { until }),
    ...(filter.gate && { gate: filter.gate }),
  };
  const link = (/** @type {Values} */ changes) =>
    href("passages", String(new URLSearchParams({ ...filter, ...changes })));
  const periods = [
    [t("passages.today"), `${today}T00:00`, `${today}T23:59`],
    [t("passages.night"), `${addDays(today, -1)}T18:00`, `${today}T08:00`],
    [t("passages.yesterday"), `${addDays(today, -1)}T00:00`, `${addDays(today, -1)}T23:59`],
  ].map(([label, from = "", until = ""]) => ({
    label,
    href: link({ from, until }),
    isCurrent: from === filter.from && until === filter.until,
  }));
  const saver = {
    type: "button",
    "aria-busy": state.pending.has("passages"),
    onclick: () => run("passages", () => save(args)),
  };
  const list =
    since && until && since >= until
      ? empty("warning", t("passages.backwards"))
      : loaded(
          correctedPage({ ...args, ...(after && { after }) }),
          ({ items, next, ...coverage }) => [
            coverageNote(coverage),
            passageTable(rowsOf(items, args)),
            (after || next) &&
              h(
                "div.buttons",
                {},
                after && h("a.button", { href: link({}) }, t("passages.newest")),
                next && h("a.button", { href: link({ after: next }) }, t("passages.older")),
              ),
          ],
        );
  return [
    heading(
      t("tab.passages"),
      pills(t("passages.period"), periods),
      h("button", saver, icon("download"), "CSV"),
    ),
    filterForm(filter, link),
    h("div.card.stack", {}, list),
  ];
}

/** @param {Values} args */
function correctedPage(args) {
  return cached(JSON.stringify(["passages", args]), 30_000, async () => {
    const page = await get("past", args);
    return { ...page, items: await shownEvents(page.items, args) };
  });
}

/**
 * @param {JournalEvent[]} events
 * @param {Values} args What people did at a gate stays as they did it.
 */
function shownEvents(events, { manual, gate }) {
  return manual ? events : withCorrections(events, gate);
}

/** @param {Coverage} coverage */
export function coverageNote({ known_since: since, is_copying: isCopying }) {
  const texts = [
    since && t("passages.known_since", { date: date(since), time: clock(since) }),
    isCopying && t("passages.copying"),
  ].filter(Boolean);
  return texts.length > 0 && banner("warn", texts.join(" "));
}

/** The value of a field as a time for the API. Empty if it is no time, which the field also is. */
function instant(typed = "", laterMs = 0) {
  const [, day, time] = typed.match(/^(\d{4}-\d\d-\d\d)T(\d\d:\d\d)$/) ?? [];
  return day && Date.parse(typed) ? new Date(localMs(day, time) + laterMs).toISOString() : "";
}

/**
 * @param {Values} filter
 * @param {(changes: Values) => string} link
 */
function filterForm(filter, link) {
  const onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    location.hash = link(formValues(event));
  };
  const time = (/** @type {"from" | "until"} */ name) =>
    field(t(`passages.${name}`), {
      name,
      type: "datetime-local",
      value: filter[name],
      ...TIME_LIMITS,
    });
  /** @type {[string, string][]} */
  const gates = (office().value?.gates ?? []).map(({ gate }) => [String(gate), gateName(gate)]);
  /** @type {[string, string][]} */
  const kinds = Object.keys(KINDS).map((kind) => [kind, lookUp(`passages.kind.${kind}`) ?? kind]);
  return h(
    "form.card.filters",
    { key: link({}), onsubmit },
    time("from"),
    time("until"),
    select(t("inside.gate"), "gate", [["", t("inside.all")], ...gates], filter.gate),
    select(t("passages.kind"), "kind", kinds, filter.kind),
    h("button.primary", {}, t("passages.show")),
  );
}

/**
 * A car that was let in by hand has two consecutive events, which make one row.
 * @param {JournalEvent[]} events
 * @param {Values} args
 */
function rowsOf(events, { manual }) {
  const byDot = new Map(events.map((event) => [String(event.dot), event]));
  const beside = (/** @type {JournalEvent} */ { dot }, /** @type {number} */ step) => {
    if (!dot) return undefined;
    const [replica, seq] = dot;
    return byDot.get(String([replica, seq + step]));
  };
  return events
    .filter((event) => event.type !== "action" || beside(event, -1)?.type !== "entered")
    .map((event) => {
      if (event.type === "mode_changed") return scheduledRow(event);
      const car = manual ? undefined : passage(event);
      const deed = event.type === "gate_pulsed" ? "pulse" : (event.new ?? "let_in");
      const until = event.until_ms && `${date(event.until_ms)}, ${clock(event.until_ms)}`;
      const action = event.type === "entered" ? beside(event, 1) : event;
      return {
        event,
        car,
        gate: gateName(event.gate ?? Number((event.key ?? event.name)?.replace("gate", ""))),
        what:
          car?.title ?? lookUp(`passages.${deed}.until`, { until }) ?? lookUp(`passages.${deed}`),
        detail: car ? car.detail : action?.reason,
        person: manual && actor(event),
      };
    });
}

/** @param {JournalEvent} event A change of admission has no gate. */
function scheduledRow(event) {
  const gate = event.gate ? gateName(event.gate) : "";
  const what = lookUp(`change.by_time.${event.new}`, { gate });
  return { event, car: undefined, gate, what, detail: "", person: "" };
}

/** @param {ReturnType<typeof rowsOf>} rows */
function passageTable(rows) {
  if (rows.length === 0) return empty("search", t("passages.none"), t("passages.none.hint"));
  return table(
    [
      {
        title: t("passages.time"),
        cell: ({ event, gate }) => [moment(event.time), h("small", {}, gate)],
      },
      {
        title: t("passages.plate"),
        cell: ({ event }) => (passage(event) ? plateWithHolder(event, event) : "–"),
      },
      {
        title: t("passages.what"),
        cell: ({ event, car, what, person, detail }) => [
          car && [icon(car.icon, car.tone), " "],
          [what, person].filter(Boolean).join(": "),
          h(
            "p.soft.small",
            { class: car && !needsDetail(event) && "wide" },
            withPlateLink(detail ?? "", event.used_by),
          ),
        ],
      },
    ],
    rows,
    ({ event }) => `${event.time} ${event.plate}`,
  );
}

/**
 * Whether even a phone must show the second line of a passage.
 * @param {JournalEvent} event
 */
function needsDetail({ used_by: user, limit, correction, was_entry: wasEntry }) {
  return Boolean(user || correction || wasEntry) || limit !== undefined;
}

/**
 * Downloads all pages.
 * @param {Values} args
 */
async function save(args) {
  let page = await get("past", { ...args, limit: "1000" });
  const events = page.items;
  const name = partialName(`passages-${localDate(args.since ?? nowMs())}`, page);
  while (page.next) {
    page = await get("past", { ...args, limit: "1000", after: page.next });
    events.push(...page.items);
  }
  const rows = rowsOf(await shownEvents(events, args), args).map(
    ({ event, gate, what, person, detail }) => {
      const plate = passage(event) && plateText(event);
      return [
        localTime(event.time),
        gate,
        plate,
        event.holder,
        event.group,
        what,
        detail,
        person ?? actor(event),
      ];
    },
  );
  const titles = t("passages.columns", { zone: zoneName() }).split(",");
  download(name, csvFile([titles, ...rows]));
}

/**
 * The name says if the file is partial, because a row with a note would count as a passage.
 * @param {string} name
 * @param {Coverage} coverage
 */
export function partialName(name, { known_since: since, is_copying: isCopying }) {
  const parts = [
    name,
    since &&
      t("passages.file.since", { date: localDate(since), time: clock(since).replace(/\D/g, "") }),
    isCopying && t("passages.file.copying"),
  ];
  return `${parts.filter(Boolean).join("-")}.csv`;
}
