/**
 * Keeps the answers of an import in this browser, for the next file with the same header.
 *
 * No personal data is stored. The header and the marks are kept as hashes, and a column as its
 * position. Of the cells, only short status words are kept.
 *
 * Two files with one header may be a list of tickets and a list of blocks. So whether a file lists
 * blocked cars is never remembered, and the answer about a mark applies only to the very same text.
 */

import { noAnswers, takeAnswer } from "./import-answers.js";

/** @typedef {import("../api/documents.js").ListPreview["header"]} Header */
/** @typedef {import("../api/documents.js").ListQuestion} Question */
/** @typedef {import("./import-answers.js").Answers} Answers */
/**
 * @typedef {object} Memory Version 0.8.0 has not stored the optional fields.
 * @property {string} group
 * @property {boolean} replace
 * @property {string} dates
 * @property {string} [encoding]
 * @property {string[]} columns The field at each position of the header; empty if none is chosen.
 * @property {string[]} [surplus] The numbers of the ignored columns beyond the header.
 * @property {[string, string, number][]} words Each with its meaning and its column's position.
 * @property {Record<string, string>} [marks] The meaning, by the hash of the question's reason.
 */

const PREFIX = "parkingd.import.";
/** At most two words or a short number: no sentence, date or plate. */
const STATUS_WORD = /^([^\s\d@]{0,20}( [^\s\d@]{1,20})?|\d{1,3})$/;
/** Any row of a later file may have these marks by accident, as after a filter. */
const ACCIDENTAL_MARKS = ["hidden", "only-a-car"];

export function remembersAny() {
  return Object.keys(localStorage).some((key) => key.startsWith(PREFIX));
}

/** @param {string} text */
async function hashOf(text) {
  const hash = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(text));
  return btoa(String.fromCharCode(...new Uint8Array(hash)));
}

/** @param {Header} header As it is read without any answer. */
export async function keyOf(header) {
  return PREFIX + (await hashOf(JSON.stringify(header.map((it) => it.name))));
}

/**
 * @param {string} key
 * @returns {Memory | undefined}
 */
export function recall(key) {
  return JSON.parse(localStorage.getItem(key) ?? "null") ?? undefined;
}

/** @param {string} key */
export function forget(key) {
  localStorage.removeItem(key);
}

/**
 * @param {string} key
 * @param {Answers} answers
 * @param {Header} bare The header without the answers about columns and words.
 * @param {Header} header The header with them.
 */
export async function remember(key, answers, bare, header) {
  const { group, replace, dates, encoding, deny, columns, words } = answers;
  if (deny || !bare.some((it) => it.name)) return;
  const placeOf = (/** @type {string | null} */ name) => bare.findIndex((it) => it.column === name);
  const statuses = header.filter((it) => it.has_statuses).map((it) => it.column);
  const marks = { ...recall(key)?.marks };
  for (const { reason, text, meaning } of words.values()) {
    if (!reason) continue;
    const hash = await hashOf(reason);
    if (meaning === "deny" && ACCIDENTAL_MARKS.includes(text)) delete marks[hash];
    else marks[hash] = meaning;
  }
  /** @type {Memory} */
  const memory = {
    group,
    replace,
    dates,
    encoding,
    columns: bare.map((it) => columns.get(it.column) ?? ""),
    surplus: [...columns.keys()].filter(
      (it) => /^\d+$/.test(it) && placeOf(it) < 0 && columns.get(it) === "ignore",
    ),
    words: [...words]
      .filter(([word, { column }]) => STATUS_WORD.test(word) && statuses.includes(column ?? ""))
      .map(([word, { meaning, column }]) => [word, meaning, placeOf(column)]),
    marks,
  };
  const count = columns.size + memory.words.length + Object.keys(marks).length;
  if (group || dates || encoding || count > 0) localStorage.setItem(key, JSON.stringify(memory));
  else forget(key);
}

/**
 * The remembered answers, except those about marks and the encoding.
 * @param {Memory} memory
 * @param {import("../api/documents.js").ListPreview} bare The preview without any answer.
 */
export function answersOf(memory, { header, questions }) {
  const { group, replace, dates, columns, words, surplus = [] } = memory;
  const answers = { ...noAnswers(), group, replace, dates };
  // Any answer about the column of reasons would also settle that the cars may come in.
  const hasAccess = columns.includes("access") || columns.includes("blocked");
  const reasons = questions.filter((it) => it.kind === "blocks" && !hasAccess);
  for (const [place, { column }] of header.entries())
    if (columns[place] && !reasons.some((it) => it.column === column))
      answers.columns.set(column, columns[place]);
  for (const column of surplus) answers.columns.set(column, "ignore");
  for (const [text, meaning, place] of words)
    answers.words.set(text, { meaning, text, column: header[place]?.column ?? "" });
  return answers;
}

/**
 * Answers the questions about remembered marks. Returns whether there were any.
 * @param {Memory} memory
 * @param {Answers} answers
 * @param {Question[]} questions
 */
export async function answerMarks({ marks = {} }, answers, questions) {
  const { size } = answers.words;
  const meanings = await Promise.all(questions.map(async (it) => marks[await hashOf(it.reason)]));
  for (const [index, question] of questions.entries()) {
    const answer = question.answers.find(
      (it) => it.option === "word" && it.meaning === meanings[index],
    );
    if (!answer || answers.words.has(answer.word ?? "")) continue;
    // One word may answer several marks, as "blocked" does for "Blocked" and "Blocked cars".
    const isOpposed = questions.some(
      (other, at) =>
        meanings[at] !== answer.meaning && other.answers.some((it) => it.word === answer.word),
    );
    if (!isOpposed) takeAnswer(answers, question, answer);
  }
  return answers.words.size > size;
}
