/**
 * One device while it is edited. Only the fields that somebody has touched are written, so all
 * other keys keep their values. Another kind starts from a new table.
 */

import { CHECKED, KINDS, TWO_WAY } from "./device-kinds.js";

/** @typedef {import("./device-file.js").Table} Table */
/**
 * @typedef {object} Draft
 * @property {keyof typeof KINDS} role
 * @property {Table} [stored]
 * @property {boolean} [hasPassword]
 * @property {string} kind Empty: no device.
 * @property {Record<string, string>} typed The text of each touched field.
 */
/** @typedef {{name: string, text: string, required: boolean, isFolded: boolean}} Field */

const TRUST_KEYS = ["ca", "fingerprint", "verify", "tls"];
const NUMBERS = ["relay", "pulse_ms", "status", "register", "unit"];
const FLAGS = ["state", "occupied"];
/** These tables are edited as lines of `name: value`. */
export const PAIRS = ["headers", "directions"];

/**
 * @param {Draft["role"]} role
 * @param {unknown} [table]
 * @param {boolean} [hasPassword]
 * @returns {Draft}
 */
export function draftOf(role, table, hasPassword) {
  const stored = /** @type {Table | undefined} */ (table);
  const defaultKind = role === "broker" ? "mqtt" : "own";
  const kind = stored ? String(stored.kind ?? stored.format ?? defaultKind) : "";
  return { role, stored, hasPassword, kind, typed: {} };
}

/**
 * The fields that a draft shows, and the table that they describe.
 * @param {Draft} draft
 * @param {boolean} [needsWay] It is a source at a gate for both directions.
 */
export function evaluate(draft, needsWay) {
  const { role, kind, typed } = draft;
  /** @type {Field[]} */
  const fields = [];
  if (!kind) return { fields };
  const isNew = kind !== draftOf(role, draft.stored).kind;
  const table = isNew ? newTable(draft) : { ...draft.stored };
  let isFolded = false;
  const add = (/** @type {string} */ word) => {
    const name = word.replace("*", "");
    const text = typed[name] ?? read(table, name);
    if (text !== read(table, name)) write(table, name, text, kind);
    fields.push({ name, text, required: word.endsWith("*"), isFolded });
    if (name === "trust" && ["ca", "fingerprint"].includes(text)) add(`${text}*`);
    if (name === "way" && text === "both") ["direction*", "directions"].forEach(add);
    if (name === "password" && draft.hasPassword && !isNew && !text) add("no_password");
  };
  if (needsWay) add("way*");
  else write(table, "way", "", kind);
  for (const word of KINDS[role][kind]?.split(" ") ?? []) {
    if (word === "|") isFolded = true;
    else add(word);
  }
  return { fields, table };
}

/**
 * @param {Draft} draft
 * @returns {Table}
 */
function newTable({ role, kind, stored, hasPassword }) {
  if (role === "broker") return {};
  if (role !== "source") {
    return { kind, password: hasPassword && !["mqtt", "modbus"].includes(kind) ? "" : undefined };
  }
  const { ask, zone, confidence_min } = stored ?? {}; // They belong to no format.
  if (kind === "loop" || kind === "tag") return { format: kind, ask };
  const topic = kind === "frigate" ? "frigate/events" : undefined;
  return { format: kind === "own" ? undefined : kind, topic, ask, zone, confidence_min };
}

/**
 * @param {Table} table
 * @param {string} name
 * @returns {string}
 */
function read(table, name) {
  const value = table[name] ?? "";
  if (name === "trust") {
    if (table.verify === false) return "verify";
    const key = TRUST_KEYS.find((each) => table[each]) ?? "";
    return key === "verify" ? "tls" : key;
  }
  if (name === "way") {
    const direction = read(table, "direction");
    return ["", "in", "out"].includes(direction) ? direction : "both";
  }
  if (name in CHECKED) {
    const isChecked = CHECKED[name] === false ? value === false : Boolean(value);
    return isChecked ? "on" : "";
  }
  if (!PAIRS.includes(name)) return String(value);
  const lines = Object.entries(value).map((pair) => pair.join(": "));
  return lines.join("\n");
}

/**
 * @param {Table} table
 * @param {string} name
 * @param {string} text
 * @param {string} kind
 */
function write(table, name, text, kind) {
  if (name === "trust") {
    for (const key of TRUST_KEYS) delete table[key];
    if (text === "tls") table.tls = true;
    if (text === "verify") table.verify = false;
  } else if (name === "way") {
    if (read(table, name) === "both") table.directions = table.default_direction = undefined;
    const { directions } = table;
    if (text === "both") Object.assign(table, TWO_WAY[kind], directions && { directions });
    else table.direction = text || undefined;
  } else if (name === "no_password") table.password = "";
  else table[name] = text ? parse(name, text, kind) : undefined;
}

/**
 * A text that does not fit its key stays a text, and the node says what is wrong with it.
 * @param {string} name
 * @param {string} text
 * @param {string} kind
 */
function parse(name, text, kind) {
  if (PAIRS.includes(name)) return pairsIn(text) ?? text;
  if (NUMBERS.includes(name) && kind !== "esphome" && /^\s*\d+\s*$/.test(text)) return BigInt(text);
  if (FLAGS.includes(name) && /^(true|false)$/.test(text)) return text === "true";
  return CHECKED[name] ?? text;
}

/**
 * Undefined if a line is not `name: value`, or repeats a name.
 * @param {string} text
 */
export function pairsIn(text) {
  const lines = text.split("\n").filter((line) => line.trim());
  const pairs = lines.map((line) => line.split(/:(.*)/s, 2).map((part) => part.trim()));
  const table = Object.fromEntries(pairs.filter((pair) => pair.length === 2));
  return Object.keys(table).length === lines.length ? table : undefined;
}
