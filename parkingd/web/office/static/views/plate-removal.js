/** The dialogs that remove a known plate, one of its entries, or the expired entries. */

import { change, get, RequestError } from "../api/client.js";
import { query } from "../api/queries.js";
import { showDone } from "../app/actions.js";
import { h } from "../app/dom.js";
import {
  endMs,
  entriesOf,
  entriesText,
  isBlock,
  isFromFile,
  listingText,
} from "../text/entries.js";
import { number } from "../text/format.js";
import { groupKey } from "../text/groups.js";
import { t } from "../text/translate.js";
import { select } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { exchange, rowOf, sendRows, showSaved } from "./entry-writes.js";
import { forOthers, removalOffer, theseToo } from "./other-entries.js";

/** @typedef {import("../api/documents.js").ListedPlate} ListedPlate */
/** @typedef {import("../api/types.js").Entry} Entry */

/**
 * @param {string} plate
 * @param {Entry[]} seen
 * @param {() => void} back
 */
export function openRemoveDialog(plate, seen, back) {
  const offer = removalOffer(seen);
  const present = () => query("list", { plate }).value?.items;
  openDialog({
    title: t("plates.remove"),
    body: (typed) => [
      h("p", {}, t("plates.remove.question", { plate })),
      h("p.soft", {}, entriesText(entriesOf(...(present() ?? [])))),
      theseToo(offer, typed),
    ],
    confirm: t("form.remove"),
    style: "danger",
    submit: async (typed) => {
      const { rows, text } = await forOthers(offer, typed);
      const answer = await (rows.length > 0 ? removeWith(plate, rows) : removeAlone(plate));
      showDone([t("plates.removed", { plate }), text && h("p", {}, text)], answer);
    },
    back,
  });
}

/** @param {string} plate */
function removeAlone(plate) {
  return change("list_remove", { plate }).catch((error) => {
    if (error instanceof RequestError && error.code === "not_listed") return {};
    throw error;
  });
}

/**
 * Removes all entries of a plate, together with those of the holder's other plates.
 * @param {string} plate
 * @param {import("../api/documents.js").PreviewedPlate[]} others
 */
async function removeWith(plate, others) {
  const entries = entriesOf(...(await get("list", { plate })).items);
  return sendRows([], [...entries.map((it) => rowOf("drop", it)), ...others]);
}

/**
 * @param {Entry} entry
 * @param {Entry[]} seen All entries of its plate.
 * @param {() => void} back
 */
export function openRemoveEntryDialog(entry, seen, back) {
  const label = t(isBlock(entry) ? "plates.unblock" : "form.remove");
  const offer = isBlock(entry) || entry.is_booking ? undefined : removalOffer([entry]);
  openDialog({
    title: `${label}: ${entry.plate}`,
    body: (typed) => [
      h("p", {}, [listingText(entry), entry.holder, entry.reason].filter(Boolean).join(" · ")),
      isFromFile(entry) && h("p", {}, t("plates.file.hint")),
      seen.length > 1 && h("p.soft", {}, t("plates.rest_stays")),
      theseToo(offer, typed),
    ],
    confirm: label,
    style: "danger",
    submit: async (typed) => {
      const { rows, text } = await forOthers(offer, typed);
      const answer = await exchange(entry, undefined, seen, rows);
      await showSaved(entry.plate, answer, text);
    },
    back,
  });
}

/** @param {ListedPlate[]} expired */
export function openRemoveExpiredDialog(expired) {
  const entries = expired.flatMap((it) => entriesOf(it));
  const countOf = (/** @type {string} */ group) => {
    const own = entries.filter((it) => !group || groupKey(it.group) === groupKey(group));
    return new Set(own.map((it) => it.plate)).size;
  };
  const groups = [...new Set(["", ...entries.map((it) => it.group)])].sort();
  /** @type {[string, string][]} */
  const options = groups.map((it) => [it, `${it || t("plates.all")} (${number(countOf(it))})`]);
  // An entry that expires while the dialog is open stays.
  const until = new Date(Math.max(...entries.map(endMs)));
  openDialog({
    title: t("plates.expired.remove"),
    body: ({ group = "" }) => [
      groups.length > 1 && select(t("plates.group"), "group", options, ""),
      h("p", {}, t("plates.expired.question", { count: countOf(group) })),
    ],
    confirm: t("form.remove"),
    style: "danger",
    submit: async ({ group }) => {
      let count = 0;
      for (;;) {
        const chosen = { group: group || null, until };
        const { created = [] } = await change("list_remove_expired", chosen);
        if (created.length === 0) return showDone(t("plates.expired.removed", { count }));
        count += created.length;
      }
    },
  });
}
