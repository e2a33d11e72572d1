/** The warning before the first setting that the previous release cannot read. */

import { office } from "../api/queries.js";
import { t } from "../text/translate.js";
import { banner } from "../widgets/panels.js";

const PREVIOUS_RELEASE = "0.6.0";

/** @param {"rows" | "holidays"} setting */
export function wayBackWarning(setting) {
  const needed = office().value?.lot?.needs_version ?? PREVIOUS_RELEASE;
  if (needed !== PREVIOUS_RELEASE) return null;
  return banner("warn", t(`way_back.${setting}`, { version: PREVIOUS_RELEASE }));
}
