/** The frame around every view: navigation, search, account, status line, dialog and notice. */

import { isLost, resetWanted, session } from "../api/queries.js";
import { h } from "../app/dom.js";
import { href, state, update } from "../app/state.js";
import { SETUP_VIEWS, setupView } from "../setup/setup.js";
import { lotName } from "../text/events.js";
import { zoneNote } from "../text/format.js";
import { remarks } from "../text/problems.js";
import { t } from "../text/translate.js";
import { outage, warningText } from "../text/warnings.js";
import { dialogView } from "../widgets/dialog.js";
import { icon } from "../widgets/icons.js";
import { banner, loaded } from "../widgets/panels.js";
import { openAccount } from "./account.js";
import { carView } from "./car.js";
import { gatesView } from "./gates.js";
import { insideView } from "./inside.js";
import { passagesView } from "./passages.js";
import { platesView } from "./plates.js";
import { reportView } from "./report.js";
import { searchBox } from "./search.js";
import { insecureView, linkView, SIGNED_IN_KEY, signInView } from "./sign-in.js";
import { statusLine } from "./status.js";
import { unknownClicksView } from "./unknown-clicks.js";
import { soundButton, waitingText } from "./waiting.js";

/** @typedef {import("../api/types.js").Session} Session */
/** @typedef {"gates" | "passages" | "plates" | "week" | "devices"} Tab */

/** @type {[Tab, import("../widgets/icons.js").Icon][]} */
const TABS = [
  ["gates", "gate"],
  ["passages", "exit"],
  ["plates", "list"],
  ["week", "chart"],
  ["devices", "sliders"],
];

/** @returns {[Tab, (argument: string) => import("../app/dom.js").Child]} */
function currentView() {
  const { view, argument } = state.route;
  if (SETUP_VIEWS.has(view)) return ["devices", setupView];
  if (view === "plates") return ["plates", platesView];
  if (view === "passages") return ["passages", passagesView];
  if (view === "week" || view === "month") return ["week", (day) => reportView(view, day)];
  if (view === "inside") return ["gates", insideView];
  return ["gates", view === "car" && argument ? carView : gatesView];
}

export function pageTitle() {
  if (!session().value?.name) return `${t("sign_in.submit")} · ${lotName()}`;
  const down = outage();
  const news = [down && warningText(down), waitingText()].filter(Boolean).join(" ");
  const alert = isLost() ? t("status.offline") : news;
  if (alert) return `(!) ${alert} · ${lotName()}`;
  const [tab] = currentView();
  return `${t(`tab.${tab}`)} · ${lotName()}`;
}

export function page() {
  resetWanted();
  if (!isSecureContext) return insecureView();
  const who = session().value;
  const { view, argument } = state.route;
  if (!who)
    return h(
      "main.entrance",
      {},
      h("h1.unseen", {}, "parkingd"),
      loaded(session(), () => null),
    );
  if (view === "link") return linkView(who, argument);
  if (!who.name) return signInView(who);
  sessionStorage.setItem(SIGNED_IN_KEY, "yes");
  const [tab, content] = currentView();
  const style = [content === gatesView && "full-width", isLost() && "outdated"]
    .filter(Boolean)
    .join(" ");
  return [
    topBar(who, tab),
    statusLine(),
    // A new view gets the focus, so the keyboard and a screen reader start at its top.
    h(
      "main",
      {
        key: view === "car" ? href(view, argument) : view,
        class: style,
        tabindex: -1,
        autofocus: true,
      },
      zoneNote() && h("p.soft.small", { key: "zone" }, zoneNote()),
      content(argument),
    ),
    state.dialog && dialogView(state.dialog, unknownClicksView()),
    noticeView(),
  ];
}

/**
 * @param {Session} who
 * @param {Tab} current
 */
function topBar(who, current) {
  const tabs = TABS.filter(([tab]) => tab !== "devices" || who.role === "operator");
  const account = { type: "button", "aria-label": t("account.of", { name: who.name ?? "" }) };
  return h(
    "header.top",
    {},
    h("p.brand", {}, h("img", { src: "static/icon.svg", alt: "" }), h("span", {}, lotName())),
    h(
      "nav.tabs",
      { "aria-label": t("tab.all") },
      tabs.map(([tab, symbol]) =>
        h(
          "a",
          { href: href(tab), "aria-current": tab === current && "page" },
          icon(symbol),
          t(`tab.${tab}`),
        ),
      ),
    ),
    searchBox(),
    soundButton(),
    h(
      "button.quiet.account",
      { ...account, onclick: () => openAccount(who) },
      icon("person"),
      h("span", {}, who.name),
    ),
  );
}

function noticeView() {
  const { notice } = state;
  const dismiss = {
    type: "button",
    "aria-label": t("form.close"),
    onclick: () => update({ notice: null }),
  };
  return h(
    "div.notices",
    { role: "status" },
    !state.dialog && unknownClicksView(),
    notice &&
      banner(notice.tone, [
        h("b", {}, notice.text),
        remarks(notice.details),
        h("button.quiet.corner", dismiss, icon("cross")),
      ]),
  );
}
