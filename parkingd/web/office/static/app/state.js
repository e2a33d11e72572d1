/** The state of the page, apart from the answers of the node (see api/queries.js). */

/**
 * @typedef {import("./dom.js").Child} Child
 * @typedef {"en" | "de"} Language
 * @typedef {Record<string, string>} Values The fields of a form, by name.
 * @typedef {{tone: "good" | "warn" | "bad", text: Child,
 *   details: import("../api/documents.js").Remark[]}} Notice
 */

const LANGUAGE_KEY = "parkingd-language";

export const state = {
  language: preferredLanguage(),
  /** The address `#car=KAPI314` is the view `car` with the argument `KAPI314`. */
  route: { view: "gates", argument: "" },
  /** @type {import("../widgets/dialog.js").OpenDialog | null} */
  dialog: null,
  /** @type {Notice | null} The result of the last action. */
  notice: null,
  /** @type {Set<string>} The actions that wait for their answer. */
  pending: new Set(),
  /** The text in the search box. */
  search: "",
  /** The text that filters the known plates, and the number of further pages that are shown. */
  plates: { filter: "", pages: 0 },
  /** @type {Child} Why the last sign-in failed. */
  signInError: "",
};

let listener = () => {};

/** @param {() => void} draw */
export function onUpdate(draw) {
  listener = draw;
}

/** @param {Partial<typeof state>} [changes] */
export function update(changes) {
  Object.assign(state, changes);
  listener();
}

/**
 * The address of a view.
 * @param {string} view
 * @param {string} [argument]
 */
export function href(view, argument) {
  return argument ? `#${view}=${encodeURIComponent(argument)}` : `#${view}`;
}

/** Keeps `route` equal to the address, so that links, the back button and bookmarks work. */
export function followAddress() {
  const follow = () => {
    const [view, argument] = [...new URLSearchParams(location.hash.slice(1))][0] ?? ["gates", ""];
    const plates = { filter: "", pages: 0 };
    scrollTo(0, 0);
    update({ route: { view, argument }, dialog: null, search: "", plates, signInError: "" });
  };
  addEventListener("hashchange", follow);
  follow();
}

/** @returns {Language} */
function preferredLanguage() {
  const wishes = [localStorage.getItem(LANGUAGE_KEY) ?? "", ...navigator.languages];
  return wishes.find((wish) => /^(en|de)\b/.test(wish))?.startsWith("de") ? "de" : "en";
}

export function switchLanguage() {
  const language = state.language === "en" ? "de" : "en";
  localStorage.setItem(LANGUAGE_KEY, language);
  update({ language, notice: null, signInError: "" });
}
