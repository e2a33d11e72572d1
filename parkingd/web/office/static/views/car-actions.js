/** What an attendant can do about one car. */

import { change, post } from "../api/client.js";
import { office, session } from "../api/queries.js";
import { showDone } from "../app/actions.js";
import { h } from "../app/dom.js";
import { href } from "../app/state.js";
import { entriesText } from "../text/entries.js";
import { entryText, gateName, isUnread, plateText } from "../text/events.js";
import { exactMoment, moment } from "../text/format.js";
import { t } from "../text/translate.js";
import {
  actionButton,
  button,
  choice,
  plateField,
  reasonField,
  select,
} from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { banner } from "../widgets/panels.js";
import { carImage } from "./car-picture.js";
import { isWaiting, letInButton, letInTyped } from "./gate-actions.js";
import { otherPlates, othersBanner } from "./other-entries.js";
import { openAddDialog, openPlateDialog } from "./plate-entries.js";

/**
 * @typedef {object} Car
 * @property {string} plate
 * @property {import("../api/documents.js").Stay[]} stays
 * @property {import("../api/types.js").Entry[]} entries
 * @property {import("../api/types.js").JournalEvent | undefined} last Its last passage.
 * @property {import("../api/documents.js").UnmatchedExit[]} exits Exits that may be its own.
 */

/** @param {Car} car */
export function carActions(car) {
  const { plate, stays, entries, last, exits } = car;
  const isListed = entries.length > 0;
  const isInside = stays.length > 0;
  const deniedAt = isWaiting(last) ? last?.gate : undefined;
  const alike = isWaiting(last) ? (last?.alike ?? []) : [];
  const asRead = alike.length > 0 ? "car.let_in_as_read" : "car.let_in_at";
  return [
    last && alike.map((it) => offer(`as ${it.plate}`, letInButton(last, it, ""), entryText(it))),
    !last || deniedAt === undefined
      ? offer(
          "choose gate",
          button(t("car.let_in"), () => openLetInDialog(plate)),
        )
      : offer(
          "let in",
          letInButton(last, undefined, t(asRead, { gate: gateName(deniedAt), plate })),
          t(isInside ? "car.let_in.hint_inside" : "car.let_in.hint"),
        ),
    exits.slice(0, 2).map((exit) => {
      const id = `exit ${exit.dot}`;
      const control = actionButton(id, t("car.left_at", { time: moment(exit.time) }), () =>
        remove({ plate, exit: exit.dot }),
      );
      return offer(
        id,
        control,
        t("car.left_at.hint", { plate: plateText(exit), gate: gateName(exit.gate) }),
      );
    }),
    (isInside || deniedAt !== undefined) &&
      offer(
        "correct",
        button(t("car.correct"), () => openCorrectDialog(plate, isInside, deniedAt, last)),
      ),
    isInside &&
      offer(
        "remove",
        button(t("car.remove"), () => openRemoveDialog(car)),
      ),
    !isUnread(plate) &&
      offer(
        "list",
        button(t(isListed ? "car.edit_listing" : "car.add_listing"), () =>
          isListed ? openPlateDialog(plate) : openAddDialog(plate),
        ),
      ),
    !isUnread(plate) &&
      session().value?.role === "operator" &&
      offer(
        "erase",
        button(t("car.erase"), () => openEraseDialog(car), { class: "bad" }),
      ),
  ];
}

/** @param {Car} car */
function openEraseDialog({ plate, stays, entries }) {
  const title = t("car.erase.title", { plate });
  if (stays.length > 0) return openDialog({ title, body: () => h("p", {}, t("car.erase.inside")) });
  const entry = [entries.find((it) => it.holder)?.holder, entriesText(entries)]
    .filter(Boolean)
    .join(" · ");
  openDialog({
    title,
    style: "danger",
    body: () => [
      h("p", { tabindex: -1, autofocus: true }, t("car.erase.hint")),
      entry && banner("warn", t("car.erase.entry", { entry })),
      othersBanner(otherPlates(entries)),
      h("p.soft", {}, t("car.erase.rest")),
    ],
    confirm: t("car.erase.confirm"),
    submit: async () =>
      showDone(t("car.erase.done", { plate }), await post("forget_plate", { plate })),
  });
}

