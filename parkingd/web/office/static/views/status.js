/** The status line. It always has the same height, so that no warning moves a button. */

import { linkWithClicks } from "../api/clicks.js";
import { isLost, isSlow, office } from "../api/queries.js";
import { h } from "../app/dom.js";
import { formatted } from "../text/format.js";
import { technical } from "../text/problems.js";
import { t } from "../text/translate.js";
import {
  adviceText,
  causeText,
  conflicts,
  currentWarnings,
  isOperator,
  outage,
  toneOf,
  warningText,
} from "../text/warnings.js";
import { plateLink } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { icon } from "../widgets/icons.js";
import { banner } from "../widgets/panels.js";
import { waitingLink } from "./waiting.js";

/** @typedef {import("../api/documents.js").Office} Office */
/** @typedef {import("../api/documents.js").OfficeWarning} Warning */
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
  const waiting = waitingLink();
  const count = now.warnings.length;
  const details = (/** @type {string} */ label) =>
    count > 0 && h("button.link", { onclick: openWarnings }, label);
  const all = details(t("status.count", { count }));
  const more = count > 1 ? all : details(t("status.details"));
  const [first] = now.warnings;
  const urgent = waiting ? outage() : (outage() ?? first);
  if (urgent?.severity === "critical") {
    const links = h("div.links", {}, waitingLink(t("status.waiting.brief")), more);
    return line("critical", [icon("warning"), message(summary(urgent)), links, live]);
  }
  if (waiting) return line("calling", [icon("gate"), message(waiting), all, live]);
  if (isSlow())
    return line("warn", [icon("warning", "warn"), message(t("status.slow")), all, live]);
  if (!first) {
    const alive = now.members.filter((member) => member.state === "alive").length;
    return line("good", [icon("check", "good"), message(t("status.fine", { count: alive })), live]);
  }
  return line("warn", [icon("warning", "warn"), message(summary(first)), more, live]);
}

/** @param {Warning} warning */
function summary(warning) {
  const [cause, advice] = [causeText(warning), adviceText(warning)].map((it) => it && ` ${it}`);
  return [h("b", {}, warningText(warning)), cause, h("span.wide", {}, advice)];
}

/** @param {Warning} warning */
function warningBanner(warning) {
  const [cause, advice] = [causeText(warning), adviceText(warning)];
  return banner(toneOf(warning), [
    warning.severity === "critical" && h("p.bad.small", {}, t("status.critical")),
    h("p", {}, h("b", {}, warningText(warning)), cause && ` ${cause}`),
    warning.code === "plate_conflict" &&
      h(
        "p.buttons",
        {},
        conflicts().map((plate) => plateLink({ plate })),
      ),
    advice && h("p", {}, advice),
    technical([warning.text, warning.remedy], isOperator() && !advice),
  ]);
}

/** @param {Office} now */
export function otherNodes(now) {
  return now.members
    .filter(({ name, office: url }) => name !== now.node && /^https?:/.test(url ?? ""))
    .map(({ name, office: url }) =>
      h("a", { href: linkWithClicks(url ?? "") }, t("status.go_to", { name })),
    );
}

function openWarnings() {
  const body = () => {
    const warnings = currentWarnings();
    if (warnings.length === 0) return banner("good", t("status.no_warning"));
    return warnings.map(warningBanner);
  };
  openDialog({ title: t("status.warnings"), body });
}
