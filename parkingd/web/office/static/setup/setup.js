/** The set-up, for operators only: its sections. */

import { session } from "../api/queries.js";
import { h } from "../app/dom.js";
import { href, state } from "../app/state.js";
import { t } from "../text/translate.js";
import { pills } from "../widgets/controls.js";
import { empty, heading } from "../widgets/panels.js";
import { accessView } from "./access.js";
import { devicesView } from "./devices.js";
import { machinesView } from "./machines.js";
import { notificationsView } from "./notifications.js";
import { settingsView, zoneProposal } from "./settings.js";

const SECTIONS = /** @type {const} */ ([
  ["devices", devicesView],
  ["access", accessView],
  ["machines", machinesView],
  ["notifications", notificationsView],
  ["settings", settingsView],
]);

/** @type {Map<string, (argument: string) => import("../app/dom.js").Child>} */
export const SETUP_VIEWS = new Map(SECTIONS);

/** @param {string} argument */
export function setupView(argument) {
  const { view } = state.route;
  if (session().value?.role !== "operator") {
    return [
      heading(t("tab.devices")),
      h("div.card", {}, empty("person", t("setup.operators_only"))),
    ];
  }
  const links = SECTIONS.map(([name]) => ({
    href: href(name),
    label: t(`setup.${name}`),
    isCurrent: name === view,
  }));
  return [
    heading(t("tab.devices"), pills(t("tab.devices"), links)),
    zoneProposal(),
    SETUP_VIEWS.get(view)?.(argument),
  ];
}
