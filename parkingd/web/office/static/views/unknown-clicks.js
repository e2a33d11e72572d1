/** Says that a click has got no answer, and what is known of its effect. */

import { acknowledge, unknownClicks } from "../api/clicks.js";
import { hasAnswerSince, isLost, nowMs, office } from "../api/queries.js";
import { h } from "../app/dom.js";
import { update } from "../app/state.js";
import { gateName, passage, plateText } from "../text/events.js";
import { exactMoment } from "../text/format.js";
import { lookUp, t } from "../text/translate.js";
import { icon } from "../widgets/icons.js";
import { banner } from "../widgets/panels.js";
import { corrected } from "./corrections.js";
import { gateNow } from "./gate-mode.js";
import { otherNodes } from "./status.js";

/** @typedef {import("../api/clicks.js").UnknownClick} UnknownClick */

export function unknownClicksView() {
  return unknownClicks().map((click) => {
    const atMs = click.atMs + nowMs() - Date.now();
    const what = lookUp(`click.${click.verb}`, { gate: gateName(click.gate) }) ?? t("click.other");
    const title = h("b", {}, t("click.no_answer", { what, time: exactMoment(atMs) }));
    const now = office().value;
    const content = hasAnswerSince(click.noticedMs)
      ? result(click, atMs)
      : [h("p", {}, t("click.unknown")), isLost() && now && h("p.buttons", {}, otherNodes(now))];
    return h("div.unknown-click", { key: click.id }, banner("warn", [title, content]));
  });
}

/**
 * @param {UnknownClick} click
 * @param {number} atMs Its time by the node's clock.
 */
function result(click, atMs) {
  const { gates = [], changes = [] } = office().value ?? {};
  const events = [...changes, ...gates.flatMap(({ cars }) => cars)];
  // Later events push the click's own out of these lists.
  click.isRecorded ||= events.some(({ request }) => request === click.key);
  const onclick = () => {
    acknowledge(click);
    update();
  };
  const closer = { type: "button", "aria-label": t("click.close"), onclick };
  return [
    gateFacts(click.gate, atMs).map((text) => text && h("p", {}, text)),
    h("p", {}, t(click.isRecorded ? "click.recorded" : "click.not_found")),
    h("button.quiet.corner", closer, icon("cross")),
  ];
}

/**
 * What the barrier has done since a time, and the gate's last car.
 * @param {number} number
 * @param {number} sinceMs
 */
function gateFacts(number, sinceMs) {
  const gate = gateNow(number);
  if (!gate) return [];
  const { has_barrier: hasBarrier, last_opened: opened } = gate;
  const [last] = corrected(gate.cars, gate.corrections);
  return [
    hasBarrier &&
      (opened && Date.parse(opened) >= sinceMs
        ? t("gate.last_opened", { time: exactMoment(opened) })
        : t("click.not_opened")),
    last &&
      t(last.is_waiting ? "click.waiting" : "click.last_car", {
        plate: plateText(last),
        what: passage(last)?.title,
        time: exactMoment(last.time),
      }),
  ];
}
