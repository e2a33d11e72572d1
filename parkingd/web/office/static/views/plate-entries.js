/** A known plate as its entries, below a sentence that says what they mean at the barrier. */

import { get, post } from "../api/client.js";
import { query } from "../api/queries.js";
import { showDone } from "../app/actions.js";
import { h } from "../app/dom.js";
import { href, state } from "../app/state.js";
import {
  entriesOf,
  hasExpired,
  isBlock,
  isFromFile,
  kindName,
  listingText,
  NAMED_MAX,
  outlookText,
  validityText,
} from "../text/entries.js";
import { t } from "../text/translate.js";
import { button, choice, plateField } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { banner, loaded } from "../widgets/panels.js";
import { withEdits } from "./entry-fields.js";
import { entryForm, newEntry, openEntryDialog, saveEntry } from "./entry-form.js";
import { entryKey } from "./entry-writes.js";
import { openRemoveDialog, openRemoveEntryDialog } from "./plate-removal.js";

/** @typedef {import("../api/types.js").Entry} Entry */
/** @typedef {import("../app/state.js").Values} Values */

/** @type {Record<string, string>} The states in which an entry decides. */
const TONES = { valid: "good", blocked: "bad" };

/** Adds a plate with its first entry. A plate that is listed already opens with its entries. */
export function openAddDialog(known = "") {
  const initial = (/** @type {Values} */ typed, plate = known) =>
    newEntry(plate, typed.access ? "deny" : "allow", []);
  openDialog({
    title: t("plates.add"),
    body: (typed) => [
      plateField(t("plates.plate"), { value: known, autofocus: !known }),
      choice(t("plates.add.blocked"), { name: "access", value: "deny" }),
      entryForm(initial(typed), typed),
    ],
    submit: async ({ plate = "", ...typed }) => {
      const [listed] = (await get("list", { plate })).items;
      if (!listed) return saveEntry(initial(typed, plate), typed, []);
      const filled = Object.entries(typed).filter(([, value]) => value);
      openPlateDialog(listed.plate, { access: "allow", ...Object.fromEntries(filled) });
    },
  });
}

/**
 * @param {string} plate
 * @param {Values} [draft] What was typed for a new entry before the plate turned out to be listed.
 */
export function openPlateDialog(plate, draft) {
  const back = () => openPlateDialog(plate, draft);
  const view = (/** @type {import("../api/documents.js").PlateList} */ { items, outlook }) => {
    const entries = entriesOf(...items);
    const tone = TONES[outlook?.state ?? ""];
    const deciding = tone && entries[0];
    const add = (/** @type {Entry["access"]} */ access) => () => {
      const typed = draft?.access === access ? draft : {};
      openEntryDialog(withEdits(newEntry(plate, access, entries), typed), entries, back);
    };
    const folded = entries.filter((it) => it.is_booking).slice(NAMED_MAX);
    const list = (/** @type {Entry[]} */ shown) =>
      h(
        "ul.entries",
        {},
        shown.map((it) => entryView(it, it === deciding, plate, entries, back)),
      );
    const more = h("summary", {}, t("plates.bookings.more", { count: folded.length }));
    return [
      draft && banner("warn", t("plates.exists", { plate })),
      outlook && h("p.outlook", { class: tone && `is-${tone}` }, outlookText(outlook)),
      h(
        "div.buttons",
        { key: "add" },
        button(t("plates.allow"), add("allow")),
        button(t("plates.deny"), add("deny")),
      ),
      list(entries.slice(0, entries.length - folded.length)),
      folded.length > 0 && h("details", {}, more, list(folded)),
      entries.length > 0 &&
        h(
          "div.row",
          { key: "plate" },
          button(t("plates.remove"), () => openRemoveDialog(plate, entries, back), {
            class: "link bad",
          }),
          button(t("plates.move"), () => openMoveDialog(plate, back), { class: "link" }),
        ),
    ];
  };
  openDialog({ title: plate, body: () => loaded(query("list", { plate }), view), style: "large" });
}

/**
 * @param {Entry} entry
 * @param {boolean} decides
 * @param {string} plate That of the dialog. The entry may have another spelling.
 * @param {Entry[]} entries
 * @param {() => void} back
 */
function entryView(entry, decides, plate, entries, back) {
  const { holder, permit, reason } = entry;
  const title = [kindName(entry), !isBlock(entry) && entry.group].filter(Boolean).join(" · ");
  const facts = [holder, permit && t("plates.with_permit", { permit }), reason].filter(Boolean);
  const action = (/** @type {string} */ label, /** @type {typeof openEntryDialog} */ open) =>
    button(label, () => open(entry, entries, back), {
      "aria-label": `${label}: ${listingText(entry)}`,
    });
  return h(
    "li",
    { key: entryKey(entry) },
    h(
      "div",
      {},
      h("b", { class: hasExpired(entry) ? "soft" : isBlock(entry) && "bad" }, title),
      entry.plate !== plate && [" ", h("bdi.plate", {}, entry.plate)],
      decides && [" ", h("span.badge", {}, t("plates.decides"))],
      h("p", {}, validityText(entry)),
      facts.length > 0 && h("p.soft.small", {}, facts.join(" · ")),
      isFromFile(entry) && h("p.soft.small", {}, t("plates.file.hint")),
    ),
    h(
      "div.buttons",
      {},
      action(t("form.change"), openEntryDialog),
      action(t(isBlock(entry) ? "plates.unblock" : "form.remove"), openRemoveEntryDialog),
    ),
  );
}

/**
 * @param {string} old
 * @param {() => void} back
 */
function openMoveDialog(old, back) {
  openDialog({
    title: `${t("plates.move")}: ${old}`,
    body: () => [
      plateField(t("plates.move.new"), { autofocus: true }),
      h("p.soft", {}, t("plates.move.hint")),
    ],
    submit: async ({ plate = "" }) => {
      showDone(t("plates.moved", { old, plate }), await post("list_move", { old, new: plate }));
      if (state.route.view === "car") location.hash = href("car", plate);
    },
    back,
  });
}
