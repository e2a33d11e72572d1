/** The occupancy over time, as SVG that stretches with its card. */

import { h } from "../app/dom.js";
import { HOUR_MS, number } from "../text/format.js";
import { t } from "../text/translate.js";

/**
 * @param {import("../api/documents.js").Period[]} periods
 * @param {number} spaces
 * @param {{fromMs: number, untilMs: number, barMs?: number, labels: [number, string][]}} axis
 */
export function occupancyChart(periods, spaces, { fromMs, untilMs, barMs = HOUR_MS, labels }) {
  const peak = Math.max(0, ...periods.map((period) => period.peak ?? 0));
  const top = Math.max(spaces, peak, 1);
  const x = (/** @type {number} */ ms) =>
    (100 * Math.min(Math.max(ms - fromMs, 0), untilMs - fromMs)) / (untilMs - fromMs);
  const y = (/** @type {number} */ cars) => 100 - (100 * cars) / top;
  const bars = periods.map(({ begins, peak: cars }) => {
    const [left, right] = [x(Date.parse(begins)), x(Date.parse(begins) + barMs)];
    const place = { x: `${left + (right - left) * 0.1}%`, width: `${(right - left) * 0.8}%` };
    const size = { y: `${y(cars ?? 0)}%`, height: `${100 - y(cars ?? 0)}%` };
    return h("rect", { ...place, ...size, rx: 2, class: (cars ?? 0) >= spaces && "full" });
  });
  const levels = [0, Math.round(spaces / 2), spaces].map((cars) => [
    h("line", {
      x2: "100%",
      y1: `${y(cars)}%`,
      y2: `${y(cars)}%`,
      class: cars === spaces && "limit",
    }),
    h("text", { y: `${y(cars)}%`, dx: -8, dy: 4, "text-anchor": "end" }, number(cars)),
  ]);
  const times = labels.map(([ms, text]) =>
    h("text", { x: `${x(ms)}%`, y: "100%", dy: 18, "text-anchor": "middle" }, text),
  );
  const label = t("chart.summary", { peak, spaces });
  return h("div.chart", {}, h("svg", { role: "img", "aria-label": label }, levels, bars, times));
}
