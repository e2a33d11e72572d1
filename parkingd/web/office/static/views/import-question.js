/** One of the node's questions about a file of known plates, in the words of an office. */

import { h } from "../app/dom.js";
import { technical } from "../text/problems.js";
import { lookUp, t } from "../text/translate.js";
import { choice } from "../widgets/controls.js";
import { columnName, ENCODINGS, valueText } from "./import-answers.js";
import { plateList, platesIn } from "./plate-changes.js";

/** @typedef {import("../api/documents.js").ListQuestion} Question */
/** @typedef {import("./import-reading.js").Reading} Reading */

/** Matches a cell with a byte that is not ASCII, in a text with one character for each byte. */
const FOREIGN_CELL = /[^,;\t"]{0,20}[\x80-\xff][^,;\t"\r]{0,20}/;

/**
 * The answer that is chosen has its index as the value of the field `answer`. Skipping has none.
 * @param {Question} question
 * @param {Reading} reading
 */
export function questionView(question, reading) {
  const { kind, values, answers, reason } = question;
  const radio = { type: "radio", name: "answer", required: true };
  const cell = kind === "encoding" ? foreignCell(question, reading.content) : undefined;
  const options = answers.map((answer, value) => {
    const { option, column, meaning } = answer;
    const own = reading.header.find((it) => it.column === column);
    const example = kind === "cars" && option === "column" ? own?.example : undefined;
    const hint = cell ? new TextDecoder(ENCODINGS[meaning]).decode(cell) : example;
    return choice(answerText(kind, answer, own), { ...radio, value }, hint);
  });
  const cells = values.map((it) => h("li", {}, it ? h("bdi", {}, it) : t("import.empty")));
  const count = { number: reading.step + 1, total: reading.step + reading.questions.length };
  return h(
    "div.stack",
    { key: reason, role: "radiogroup", "aria-labelledby": "question" },
    h("p.soft", {}, t("import.question", count)),
    h("h3.step", { id: "question", tabindex: -1, autofocus: true }, questionText(question)),
    kind === "column" &&
      cells.length > 0 && [h("p", {}, t("import.rarest")), h("ul.chips.cells", {}, cells)],
    question.lines.length > 0 && rowsView(question, reading),
    options,
    reading.maySkip && choice(t("import.answer.skip"), { ...radio, value: "skip" }),
    (kind === "cars" || (kind === "column" && cells.length > 0)) &&
      h("p.soft.small", {}, t("import.other_field")),
    technical([reason]),
  );
}

/** @param {Question} question */
function questionText({ kind, column, values: [text = ""], lines }) {
  const name = /^\d+$/.test(column ?? "") ? `${column}` : t("import.quoted", { text: `${column}` });
  if (kind === "column" && lines.length > 0) return t("import.ask.surplus", { name });
  if (kind === "word" && !text) return t("import.ask.empty", { name });
  const ofMark = kind === "mark" ? lookUp(`import.ask.mark.${text}`) : undefined;
  return ofMark ?? t(`import.ask.${kind}`, { name, text });
}

/**
 * @param {Question["kind"]} kind
 * @param {Question["answers"][number]} answer
 * @param {Reading["header"][number]} [column] The one that the answer is about.
 */
function answerText(kind, answer, column) {
  const { option, meaning } = answer;
  if (option === "dates" || option === "encoding") return valueText(option, meaning);
  if (kind === "blocks") return t(`import.answer.blocks.${option === "deny" ? "yes" : "no"}`);
  if (kind === "cars" && option === "word")
    return t("import.answer.sheet", { name: `${answer.word}` });
  if (option === "word") return lookUp(`import.answer.word.${meaning}`) ?? meaning;
  const field = valueText("means", meaning);
  if (kind === "cars") return `${column ? columnName(column) : answer.column}: ${field}`;
  if (kind === "word" && meaning !== "ignore") return t("import.answer.any", { field });
  return lookUp(`import.answer.column.${meaning}`) ?? field;
}

/**
 * The rows that wait for the answer. A refused file has no plates to show.
 * @param {Question} question
 * @param {Reading} reading
 */
function rowsView({ lines, row_count: count, reason }, { found }) {
  // Each sheet counts its rows from 1, so the line alone does not identify a row.
  const rows = found?.left_out.filter((it) => it.reason.includes(reason)) ?? [];
  const more =
    count > lines.length ? ` ${t("plates.further", { count: count - lines.length })}` : "";
  return [
    h("p", {}, t("import.rows", { count, lines: lines.join(", ") + more })),
    plateList([...new Set(rows.flatMap(platesIn))]),
  ];
}

/**
 * The bytes of a cell that each encoding reads differently, if possible from the question's row.
 * @param {Question} question
 * @param {string} content
 */
function foreignCell({ lines: [line = 1] }, content) {
  const rows = content.split(/\r\n?|\n/);
  const row = [rows[line - 1] ?? "", ...rows].find((it) => FOREIGN_CELL.test(it));
  return Uint8Array.from(row?.match(FOREIGN_CELL)?.[0] ?? "", (it) => it.charCodeAt(0));
}
