/** Whose cars the rows of a table are. */

import { get } from "../api/client.js";
import { cached } from "../api/queries.js";
import { h } from "../app/dom.js";
import { holderOf } from "../text/entries.js";
import { plateLink } from "../widgets/controls.js";

/** @typedef {(car: {plate?: string}) => import("../api/documents.js").ListedPlate | undefined} EntryOf */

const REGION_MARK = "\u02d0";

/** Finds the entry of a car in the list. The list is large, so it is rarely loaded again. */
export function holders() {
  return cached("holders", 600_000, async () => {
    const items = (await get("list")).items.map((it) => ({ ...it, holder: holderOf(it) }));
    const bare = (/** @type {string} */ plate) => plate.split(REGION_MARK)[0] ?? "";
    const exact = new Map(items.map((entry) => [entry.plate, entry]));
    const anyRegion = new Map(items.map((entry) => [bare(entry.plate), entry]));
    /** @type {EntryOf} */
    const entryOf = ({ plate = "" }) =>
      exact.get(plate) ?? exact.get(bare(plate)) ?? anyRegion.get(plate);
    return entryOf;
  });
}

/**
 * A plate, with its holder and group below.
 * @param {{plate?: string}} car
 * @param {{holder?: string, group?: string}} [owner]
 */
export function plateWithHolder(car, { holder, group } = {}) {
  return [plateLink(car), h("p.soft.small", {}, [holder, group].filter(Boolean).join(" · "))];
}
