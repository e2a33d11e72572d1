/** The search box, and the cars that it finds while one types. */

import { get } from "../api/client.js";
import { query } from "../api/queries.js";
import { run } from "../app/actions.js";
import { h } from "../app/dom.js";
import { href, state, update } from "../app/state.js";
import { entriesOf, entriesText, holderOf } from "../text/entries.js";
import { passage } from "../text/events.js";
import { ago, moment } from "../text/format.js";
import { t } from "../text/translate.js";
import { mayChange, shownPlate } from "../widgets/controls.js";
import { icon } from "../widgets/icons.js";
import { empty, loaded } from "../widgets/panels.js";

/** @typedef {import("../api/documents.js").FoundPlate} Found */

const TYPING_PAUSE_MS = 120;
let typing = 0;

function input() {
  return /** @type {HTMLInputElement | null} */ (document.querySelector(".search input"));
}

export function focusSearchOnSlash() {
  addEventListener("keydown", (event) => {
    const isTyping =
      event.target instanceof Element && event.target.matches("input, textarea, select");
    if (event.key !== "/" || isTyping || state.dialog) return;
    event.preventDefault();
    input()?.focus();
  });
}

function clear() {
  clearTimeout(typing);
  input()?.form?.reset();
  update({ search: "" });
}

function onInput() {
  clearTimeout(typing);
  typing = setTimeout(() => update({ search: input()?.value.trim() ?? "" }), TYPING_PAUSE_MS);
}

/** Enter opens the best match for the text as it is now, which the list may not show yet. */
async function openBest() {
  const text = input()?.value.trim();
  const [best] = text ? (await get("search", { text })).items : [];
  if (!best) return;
  location.hash = href("car", best.plate);
  clear();
}

/** @param {Event} event */
function onKey(event) {
  const { key } = /** @type {KeyboardEvent} */ (event);
  const stops = [...document.querySelectorAll(".search input, .search a")];
  const step = { ArrowDown: 1, ArrowUp: -1 }[key];
  if (key === "Escape") {
    input()?.focus();
    clear();
  } else if (step) {
    event.preventDefault();
    const next = stops[stops.indexOf(/** @type {Element} */ (event.target)) + step];
    if (next instanceof HTMLElement) next.focus();
  }
}

export function searchBox() {
  const onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    run("search", openBest);
  };
  const texts = { "aria-label": t("search.label"), placeholder: t("search.placeholder") };
  const typed = { type: "search", autocomplete: "off", spellcheck: "false", maxlength: 200 };
  return h(
    "form.search",
    { role: "search", onsubmit, onkeydown: onKey },
    icon("search"),
    h("input", {
      key: href(state.route.view, state.route.argument),
      ...texts,
      ...typed,
      oninput: onInput,
    }),
    state.search &&
      h("div.card.results", { tabindex: -1, "aria-live": "polite" }, results(state.search)),
  );
}

/** @param {string} text */
function results(text) {
  return loaded(query("search", { text }), ({ items, more }) => {
    const named = items.filter(({ match }) => match === "holder" || match === "note");
    const anyway = { href: href("car", text), onclick: clear };
    const group = (/** @type {string} */ title, /** @type {Found[]} */ cars) =>
      cars.length > 0 && [h("p.soft.small", {}, title), cars.map(result)];
    const matching = group(
      t("search.matching", { text }),
      items.filter((car) => car.match === "exact" || car.match === "part"),
    );
    const ofPermit = group(
      t("search.permit", { text }),
      items.filter((car) => car.match === "permit"),
    );
    return [
      items.length === 0 && empty("search", t("search.none", { text }), t("search.none.hint")),
      items[0]?.match === "permit" ? [ofPermit, matching] : [matching, ofPermit],
      group(t("search.named"), named),
      group(
        t("search.similar"),
        items.filter((car) => car.match === "similar"),
      ),
      more && h("p.soft.small", {}, t("search.more")),
      items.length === 0 &&
        mayChange() &&
        mayBePlate(text) &&
        h("a.button", anyway, t("search.anyway", { text })),
    ];
  });
}

/** @param {string} text A plate is short, has a digit, and has no word such as "Flat". */
function mayBePlate(text) {
  return text.length <= 20 && /\p{Nd}/u.test(text) && !/\p{Lu}\p{Ll}{3}|\p{Ll}{6}/u.test(text);
}

/** @param {Found} car */
function result({ plate, text, match, last, listed, inside_since: since, probably_gone: isGone }) {
  const seen = last && passage(last);
  const entries = listed ? entriesOf(listed) : [];
  const standing = since
    ? t(isGone ? "car.gone_since" : "car.inside_since", { since: moment(since) })
    : entriesText(entries);
  const wanted = state.search.toLowerCase();
  const note =
    entries.find((it) => it.reason.toLowerCase().includes(wanted))?.reason ?? listed?.reason;
  return h(
    "a.result",
    { key: plate, href: href("car", plate), onclick: clear },
    h("span.plate", {}, shownPlate({ plate, text })),
    h(
      "span.small",
      {},
      holderOf(listed) && h("b", {}, holderOf(listed)),
      match === "note" && note && h("q", {}, note),
      last && seen && h("span", {}, h("b", { class: seen.tone }, seen.title), ` ${ago(last.time)}`),
      standing && h("span", {}, standing),
    ),
  );
}
