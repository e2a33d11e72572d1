/** The warning before the first setting of the newest guarded level. */

import { office } from "../api/queries.js";
import { t } from "../text/translate.js";
import { banner } from "../widgets/panels.js";

/** The last release that lacks that level. */
const VERSION_BEFORE = "0.6.0";

/** @param {"rows" | "holidays"} setting */
export function wayBackWarning(setting) {
  const needed = office().value?.lot?.needs_version ?? VERSION_BEFORE;
  if (needed !== VERSION_BEFORE) return null;
  return banner("warn", t(`way_back.${setting}`, { version: VERSION_BEFORE }));
}
