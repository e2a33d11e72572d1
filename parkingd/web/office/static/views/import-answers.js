/** What the user says about a file of known plates, and the controls that change it. */

import { DATE_ORDERS, LIST_FIELDS, LIST_FIELDS_REPEATABLE } from "../api/choices.js";
import { h } from "../app/dom.js";
import { lookUp, t } from "../text/translate.js";
import { choice, field, labelled } from "../widgets/controls.js";

/** @typedef {import("../api/documents.js").ListPreview["header"]} Header */
/** @typedef {import("../api/documents.js").ListQuestion} Question */
/** @typedef {{group: string, replace: boolean, deny: boolean}} Options */
/**
 * @typedef {object} Word The answer about a cell, a mark or a sheet.
 * @property {string} meaning
 * @property {string} text What the file has. The word of a heading may be only a part of it.
 * @property {string | null} column The column of a cell.
 * @property {string} [reason] That of the question about a mark or a sheet.
 */
/**
 * @typedef {object} Meanings
 * @property {string} dates
 * @property {string} encoding
 * @property {Map<string, string>} columns The field of each column.
 * @property {Map<string, Word>} words
 */
/** @typedef {Options & Meanings} Answers */

/** @type {Record<string, string>} The browser's name for each encoding of `list_preview`. */
export const ENCODINGS = {
  "utf-8": "utf-8",
  cp1252: "windows-1252",
  cp1250: "windows-1250",
  cp1251: "windows-1251",
  cp1253: "windows-1253",
  cp1254: "windows-1254",
  cp1255: "windows-1255",
  cp1256: "windows-1256",
  cp932: "shift_jis",
  gb18030: "gb18030",
  cp949: "euc-kr",
  cp950: "big5",
};
const CARS = ["plate", "tag"];
/** A choice of one of these replaces the detected columns, unless they are chosen too. */
const ADDED_UP = [...CARS, "holder"];

/**
 * @param {import("../app/state.js").Values} values Those of `optionFields`.
 * @returns {Options}
 */
export function optionsOf({ group = "", replace, deny }) {
  return { group, replace: Boolean(replace), deny: Boolean(deny) };
}

/** @returns {Answers} */
export function noAnswers() {
  return { ...optionsOf({}), dates: "", encoding: "", columns: new Map(), words: new Map() };
}

/**
 * The answers as arguments of `list_preview`.
 * @param {Answers} answers
 */
export function argumentsOf({ columns, words, dates, encoding, ...options }) {
  return {
    ...options,
    dates: dates || null,
    encoding: encoding || null,
    columns: [...columns].map(([name, meaning]) => `${meaning}=${name}`).join("\n") || null,
    words: [...words].map(([word, { meaning }]) => `${word}=${meaning}`).join("\n") || null,
  };
}

/**
 * @param {Answers} answers
 * @param {Question} question
 * @param {Question["answers"][number]} answer
 */
export function takeAnswer(answers, { column, values, reason }, answer) {
  const { option, meaning, others } = answer;
  const subject = answer.column ?? answer.word ?? "";
  if (option === "column") for (const it of [...others, subject]) answers.columns.set(it, meaning);
  else if (option === "word") {
    const word = { meaning, text: values[0] ?? subject, column };
    answers.words.set(subject, column === null ? { ...word, reason } : word);
  } else if (option === "deny") Object.assign(answers, { deny: true, replace: false });
  else answers[option] = meaning;
}

/**
 * @param {"means" | "word" | "dates" | "encoding"} kind `means`: the field of a column.
 * @param {string} value
 */
export function valueText(kind, value) {
  return lookUp(`import.${kind}.${value || "none"}`) ?? value;
}

/** @param {Header[number]} column */
export function columnName({ column, name }) {
  return name || t("import.column", { column });
}

/** @param {Word} word */
function wordName({ text, column }) {
  const mark = column === null ? lookUp(`import.mark.${text}`) : undefined;
  return mark ?? (text ? t("import.quoted", { text }) : t("import.empty"));
}

