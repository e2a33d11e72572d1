/** Says on a gate's card that its last car is not the one that a message was about. */

import { state } from "../app/state.js";
import { clock } from "../text/format.js";
import { t } from "../text/translate.js";
import { plateLink } from "../widgets/controls.js";
import { banner } from "../widgets/panels.js";

/** The times that two nodes have recorded for one car differ by at most this much. */
const TIME_ERROR_MS = 200;

/**
 * The link of a message is `#gates=1&at=TIME`, with the Unix time of its car in milliseconds.
 * @param {import("../api/documents.js").OfficeGate} gate
 */
export function otherCarNote({ gate, cars }) {
  const at = new Date(Number(new URLSearchParams(location.hash.slice(1)).get("at") ?? Number.NaN));
  const [last] = cars;
  if (state.route.argument !== `${gate}` || Number.isNaN(at.getTime()) || !last) return null;
  const reported = cars.find(({ time, barrier_time: failed = time }) =>
    [time, failed].some((it) => Date.parse(it) <= at.getTime() + TIME_ERROR_MS),
  );
  // The driver may have come in under the right plate.
  if (reported?.plate === last.plate || (reported?.has_passed && !last.is_waiting)) return null;
  const text = t("gate.other_car", { time: clock(at.toISOString()) });
  return banner("warn", [text, " ", reported && plateLink(reported, "in-text")]);
}
