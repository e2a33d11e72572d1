/** The groups that have reserved spaces or a limit, and how their use reads. */

import { t } from "./translate.js";

/**
 * @typedef {{group: string, spaces: number, limit: number | null, used: number,
 *   beyond: number, freed?: number}} GroupUse
 */

/** @param {string} name The names of groups are case-insensitive. */
export function groupKey(name) {
  return name.toUpperCase();
}

/**
 * @param {import("../api/documents.js").LotFields} lot
 * @returns {GroupUse[]}
 */
export function groupsOf({ groups, limits }) {
  const reservations = new Map(groups.map((it) => [groupKey(it.group), it]));
  const limited = new Map(limits.map((it) => [groupKey(it.group), it]));
  return [...new Set([...reservations.keys(), ...limited.keys()])].sort().map((key) => {
    const { group = "", spaces = 0, inside = 0 } = reservations.get(key) ?? {};
    return { group, spaces, limit: null, used: inside, beyond: 0, ...limited.get(key) };
  });
}

/** @param {GroupUse} use */
export function useText({ limit, used, beyond, freed }) {
  if (limit === null) return t("group.inside", { used });
  const use = t(beyond > 0 ? "group.beyond" : "group.used", { used, limit, count: beyond });
  return freed ? t("group.freed", { use, count: freed }) : use;
}