/**
 * How the file is read, in one line.
 * @param {Answers} answers
 * @param {Header} header
 */
export function readingText({ words, dates }, header) {
  const unused = header.filter((it) => it.meaning === "ignore").map(columnName);
  const parts = [
    ...header
      .filter((it) => it.meaning && it.meaning !== "ignore")
      .map((it) => `${columnName(it)}: ${valueText("means", it.meaning ?? "")}`),
    ...[...words.values()].map((it) => `${wordName(it)}: ${valueText("word", it.meaning)}`),
    dates && valueText("dates", dates),
    unused.length > 0 && t("import.unused", { columns: unused.join(", ") }),
  ];
  return parts.filter(Boolean).join(" · ");
}

/** @param {Options} options */
export function optionFields({ group, replace, deny }) {
  const placeholder = t("plates.group.example");
  return [
    field(t("import.group"), { name: "group", value: group, placeholder, required: replace }),
    choice(t("import.replace"), { name: "replace", checked: replace }, t("import.replace.hint")),
    choice(t("import.deny"), { name: "deny", checked: deny }),
  ];
}

/**
 * Gives a column a field. Another column loses that field only if it cannot have two.
 * @param {Answers} answers
 * @param {Header} header
 * @param {string} column
 * @param {string} meaning
 */
function chooseColumn({ columns }, header, column, meaning) {
  const isRepeatable = [...LIST_FIELDS_REPEATABLE, "ignore"].includes(meaning);
  const related = CARS.includes(meaning) ? CARS : [meaning];
  for (const other of header) {
    const present = columns.get(other.column) ?? other.meaning ?? "";
    if (!related.includes(present)) continue;
    if (ADDED_UP.includes(present)) columns.set(other.column, present);
    if (!isRepeatable) columns.delete(other.column);
  }
  columns.set(column, meaning);
}

/**
 * A list of meanings for every column and every answered word, the dates and the encoding.
 * @param {Answers} answers
 * @param {Header} header
 * @param {() => unknown} onChange
 */
export function meaningFields(answers, header, onChange) {
  /**
   * A list that shows `present`, even after the user has chosen another value.
   * @param {Parameters<typeof valueText>[0]} kind
   * @param {string} present
   * @param {string[]} values
   * @param {(value: string) => unknown} take
   */
  const list = (kind, present, values, take) => {
    const options = values.map((value) => {
      const selected = value === present;
      return h("option", { key: `${value} ${selected}`, value, selected }, valueText(kind, value));
    });
    const oninput = (/** @type {Event} */ event) => {
      take(/** @type {HTMLSelectElement} */ (event.target).value);
      onChange();
    };
    return h("select", { oninput, class: kind === "means" && !present && "unclear" }, options);
  };
  const columns = header.map((it) => {
    const present = answers.columns.get(it.column) ?? it.meaning ?? "";
    const fields = [...(present ? [] : [""]), "ignore", ...LIST_FIELDS];
    const take = (/** @type {string} */ field) => chooseColumn(answers, header, it.column, field);
    return labelled(columnName(it), list("means", present, fields, take), it.example);
  });
  const words = [...answers.words.values()].map((word) => {
    const take = (/** @type {string} */ meaning) => Object.assign(word, { meaning });
    return labelled(wordName(word), list("word", word.meaning, ["allow", "deny", "ignore"], take));
  });
  const forms = /** @type {const} */ (["dates", "encoding"]).map((kind) => {
    const values = ["", ...(kind === "dates" ? DATE_ORDERS : Object.keys(ENCODINGS))];
    const take = (/** @type {string} */ value) => Object.assign(answers, { [kind]: value });
    return labelled(t(`import.${kind}`), list(kind, answers[kind], values, take));
  });
  return h("div.fields", {}, columns, words, forms);
}
