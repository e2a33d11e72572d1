/** Every text of the page. See `t` in translate.js for placeholders and plurals. */

import { FRAME } from "./tables/frame.js";
import { GATES } from "./tables/gates.js";
import { HOLIDAYS } from "./tables/holidays.js";
import { IMPORT } from "./tables/import.js";
import { NOTIFICATIONS } from "./tables/notifications.js";
import { PLATES } from "./tables/plates.js";
import { PROBLEMS } from "./tables/problems.js";
import { REMARKS } from "./tables/remarks.js";
import { REPORTS } from "./tables/reports.js";
import { SETTINGS } from "./tables/settings.js";
import { SETUP } from "./tables/setup.js";
import { TIMETABLE } from "./tables/timetable.js";
import { WARNINGS } from "./tables/warnings.js";

/** @satisfies {Record<string, {en: string, de: string}>} */
export const TEXTS = {
  ...FRAME,
  ...GATES,
  ...TIMETABLE,
  ...HOLIDAYS,
  ...PLATES,
  ...IMPORT,
  ...REPORTS,
  ...SETUP,
  ...SETTINGS,
  ...NOTIFICATIONS,
  ...PROBLEMS,
  ...REMARKS,
  ...WARNINGS,
};
