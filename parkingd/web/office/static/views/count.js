/** The free spaces, and correcting the count after a round through the car park. */

import { change } from "../api/client.js";
import { office } from "../api/queries.js";
import { showDone } from "../app/actions.js";
import { h } from "../app/dom.js";
import { href } from "../app/state.js";
import { moment, number } from "../text/format.js";
import { groupsOf, useText } from "../text/groups.js";
import { t } from "../text/translate.js";
import { button, field, reasonField } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { banner } from "../widgets/panels.js";

/** @typedef {import("../api/documents.js").LotFields} Lot */

const UNFOLDED_GROUPS_MAX = 6;

/** @param {Lot} lot */
export function countCard(lot) {
  const { inside, spaces, parts, closed_to_visitors: isClosed } = lot;
  const free = lot.free_for_all ?? lot.free;
  const tone = free === 0 ? "bad" : isClosed && "soft";
  const { reserved } = parts;
  const share = (/** @type {number} */ cars) => `${Math.min(100, (100 * cars) / spaces)}%`;
  return h(
    "section.card.stack.count",
    { "aria-label": t("count.title") },
    h(
      "div",
      {},
      h("p.free", { class: tone }, h("b", {}, number(free)), ` ${t("count.free")}`),
      isClosed && h("p", {}, h("b", {}, t("count.no_visitors")), ` ${t("count.no_visitors.hint")}`),
    ),
    h(
      "svg.meter",
      { "aria-hidden": true },
      h("rect.reserved", { width: share(inside + reserved), height: "100%" }),
      h("rect", { width: share(inside), height: "100%" }),
    ),
    h(
      "div",
      {},
      h("a", { href: href("inside") }, t("count.inside", { count: inside, spaces })),
      sum(parts),
      reserved > 0 && h("p.soft", {}, t("count.reserved", { count: reserved })),
    ),
    groupUse(lot),
    button(t("count.set"), () => openCountDialog(lot)),
  );
}

/** @param {Lot} lot */
function groupUse(lot) {
  const lines = groupsOf(lot).map((it) =>
    h("li", {}, h("a", { href: href("inside", `0 ${it.group}`) }, it.group), `: ${useText(it)}`),
  );
  if (lines.length === 0) return null;
  const list = h("ul.groups.small", {}, lines);
  if (lines.length <= UNFOLDED_GROUPS_MAX) return list;
  return h("details", {}, h("summary", {}, t("settings.groups")), list);
}

/** @param {import("../api/documents.js").CountParts} parts */
function sum({ recorded, probably_gone, without_plate, counted_by_hand, counted_at }) {
  if (!probably_gone && !without_plate && !counted_at) return null;
  const byHand =
    counted_at && t("count.by_hand", { cars: counted_by_hand ?? 0, time: moment(counted_at) });
  return [
    h("p.soft.small", {}, t("count.sum", { recorded, probably_gone, without_plate })),
    byHand && h("p.soft.small", {}, byHand),
  ];
}

/** @param {Lot} lot */
function openCountDialog(lot) {
  const counted = { name: "inside", type: "number", min: 0, max: 10_000_000, required: true };
  openDialog({
    title: t("count.set"),
    body: ({ inside }) => [
      field(t("count.question"), {
        ...counted,
        class: "huge",
        placeholder: lot.inside,
        autofocus: true,
      }),
      h(
        "p",
        {},
        inside
          ? t("count.effect", { old: office().value?.lot?.inside, new: Number(inside) })
          : t("count.hint"),
      ),
      lot.groups.length > 0 && h("p.soft", {}, t("count.groups")),
      lot.parts.loop_errors_add_up && h("p.soft", {}, t("remark.loop_errors_add_up")),
      Number(inside) > lot.spaces && banner("warn", t("count.too_many", { spaces: lot.spaces })),
      reasonField(),
    ],
    submit: async ({ inside, reason }) => {
      const count = Number(inside);
      showDone(
        t("count.done", { count }),
        await change("set_inside", { inside: count, reason: reason || null }),
      );
    },
  });
}
