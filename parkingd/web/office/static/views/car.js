/** One car: whether it is inside, what happened to it, and what an attendant can do. */

import { get } from "../api/client.js";
import { cached, office, query, refresh } from "../api/queries.js";
import { h } from "../app/dom.js";
import { href } from "../app/state.js";
import { entriesOf, entriesText, holderOf, isBlock, outlookText } from "../text/entries.js";
import {
  actor,
  changeText,
  gateName,
  givenReason,
  isUnread,
  passage,
  plateText,
} from "../text/events.js";
import {
  clock,
  duration,
  formatted,
  isToday,
  localDate,
  localMs,
  moment,
  secondsSince,
} from "../text/format.js";
import { t } from "../text/translate.js";
import { mayChange, plateLink, shownPlate, withPlateLink } from "../widgets/controls.js";
import { icon } from "../widgets/icons.js";
import { card, empty, loaded } from "../widgets/panels.js";
import { carActions } from "./car-actions.js";
import { carPicture } from "./car-picture.js";
import { corrected, withMisreadEntries } from "./corrections.js";

/** @typedef {import("../api/types.js").JournalEvent} JournalEvent */

export function backLink() {
  return h("a.button.quiet.wide", { href: href("gates") }, icon("back"), t("car.back"));
}

/** The journal is read again after a change, and this often for a change that `office` lacks. */
const JOURNAL_MS = 120_000;
let known = { plate: "", facts: "" };

/**
 * @param {string} plate
 * @param {string} facts What the cheap answers say about this car.
 */
function refreshOnChange(plate, facts) {
  if (known.plate === plate && known.facts !== facts) queueMicrotask(refresh);
  known = { plate, facts };
}

/** @param {string} text The plate in any spelling. */
export function carView(text) {
  const typed = text.replaceAll("*", ""); // `where` would take it for a pattern.
  const past = cached(`past of ${typed}`, JOURNAL_MS, async () => {
    const page = await get("past", { plate: typed });
    return { ...page, items: await withMisreadEntries(page.items) };
  });
  const found = query("search", { text: typed }, JOURNAL_MS);
  const list = query("list", { plate: typed });
  const unmatched = query("unmatched", {}, 30_000);
  const where = query("where", { plate: typed }, 2000);
  if (!where.value)
    return [h("h1.unseen", {}, plateText({ plate: typed })), loaded(where, () => null)];
  const { plate, items: stays } = where.value;
  const matches = found.value?.items ?? [];
  const own = matches.find((car) => car.plate === plate);
  const { items = [], outlook } = list.value ?? {};
  const [listed] = items;
  const entries = entriesOf(...items);
  const ticket = entries.find((it) => !isBlock(it));
  const { gates = [], changes = [] } = office().value ?? {};
  const atGates = gates
    .flatMap((it) => corrected(it.cars, it.corrections))
    .filter((car) => car.plate === plate);
  refreshOnChange(plate, JSON.stringify([stays, atGates, changes[0]]));
  const withFacts = (/** @type {JournalEvent} */ event) => ({
    ...event,
    ...[...atGates, event.correction ? undefined : own?.last].find(
      (it) => it?.time === event.time && it.type === event.type && it.gate === event.gate,
    ),
  });
  const events = past.value?.items.map(withFacts) ?? [];
  const last = events.find(passage);
  const exits = (unmatched.value?.items ?? []).filter(({ alike }) =>
    alike.some((stay) => stay.plate === plate),
  );
  const similar = matches.filter((car) => car.match === "similar");
  const stay = stays.find((each) => !each.probably_gone) ?? stays[0];
  const standing = [
    stay && (stay.probably_gone ? t("car.not_counted") : duration(secondsSince(stay.since))),
    stays.length > 1 && t("car.conflict", { count: stays.length }),
    list.value && !isUnread(plate) && (entriesText(entries) || t("car.not_listed")),
  ];
  // The actions depend on these answers, and must not move once they are shown.
  const isSettled = [past, found, list, unmatched].every(({ value, error }) => value || error);
  return [
    h(
      "header.card.car",
      {},
      h("h1.plate.large", {}, shownPlate(own ?? { plate })),
      h(
        "div",
        {},
        h(
          "b",
          {},
          stay
            ? t(stay.probably_gone ? "car.gone_since" : "car.inside_since", {
                since: moment(stay.since),
              })
            : t("car.not_inside"),
        ),
        holderOf(listed) && h("p", {}, t("car.holder"), " ", h("bdi", {}, holderOf(listed))),
        ticket?.permit && permitLine(ticket),
        listed && outlook && h("p", {}, outlookText(outlook)),
        h("p.soft", {}, standing.filter(Boolean).join(" · ")),
        listed?.reason && h("p", {}, h("q", {}, listed.reason)),
      ),
      backLink(),
    ),
    h(
      "div.columns.actions-first",
      {},
      card(
        t("car.story"),
        null,
        loaded(past, ({ next }) => story(events, Boolean(next))),
      ),
      h(
        "div.stack",
        {},
        mayChange() &&
          card(
            t("car.actions"),
            null,
            loaded(isSettled ? where : {}, () =>
              carActions({ plate, stays, entries, last, exits }),
            ),
          ),
        similar.length > 0 &&
          card(
            t("search.similar"),
            null,
            h(
              "div.buttons",
              {},
              similar.map((car) => plateLink(car)),
            ),
          ),
      ),
    ),
  ];
}