/**
 * @param {string} key
 * @param {import("../app/dom.js").Child} control
 * @param {string} [hint]
 */
function offer(key, control, hint) {
  return h("div.offer", { key }, control, hint && h("p.soft.small", {}, hint));
}

/** @param {{plate: string, exit?: unknown, dot?: unknown, reason?: string | null}} args */
async function remove(args) {
  showDone(t("car.remove.done", { plate: plateText(args) }), await change("remove", args));
}

/** @param {string} plate */
function openLetInDialog(plate) {
  const gates = (office().value?.gates ?? []).filter((gate) => gate.direction !== "out");
  openDialog({
    title: t("car.let_in.title", { plate: plateText({ plate }) }),
    body: () => [
      select(
        t("inside.gate"),
        "gate",
        gates.map(({ gate }) => [String(gate), gateName(gate)]),
      ),
      h("p.soft", {}, t("car.let_in.hint")),
    ],
    confirm: t("gate.let_in"),
    submit: ({ gate }) => letInTyped(plate, Number(gate)),
  });
}

/**
 * A car that was denied has no stay to correct: it is let in under the right plate. If the plate
 * is also inside, either of the two readings may be the wrong one.
 * @param {string} old
 * @param {boolean} isInside
 * @param {number | undefined} deniedAt
 * @param {Car["last"]} last
 */
function openCorrectDialog(old, isInside, deniedAt, last) {
  const isAtGate = deniedAt !== undefined;
  const radio = { type: "radio", name: "which" };
  const effect = t("car.correct.lets_in", { gate: gateName(deniedAt) });
  openDialog({
    title: t("car.correct"),
    body: () => [
      carImage(last),
      plateField(t("car.correct.right_plate"), {
        value: isUnread(old) ? "" : old,
        class: "mono huge",
        autofocus: true,
      }),
      isAtGate && !isInside && h("p", {}, effect),
      isAtGate &&
        isInside && [
          choice(t("car.correct.at_gate"), { ...radio, value: "gate", checked: true }, effect),
          choice(
            t("car.correct.inside"),
            { ...radio, value: "stay" },
            t("car.correct.inside.hint"),
          ),
        ],
    ],
    confirm: t(isAtGate && !isInside ? "car.correct.and_let_in" : "car.correct.confirm"),
    submit: async ({ plate = "", which }) => {
      if (isAtGate && which !== "stay") return letInTyped(plate, deniedAt, last);

      showDone(
        t("car.correct.done", { old: plateText({ plate: old }), plate }),
        await change("correct", { old, new: plate }),
      );
      location.hash = href("car", plate);
    },
  });
}

/** @param {Car} car */
function openRemoveDialog({ plate, stays }) {
  const radio = { type: "radio", name: "what" };
  const staysToChoose = stays.map(({ since, gate, entered_at_node: name }, index) =>
    choice(
      t("car.remove.stay", { number: index + 1, since: exactMoment(since) }),
      { ...radio, value: index, checked: index === 0 },
      t("car.remove.stay.hint", { gate: gateName(gate), name }),
    ),
  );
  openDialog({
    title: t("car.remove.title", { plate: plateText({ plate }) }),
    body: ({ what }) => [
      stays.length > 1
        ? staysToChoose
        : choice(
            t("car.remove.gone"),
            { ...radio, value: 0, checked: true },
            t("car.remove.gone.hint"),
          ),
      choice(t("car.remove.was_exit"), { ...radio, value: "exit" }, t("car.remove.was_exit.hint")),
      what !== "exit" && reasonField(),
    ],
    confirm: t("form.remove"),
    submit: async ({ what, reason }) => {
      if (what !== "exit")
        return remove({ plate, dot: stays[Number(what)]?.dot, reason: reason || null });
      showDone(
        t("car.remove.was_exit.done", { plate: plateText({ plate }) }),
        await change("correct_to_exit", { plate }),
      );
    },
  });
}
