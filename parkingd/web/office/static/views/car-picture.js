/** The camera's picture of a car at a gate. */

import { office } from "../api/queries.js";
import { h } from "../app/dom.js";
import { gateName, plateText } from "../text/events.js";
import { moment } from "../text/format.js";
import { t } from "../text/translate.js";
import { openDialog } from "../widgets/dialog.js";

/** @param {import("../api/documents.js").JournalEvent | undefined} event */
export function carPicture(event) {
  if (!event?.picture) return null;
  // Without the key, the picture of the car before would stay while this one loads.
  const key = event.picture;
  const image = { key, src: `pictures/${key}`, alt: t("picture.of", { plate: plateText(event) }) };
  const isKept = () =>
    office().value?.gates.some(({ cars }) => cars.some((it) => it.picture === key));
  const onclick = () =>
    openDialog({
      title: `${plateText(event)} · ${gateName(event.gate)} · ${moment(event.time)}`,
      style: "large",
      body: () => (isKept() ? h("img.enlarged", image) : t("picture.none")),
    });
  return h(
    "button.picture",
    { type: "button", title: t("picture.enlarge"), onclick },
    h("img", image),
  );
}
