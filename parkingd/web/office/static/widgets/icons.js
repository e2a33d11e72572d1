/** Line icons on a grid of 24 by 24. They are decoration: a text always says the same. */

import { h } from "../app/dom.js";

const PATHS = {
  add: "M12 5v14M5 12h14",
  back: "M15 5l-7 7 7 7",
  bell: "M4 18c4-4 0-14 8-14s4 10 8 14zM10 21h4",
  calendar: "M4 6h16v15H4zM4 11h16M8 3v4M16 3v4",
  chart: "M5 20v-8M12 20V4M19 20v-11",
  check: "M4 13l5 5L20 6",
  cross: "M6 6l12 12M18 6L6 18",
  dash: "M7 12h10",
  download: "M12 4v11M7 10l5 5 5-5M4 20h16",
  enter: "M3 12h12M10 7l5 5-5 5M20 4v16",
  exit: "M9 12h12M16 7l5 5-5 5M4 4v16",
  forward: "M9 5l7 7-7 7",
  gate: "M5 21V6M2 21h6M5 8h17v5H5M12 8l-2 5M18 8l-2 5",
  list: "M8 6h13M8 12h13M8 18h13M3 6h.1M3 12h.1M3 18h.1",
  more: "M4 12h1M11.5 12h1M19 12h1",
  muted: "M4 18c4-4 0-14 8-14s4 10 8 14zM10 21h4M3 3l18 18",
  pen: "M4 20l1-5L16 4l4 4L9 19z",
  person: "M16 8a4 4 0 1 1-8 0a4 4 0 0 1 8 0M4 21c1-8 15-8 16 0",
  print: "M7 8V3h10v5M7 17H3V8h18v9h-4M7 14h10v7H7z",
  search: "M17 10a7 7 0 1 1-14 0a7 7 0 0 1 14 0M15 15l6 6",
  sliders: "M3 7h18M3 17h18M8 4v6M16 14v6",
  spinner: "M12 3a9 9 0 1 1-9 9",
  up: "M12 20V5M5 11l7-7 7 7",
  upload: "M12 15V4M7 9l5-5 5 5M4 20h16",
  warning: "M12 3L2 21h20zM12 10v4M12 17.5v.1",
};

/** @typedef {keyof typeof PATHS} Icon */

/**
 * @param {Icon} name
 * @param {string} [tone]
 */
export function icon(name, tone) {
  const attributes = { viewBox: "0 0 24 24", "aria-hidden": true, "data-icon": name, class: tone };
  return h("svg.icon", attributes, h("path", { d: PATHS[name] }));
}
