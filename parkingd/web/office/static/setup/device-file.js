/** Reads the tables of the devices, and writes the file that `devices apply` takes. */

import { get } from "../api/client.js";

/** @typedef {Record<string, unknown>} Table */

/** @returns {Promise<Map<string, {table: Table, hasPassword?: boolean}>>} */
export async function storedTables() {
  const { tables } = await get("devices_export");
  return new Map(
    tables.map(({ name, json, has_password: hasPassword }) => [
      name,
      { table: JSON.parse(json, exact), hasPassword },
    ]),
  );
}

/**
 * Keeps the digits of a long integer, which a number would round.
 * @param {string} _
 * @param {unknown} value
 */
function exact(_, value, { source = "" } = {}) {
  return /^-?\d{16,}$/.test(source) ? BigInt(source) : value;
}

/**
 * The current devices as a file, with one table replaced.
 * @param {string} name As `gates.1`.
 * @param {Table | undefined} table Undefined removes it.
 */
export async function fileWith(name, table) {
  const tables = await storedTables();
  if (table) tables.set(name, { table });
  else tables.delete(name);
  const lines = [...tables].map(([each, it]) => `${each} = ${toml(it.table)}`);
  return ["# An empty file would be refused.", ...lines].join("\n");
}

/**
 * @param {unknown} value
 * @returns {string}
 */
function toml(value) {
  if (typeof value === "string") return JSON.stringify(value).replaceAll("\x7f", "\\u007f");
  if (Array.isArray(value)) return `[${value.map(toml)}]`;
  if (!(value instanceof Object)) return String(value);
  const pairs = Object.entries(value).filter(([, each]) => each !== undefined);
  return `{${pairs.map((pair) => pair.map(toml).join("="))}}`;
}
