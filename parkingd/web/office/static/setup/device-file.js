/**
 * Edits the text of `devices export`, in which each key of a table has one line.
 * The node checks the result, and shows what it would change before it is applied.
 */

/** @typedef {Record<string, string>} Table The values are TOML. */

/**
 * @param {string} file
 * @param {number} gate
 */
function split(file, gate) {
  const blocks = file.split(/^(?=\[)/m);
  const own = blocks.find((block) => block.startsWith(`[gates.${gate}]`)) ?? "";
  return { own, others: blocks.filter((block) => block !== own).join("") };
}

/**
 * @param {string} text
 * @param {RegExp} pair Matches a key and its value.
 * @returns {Table}
 */
function pairs(text, pair) {
  return Object.fromEntries([...text.matchAll(pair)].map(([, key, value]) => [key, value]));
}

/**
 * @param {string} file
 * @param {number} gate
 */
export function gateTable(file, gate) {
  return pairs(split(file, gate).own, /^(\w+) = (.*)$/gm);
}

/** @param {string} inline A table of strings and numbers, as `{ kind = "shelly", relay = 0 }`. */
export function flatTable(inline) {
  return pairs(inline, /(\w+) = ("(?:[^"\\]|\\.)*"|\d+)/g);
}

/** @param {string | undefined} value A string or a number in TOML. */
export function plain(value) {
  return value === undefined ? "" : String(JSON.parse(value));
}

/** @param {string | undefined} text A string of JSON is also one of TOML. */
export function quoted(text) {
  return text ? JSON.stringify(text) : "";
}

/** @param {Table} table */
function lines(table) {
  return Object.entries(table).flatMap(([key, value]) => (value ? [`${key} = ${value}`] : []));
}

/** @param {Table} table Empty values are left out. */
export function inline(table) {
  return `{ ${lines(table).join(", ")} }`;
}

/**
 * @param {string} file
 * @param {number} gate
 * @param {Table} table Empty values are left out.
 */
export function withGateTable(file, gate, table) {
  return [split(file, gate).others, `[gates.${gate}]`, ...lines(table), ""].join("\n");
}