/**
 * The permit of an entry, and its other cars.
 * @param {import("../api/types.js").Entry} ticket
 */
function permitLine({ plate, permit }) {
  const found = query("search", { text: permit }, JOURNAL_MS).value?.items ?? [];
  const shares = (/** @type {{permit: string}} */ it) =>
    it.permit.toUpperCase() === permit.toUpperCase();
  const others = found
    .filter(({ listed }) => listed && entriesOf(listed).some(shares))
    .filter(({ listed }) => listed?.plate !== plate)
    .map((car, index) => [
      index === 0 ? ` · ${t("car.permit.others")} ` : ", ",
      plateLink(car, "in-text"),
    ]);
  return h("p", {}, t("car.permit"), " ", h("bdi", {}, permit), others);
}

/**
 * @param {JournalEvent[]} events The newest first.
 * @param {boolean} hasMore
 */
function story(events, hasMore) {
  const shown = events.filter((event) => passage(event) ?? changeText(event));
  if (shown.length === 0) return empty("list", t("car.no_story"), t("car.no_story.hint"));
  const days = [...new Set(shown.map((event) => localDate(event.time)))].map((day) => {
    const noon = localMs(day, "12:00");
    const title = isToday(noon)
      ? t("time.today")
      : formatted(noon, { weekday: "long", day: "numeric", month: "long" });
    const steps = shown.filter((event) => localDate(event.time) === day).map(step);
    return h("div.story", { key: day }, h("h3", {}, title), h("ol", {}, steps));
  });
  return [days, hasMore && h("p.soft.small", {}, t("car.older"))];
}

/** @param {JournalEvent} event */
function step(event) {
  const seen = passage(event);
  const text = seen
    ? [h("b", {}, seen.title), ` · ${gateName(event.gate)}`]
    : [
        h("b", {}, actor(event)),
        withPlateLink(` ${changeText(event)}`, event.moved_to && event.plate),
      ];
  const detail = seen ? seen.detail : givenReason(event);
  return h(
    "li",
    {},
    h("time.soft", { datetime: event.time }, clock(event.time)),
    icon(seen?.icon ?? "pen", seen?.tone ?? "soft"),
    h(
      "div",
      {},
      text,
      detail && h("p.soft.small", {}, withPlateLink(detail, event.used_by)),
      carPicture(event),
    ),
  );
}
