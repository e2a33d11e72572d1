/** The status line. It always has the same height, so that no warning moves a button. */

import { isLost, isSlow, office } from "../api/queries.js";
import { h } from "../app/dom.js";
import { formatted } from "../text/format.js";
import { technical, warningText } from "../text/problems.js";
import { t } from "../text/translate.js";
import { openDialog } from "../widgets/dialog.js";
import { icon } from "../widgets/icons.js";
import { banner } from "../widgets/panels.js";
import { waitingLink } from "./waiting.js";

/** @typedef {import("../api/documents.js").Office} Office */
/** @typedef {import("../app/dom.js").Child} Child */

export function statusLine() {
  const now = office().value;
  const line = (/** @type {string} */ tone, /** @type {Child} */ content) =>
    h("aside.status", { class: `is-${tone}`, "aria-label": t("status.title") }, content);
  const message = (/** @type {Child} */ text) => h("p", { role: "status" }, text);
  const time = now && formatted(now.at, { timeStyle: "medium", hourCycle: "h23" });
  if (isLost()) {
    // A request does not tell why it failed. Only a reload lets the browser ask about a certificate.
    return line("bad", [
      icon("warning", "bad"),
      message(now ? t("status.lost_since", { time }) : t("status.lost")),
      h("button.primary", { key: "reload", onclick: () => location.reload() }, t("status.reload")),
      now && otherNodes(now),
    ]);
  }
  if (!now) return line("good", message(""));
  const live = h("small.wide", {}, `${now.node} · ${time}`);
  const [waiting, count] = [waitingLink(), now.warnings.length];
  const details = (/** @type {string} */ label) =>
    count > 0 && h("button.link", { onclick: openWarnings }, label);
  const all = details(t("status.count", { count }));
  if (waiting) return line("calling", [icon("gate"), message(waiting), all, live]);
  if (isSlow())
    return line("warn", [icon("warning", "warn"), message(t("status.slow")), all, live]);
  const [first] = now.warnings;
  if (!first) {
    const alive = now.members.filter((member) => member.state === "alive").length;
    return line("good", [icon("check", "good"), message(t("status.fine", { count: alive })), live]);
  }
  const more = count > 1 ? all : details(t("status.details"));
  return line("warn", [icon("warning", "warn"), message(warningText(first)), more, live]);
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
      banner("warn", [h("b", {}, warningText(warning)), technical([warning.text, warning.remedy])]),
    );
  };
  openDialog({ title: t("status.warnings"), body });
}
