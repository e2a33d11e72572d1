/** The status line. It always has the same height, so that no warning moves a button. */

import { isLost, office } from "../api/queries.js";
import { h } from "../app/dom.js";
import { formatted } from "../text/format.js";
import { technical, warningText } from "../text/problems.js";
import { t } from "../text/translate.js";
import { openDialog } from "../widgets/dialog.js";
import { icon } from "../widgets/icons.js";
import { banner } from "../widgets/panels.js";

/** @typedef {import("../api/documents.js").Office} Office */

export function statusLine() {
  const now = office().value;
  const line = (/** @type {string} */ tone, /** @type {import("../app/dom.js").Child} */ content) =>
    h("aside.status", { class: `is-${tone}`, "aria-label": t("status.title") }, content);
  const message = (/** @type {string} */ text) => h("p", { role: "status" }, text);
  if (!now && isLost()) return line("bad", [icon("warning", "bad"), message(t("status.lost"))]);
  if (!now) return line("good", message(""));
  const time = formatted(now.at, { timeStyle: "medium", hourCycle: "h23" });
  if (isLost()) {
    return line("bad", [
      icon("warning", "bad"),
      message(t("status.lost_since", { node: now.node, time })),
      otherNodes(now),
    ]);
  }
  const live = h("small.wide", {}, `${now.node} · ${time}`);
  const [first, ...more] = now.warnings;
  if (!first) {
    const count = now.members.filter((member) => member.state === "alive").length;
    return line("good", [icon("check", "good"), message(t("status.fine", { count })), live]);
  }
  const label = more.length > 0 ? t("status.more", { count: more.length }) : t("status.details");
  const details = h("button.link", { type: "button", onclick: openWarnings }, label);
  return line("warn", [icon("warning", "warn"), message(warningText(first)), details, live]);
}

/** @param {Office} now */
function otherNodes(now) {
  return now.members
    .filter(({ name, office: url }) => name !== now.node && /^https?:/.test(url ?? ""))
    .map(({ name, office: url }) =>
      h("a", { href: `${url}${location.hash}` }, t("status.go_to", { name })),
    );
}

function openWarnings() {
  const body = () => {
    const warnings = office().value?.warnings ?? [];
    if (warnings.length === 0) return banner("good", t("status.no_warning"));
    return warnings.map((warning) =>
      banner("warn", [h("b", {}, warningText(warning)), technical(warning.text, warning.remedy)]),
    );
  };
  openDialog({ title: t("status.warnings"), body });
}
