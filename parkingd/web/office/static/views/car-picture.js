/** The camera's picture of a car at a gate. */

import { office } from "../api/queries.js";
import { h } from "../app/dom.js";
import { gateName, plateText } from "../text/events.js";
import { moment } from "../text/format.js";
import { t } from "../text/translate.js";
import { openDialog } from "../widgets/dialog.js";

/** @typedef {import("../api/types.js").JournalEvent} JournalEvent */

/** @param {JournalEvent | undefined} event Its image goes when the node has dropped it. */
export function carImage(event) {
  // Without the key, the picture of the car before would stay while this one loads.
  const key = event?.picture;
  const cars = office().value?.gates.flatMap((gate) => gate.cars) ?? [];
  if (!key || !cars.some((car) => car.picture === key)) return null;
  const alt = t("picture.of", { plate: plateText(event) });
  return h("img.camera", { key, src: `pictures/${key}`, alt });
}

/** @param {JournalEvent | undefined} event */
export function carPicture(event) {
  if (!event?.picture) return null;
  const onclick = () =>
    openDialog({
      title: `${plateText(event)} · ${gateName(event.gate)} · ${moment(event.time)}`,
      style: "large",
      body: () => carImage(event) ?? t("picture.none"),
    });
  return h(
    "button.picture",
    { type: "button", title: t("picture.enlarge"), onclick },
    carImage(event),
  );
}
