/**
 * Keeps the answers of an import in this browser, for the next file with the same header.
 *
 * No personal data is stored. The header is kept as a hash, and a column as its position. Of the
 * cells, only short status words are kept.
 */

/** @typedef {import("../api/documents.js").ListPreview["header"]} Header */
/** @typedef {import("./import-answers.js").Answers} Answers */

const PREFIX = "parkingd.import.";
/** At most two words or a short number: no sentence, date or plate. */
const STATUS_WORD = /^([^\s\d@]{0,20}( [^\s\d@]{1,20})?|\d{1,3})$/;

export function remembersAny() {
  return Object.keys(localStorage).some((key) => key.startsWith(PREFIX));
}

/** @param {Header} header */
async function keyOf(header) {
  const names = JSON.stringify(header.map((it) => it.name));
  const hash = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(names));
  return PREFIX + btoa(String.fromCharCode(...new Uint8Array(hash)));
}

/**
 * @param {Header} header
 * @param {Answers} answers
 */
export async function remember(header, { group, replace, dates, deny, columns, words }) {
  if (deny || !header.some((it) => it.name)) return;
  const statuses = header.filter((it) => it.has_statuses).map((it) => it.column);
  const stored = {
    group,
    replace,
    dates,
    columns: header.map((it) => columns.get(it.column) ?? ""),
    words: [...words]
      .filter(([word, { column }]) => STATUS_WORD.test(word) && statuses.includes(column ?? ""))
      .map(([word, it]) => [word, it.meaning, header.findIndex((own) => own.column === it.column)]),
  };
  if (!(group || dates || columns.size > 0 || stored.words.length > 0)) return forget(header);
  localStorage.setItem(await keyOf(header), JSON.stringify(stored));
}

/**
 * @param {Header} header
 * @returns {Promise<Answers | undefined>}
 */
export async function recall(header) {
  const text = localStorage.getItem(await keyOf(header));
  if (text === null) return undefined;
  const { columns, words, ...options } = JSON.parse(text);
  /** @type {Answers} */
  const answers = { ...options, deny: false, columns: new Map(), words: new Map() };
  for (const [place, { column }] of header.entries())
    if (columns[place]) answers.columns.set(column, columns[place]);
  for (const [word, meaning, place] of words)
    answers.words.set(word, { meaning, column: header[place]?.column ?? null });
  return answers;
}

/** @param {Header} header */
export async function forget(header) {
  localStorage.removeItem(await keyOf(header));
}
