/** What the user says about a file of known plates, and the controls for it. */

import { DATE_ORDERS, LIST_FIELDS, LIST_FIELDS_REPEATABLE } from "../api/choices.js";
import { h } from "../app/dom.js";
import { technical } from "../text/problems.js";
import { lookUp, t } from "../text/translate.js";
import { choice, field, labelled, select } from "../widgets/controls.js";

/** @typedef {import("../api/documents.js").ListPreview["header"]} Header */
/** @typedef {import("../api/documents.js").Question} Question */
/** @typedef {import("../api/documents.js").ListTable["columns"]} Lines */
/** @typedef {{group: string, replace: boolean, dates: string, deny: boolean}} Options */
/**
 * @typedef {object} Meanings
 * @property {Map<string, string>} columns The field of each column.
 * @property {Map<string, {meaning: string, column: string | null}>} words
 */
/** @typedef {Options & Meanings} Answers */

const CARS = ["plate", "tag"];
const STATUSES = ["access", "blocked"];
/** A choice of one of these replaces the detected columns, unless they are chosen too. */
const ADDED_UP = [...CARS, "holder", "reason"];

/**
 * @param {import("../app/state.js").Values} values Those of `optionFields`.
 * @returns {Options}
 */
export function optionsOf({ group = "", replace, dates = "", deny }) {
  return { group, replace: Boolean(replace), dates, deny: Boolean(deny) };
}

/** @returns {Answers} */
export function noAnswers() {
  return { ...optionsOf({}), columns: new Map(), words: new Map() };
}

/**
 * The answers as arguments of `list_preview`.
 * @param {Answers} answers
 */
export function argumentsOf({ columns, words, dates, ...options }) {
  return {
    ...options,
    dates: dates || null,
    columns: [...columns].map(([name, meaning]) => `${meaning}=${name}`).join("\n") || null,
    words: [...words].map(([word, { meaning }]) => `${word}=${meaning}`).join("\n") || null,
  };
}

/** @param {string} meaning The field of a column, or the meaning of a word. */
export function meaningText(meaning) {
  return lookUp(`import.means.${meaning}`) ?? meaning;
}

/** @param {string} meaning */
function wordMeaningText(meaning) {
  return meaning === "ignore" ? t("import.skip") : meaningText(meaning);
}

/** @param {string} word */
function wordText(word) {
  return word ? t("import.word", { word }) : t("import.word.empty");
}

/** @param {Options} options */
export function optionFields({ group, replace, dates, deny }) {
  /** @type {[string, string][]} */
  const orders = DATE_ORDERS.map((it) => [it, t(`import.dates.${it}`)]);
  const placeholder = t("plates.group.example");
  return [
    field(t("import.group"), { name: "group", value: group, placeholder, required: replace }),
    choice(t("import.replace"), { name: "replace", checked: replace }, t("import.replace.hint")),
    select(t("import.dates"), "dates", [["", t("import.dates.detect")], ...orders], dates),
    choice(t("import.deny"), { name: "deny", checked: deny }),
  ];
}

/**
 * @param {Question} question
 * @param {Header} header
 */
export function questionView({ reason, answers }, header) {
  const options = answers.map(({ column, word, meaning }, value) => {
    const label =
      column === null
        ? `${wordText(word ?? "")}: ${wordMeaningText(meaning)}`
        : t("import.column", { name: column, meaning: meaningText(meaning) });
    const example = CARS.includes(meaning)
      ? header.find((it) => it.column === column)?.example
      : "";
    return choice(label, { type: "radio", name: "answer", value, required: true }, example);
  });
  const text = h("p", {}, t("import.question"));
  return h("div.stack", { key: reason }, text, options, technical([reason]));
}

/**
 * @param {Answers} answers
 * @param {Question} question
 * @param {number} index
 */
export function takeAnswer(answers, question, index) {
  const answer = question.answers[index];
  if (!answer) return;
  const { column, word, meaning } = answer;
  if (column === null) answers.words.set(word ?? "", { meaning, column: question.column });
  else answers.columns.set(column, meaning);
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
    const present = columns.get(other.column) ?? other.meaning;
    if (!related.includes(present)) continue;
    if (ADDED_UP.includes(present)) columns.set(other.column, present);
    if (!isRepeatable) columns.delete(other.column);
  }
  columns.set(column, meaning);
}

/**
 * A list that shows `meaning`, even after the user has chosen another.
 * @param {string} meaning
 * @param {string[]} meanings
 * @param {(meaning: string) => string} text
 * @param {(meaning: string) => unknown} onChoice
 */
function meaningList(meaning, meanings, text, onChoice) {
  const options = meanings.map((value) => {
    const selected = value === meaning;
    return h("option", { key: `${value} ${selected}`, value, selected }, text(value));
  });
  const oninput = (/** @type {Event} */ event) =>
    onChoice(/** @type {HTMLSelectElement} */ (event.target).value);
  return h("select", { oninput }, options);
}

/**
 * The words that have an answer, and the other statuses with which cars may come in. They are
 * sorted, so that a word keeps its place when it gets an answer.
 * @param {Answers} answers
 * @param {Lines} lines
 */
function wordsOf(answers, lines) {
  const words = [...answers.words];
  for (const { column, values } of lines.filter((it) => STATUSES.includes(it.meaning)))
    for (const { value } of values)
      if (!words.some(([word]) => word.toLowerCase() === value.toLowerCase()))
        words.push([value, { meaning: "allow", column }]);
  return words.sort(([one], [other]) => one.localeCompare(other));
}

/**
 * A list of meanings for every column, and for each of `wordsOf`.
 * @param {Answers} answers
 * @param {Header} header
 * @param {Lines} lines
 * @param {() => unknown} onChange
 */
export function meaningFields(answers, header, lines, onChange) {
  const columns = header.map(({ column, name, meaning, example }) => {
    const present = answers.columns.get(column) ?? meaning;
    const list = meaningList(present, ["ignore", ...LIST_FIELDS], meaningText, (chosen) => {
      chooseColumn(answers, header, column, chosen);
      onChange();
    });
    return labelled(name || t("import.column.number", { column }), list, example);
  });
  const words = wordsOf(answers, lines).map(([word, { meaning, column }]) => {
    const list = meaningList(meaning, ["allow", "deny", "ignore"], wordMeaningText, (chosen) => {
      const isNew = !answers.words.has(word);
      answers.words.set(word, { meaning: chosen, column });
      // Only the words of a column of statuses are remembered for the next file.
      const own = header.find((it) => it.column === column);
      if (isNew && own && !own.has_statuses) answers.columns.set(own.column, own.meaning);
      onChange();
    });
    return labelled(wordText(word), list);
  });
  return h("div.fields", {}, columns, words);
}
