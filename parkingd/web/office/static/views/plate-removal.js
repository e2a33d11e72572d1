/** The dialogs that remove a known plate, one of its periods, or the expired entries. */

import { change } from "../api/client.js";
import { showDone } from "../app/actions.js";
import { h } from "../app/dom.js";
import { number } from "../text/format.js";
import { endMs, listingText, periodsOf, startMs } from "../text/periods.js";
import { t } from "../text/translate.js";
import { choice, select } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { applyToOthers, otherEntries, theseToo } from "./other-entries.js";
import { factsOf, partsOf, remove, restore, showSaved } from "./period-writes.js";

/** @typedef {import("../api/documents.js").ListedPlate} ListedPlate */
/** @typedef {import("../text/periods.js").Period} Period */

/**
 * If the same terms apply just before and just after a period: the ticket that it interrupts, and a
 * checkbox to give that ticket the days that become free.
 * @param {ListedPlate} entry
 * @param {Period} period
 */
export function interruptedBy(entry, period) {
  const ticket = periodsOf(entry).find((it) => endMs(it) === startMs(period));
  const rest = periodsOf(entry).find((it) => startMs(it) === endMs(period));
  if (!ticket || !rest || JSON.stringify(factsOf(ticket)) !== JSON.stringify(factsOf(rest))) return;
  // The week between two extra days also has equal neighbours, but is longer than they are.
  const checked = 2 * (endMs(period) - startMs(period)) <= endMs(rest) - startMs(ticket);
  const offer = choice(t("plates.restore"), { name: "restores", checked }, listingText(ticket));
  return { ticket, offer };
}

/** @param {ListedPlate} entry */
export function openRemoveDialog(entry) {
  const { plate } = entry;
  openDialog({
    title: t("plates.remove"),
    body: (typed) => [
      h("p", {}, t("plates.remove.question", { plate })),
      theseToo("remove", otherEntries(entry), typed),
    ],
    confirm: t("form.remove"),
    style: "danger",
    submit: async (typed) => {
      const own = await remove(plate);
      const { answer, text } = await applyToOthers(typed, own, (other) => remove(other.plate));
      showDone([t("plates.removed", { plate }), text && h("p", {}, text)], answer);
    },
  });
}

/**
 * @param {ListedPlate} entry
 * @param {Period} period One of its later periods.
 */
export function openRemovePeriodDialog(entry, period) {
  const { plate } = entry;
  const interrupted = interruptedBy(entry, period);
  const [fromMs, untilMs] = [startMs(period), endMs(period)];
  openDialog({
    title: t("plates.later.remove"),
    body: () => [h("p", {}, listingText(period)), interrupted?.offer],
    confirm: t("form.remove"),
    style: "danger",
    submit: async ({ restores }) => {
      if (interrupted && restores) {
        await restore(plate, interrupted.ticket, fromMs, untilMs);
        return showSaved(plate, {});
      }
      const renewals = partsOf(entry)
        .map(startMs)
        .filter((it) => it > fromMs && it < untilMs);
      for (const start of renewals) await remove(plate, start);
      await showSaved(plate, await remove(plate, fromMs));
    },
  });
}

/** @param {ListedPlate[]} expired */
export function openRemoveExpiredDialog(expired) {
  const countOf = (/** @type {string} */ group) =>
    expired.filter((it) => !group || it.group.toLowerCase() === group.toLowerCase()).length;
  const groups = [...new Set(["", ...expired.map((it) => it.group)])].sort();
  /** @type {[string, string][]} */
  const options = groups.map((it) => [it, `${it || t("plates.all")} (${number(countOf(it))})`]);
  // An entry that expires while the dialog is open stays.
  const until = new Date(Math.max(...expired.map(endMs)));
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
        const { created = [] } = await change("list_remove_expired", { group, until });
        if (created.length === 0) return showDone(t("plates.expired.removed", { count }));
        count += created.length;
      }
    },
  });
}
