/**
 * Starts the office page: every change of the state draws the page, and drawing loads what the
 * views have asked for. docs/internals/recipes.md describes the modules.
 */

import { resumeClicks } from "./api/clicks.js";
import { loadWanted, session } from "./api/queries.js";
import { patch } from "./app/dom.js";
import { guardPresses, isPressed } from "./app/presses.js";
import { followAddress, onUpdate, state } from "./app/state.js";
import { translateBubbles } from "./app/validation.js";
import { page, pageTitle } from "./views/page.js";
import { focusSearchOnSlash } from "./views/search.js";
import { announceDrivers, prepareSound } from "./views/waiting.js";

const TICK_MS = 1000;
const root = /** @type {HTMLElement} */ (document.getElementById("page"));

function draw() {
  if (!isPressed()) {
    patch(root, page());
    document.documentElement.lang = state.language;
    document.title = pageTitle();
    if (session().value?.name) announceDrivers();
  }
  loadWanted();
}

onUpdate(draw);
guardPresses(draw);
focusSearchOnSlash();
translateBubbles();
prepareSound();
resumeClicks();
followAddress();
// A hidden tab runs an interval or a chain of timers only once a minute. A message breaks the chain.
const { port1, port2 } = new MessageChannel();
port1.onmessage = () => {
  setTimeout(() => port2.postMessage(null), TICK_MS);
  draw();
};
port2.postMessage(null);
document.addEventListener("visibilitychange", draw);
