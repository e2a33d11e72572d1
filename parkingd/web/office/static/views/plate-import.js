/** Importing known plates: the node reads the file, and nothing changes before the preview. */

import { post, RequestError } from "../api/client.js";
import { showDone } from "../app/actions.js";
import { h } from "../app/dom.js";
import { sentence } from "../text/problems.js";
import { lookUp, t } from "../text/translate.js";
import { choice, field, select } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { banner, empty, table } from "../widgets/panels.js";
import { hasExpired, validityText, withoutEmpty } from "./plate-form.js";

/** @typedef {import("../api/documents.js").ListedPlate} ListedPlate */
/** @typedef {import("../api/documents.js").ListPreview} ListPreview */
/** @typedef {{name: string, columns?: string, words?: string}} Reading Arguments of the preview. */

const FILE_BYTES_MAX = 1024 * 1024;
const PREVIEW_ROWS = 8;
/** This many of the longest rows fit into one request. */
const BATCH_ROWS = 50;

/** @returns {import("../widgets/panels.js").Column<ListedPlate>[]} */
export function entryColumns() {
  return [
    {
      title: t("plates.group"),
      cell: (entry) =>
        entry.access === "deny" ? h("b.bad", {}, t("plates.blocked")) : entry.group,
    },
    {
      title: t("plates.validity"),
      cell: (entry) => h("span", { class: hasExpired(entry) && "badge" }, validityText(entry)),
    },
    { title: t("plates.note"), cell: (entry) => entry.reason, style: "wide soft" },
  ];
}

export function openImportDialog() {
  /** @type {File | undefined} */
  let file;
  const onchange = (/** @type {Event} */ event) => {
    file = /** @type {HTMLInputElement} */ (event.target).files?.[0];
  };
  openDialog({
    title: t("import.title"),
    body: () => [
      field(
        t("import.file"),
        { type: "file", required: true, autofocus: true, onchange },
        t("import.file.hint"),
      ),
      field(t("import.group"), { name: "group", placeholder: t("plates.group.example") }),
      select(t("import.dates"), "dates", [
        ["", t("import.dates.detect")],
        ["day-first", t("import.dates.dmy")],
        ["month-first", t("import.dates.mdy")],
      ]),
      choice(t("import.deny"), { name: "deny" }),
    ],
    confirm: t("import.preview"),
    submit: async ({ deny, ...values }) => {
      if (!file) return;
      if (file.size > FILE_BYTES_MAX) throw new RequestError(413, { code: "too_large" });
      const args = { ...withoutEmpty(values), deny: Boolean(deny), file: await base64(file) };
      await preview({ ...args, name: file.name });
    },
  });
}

/** @param {Reading} args */
async function preview(args) {
  const found = await post("list_preview", args);
  if (found.question) openQuestion(args, found.question);
  else openPreview(args.name, found);
}

/**
 * Asks what the node will not guess, and reads the file again with the answer.
 * @param {Reading} args
 * @param {import("../api/documents.js").Question} question
 */
function openQuestion(args, { reason, answers }) {
  const options = answers.map(({ column, word, meaning, example }, value) => {
    const values = { name: column ?? word ?? "", meaning: meaningText(meaning) };
    const label = t(column === null ? "import.word" : "import.column", values);
    return choice(label, { type: "radio", name: "answer", value, required: true }, example);
  });
  openDialog({
    title: args.name,
    body: () => [
      h("p", {}, t("import.question")),
      options,
      h("p.soft.small", { lang: "en" }, sentence(reason)),
    ],
    confirm: t("import.preview"),
    submit: ({ answer }) => {
      const { column, word, meaning } = answers[Number(answer)] ?? {};
      return column
        ? preview({ ...args, columns: `${args.columns ?? ""}${meaning}=${column}\n` })
        : preview({ ...args, words: `${args.words ?? ""}${word}=${meaning}\n` });
    },
  });
}

/** @param {string} meaning The field of a column, or the meaning of a word. */
function meaningText(meaning) {
  return lookUp(`import.means.${meaning}`) ?? meaning;
}

/** @param {File} file */
async function base64(file) {
  const bytes = new Uint8Array(await file.arrayBuffer());
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
}

/**
 * @param {string} title
 * @param {ListPreview} preview
 */
function openPreview(title, { items, columns, unused, left_out: failed, warnings }) {
  const read = Object.entries(columns).map(([what, name]) => `${name} → ${meaningText(what)}`);
  const blocked = items.filter((entry) => entry.access === "deny").length;
  const failures = failed
    .slice(0, PREVIEW_ROWS)
    .map((row) => h("p.small", {}, t("import.line", row)));
  const body = () => [
    h(
      "p",
      {},
      h("b", {}, t("import.found", { count: items.length })),
      blocked > 0 && ` ${t("import.blocked", { count: blocked })}`,
      ` ${t("import.kept")}`,
    ),
    read.length > 0 &&
      h(
        "p.soft.small",
        {},
        t("import.columns", { columns: read.join(", ") }),
        unused.length > 0 && ` ${t("import.unused", { columns: unused.join(", ") })}`,
      ),
    items.length === 0
      ? empty("list", t("import.nothing"))
      : table(
          [
            { title: t("plates.plate"), cell: (entry) => h("bdi.plate", {}, entry.plate) },
            ...entryColumns(),
          ],
          items.slice(0, PREVIEW_ROWS),
          (entry) => entry.plate,
        ),
    items.length > PREVIEW_ROWS &&
      h("p.soft.small", {}, t("import.further", { count: items.length - PREVIEW_ROWS })),
    failed.length > 0 &&
      banner("warn", [h("b", {}, t("import.failed", { count: failed.length })), failures]),
    warnings.map((warning) => banner("warn", h("p.small", { lang: "en" }, warning))),
  ];
  const confirm = t("import.confirm", { count: items.length });
  openDialog({
    title,
    body,
    style: "large",
    ...(items.length > 0 && { confirm, submit: () => send(items) }),
  });
}

/**
 * After a failure the whole import can be repeated: unchanged entries are skipped.
 * @param {ListedPlate[]} entries
 */
async function send(entries) {
  const total = { accepted: 0, skipped: 0 };
  const warnings = [];
  for (let first = 0; first < entries.length; first += BATCH_ROWS) {
    const answer = await post("list_rows", {
      rows: entries.slice(first, first + BATCH_ROWS).map(withoutEmpty),
    });
    total.accepted += answer.accepted;
    total.skipped += answer.skipped;
    warnings.push(...answer.warnings, ...answer.failed.map((row) => row.reason));
  }
  showDone(t("import.done", total), { warnings: [...new Set(warnings)].slice(0, PREVIEW_ROWS) });
}
