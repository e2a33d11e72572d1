/**
 * Starts the office page: every change of the state draws the page, and drawing loads what the
 * views have asked for. docs/recipes.md describes the modules.
 */

import { loadWanted } from "./api/queries.js";
import { patch } from "./app/dom.js";
import { guardPresses, isPressed } from "./app/presses.js";
import { followAddress, onUpdate, state } from "./app/state.js";
import { translateBubbles } from "./app/validation.js";
import { page, pageTitle } from "./views/page.js";
import { focusSearchOnSlash } from "./views/search.js";

const TICK_MS = 1000;
const root = /** @type {HTMLElement} */ (document.getElementById("page"));

function draw() {
  if (!isPressed()) {
    patch(root, page());
    document.documentElement.lang = state.language;
    document.title = pageTitle();
  }
  loadWanted();
}

onUpdate(draw);
guardPresses(draw);
focusSearchOnSlash();
translateBubbles();
followAddress();
setInterval(draw, TICK_MS);
document.addEventListener("visibilitychange", draw);
