/** Importing known plates: the node reads the file, and nothing changes before the preview. */

import { DATE_ORDERS } from "../api/choices.js";
import { change, post, RequestError } from "../api/client.js";
import { run, showError, showRemarks } from "../app/actions.js";
import { h } from "../app/dom.js";
import { state, update } from "../app/state.js";
import { remarkOf, remarks, remarksIn, technical } from "../text/problems.js";
import { lookUp, t } from "../text/translate.js";
import { choice, field, select } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { banner } from "../widgets/panels.js";
import { changesView, leftOutView } from "./plate-changes.js";

/** @typedef {import("../api/documents.js").ListPreview} ListPreview */
/** @typedef {{name: string, replace: boolean, columns?: string, words?: string}} Reading */

const FILE_BYTES_MAX = 1024 * 1024;
/** This many of the longest rows, and all periods of one more plate, fit into one request. */
const BATCH_ROWS = 30;
/** The preview has shown these warnings in its own way. */
const SHOWN = [
  "unused_columns",
  "schedule_zone",
  "denial_lifted",
  "access_shortened",
  "details_replaced",
];

export function openImportDialog() {
  /** @type {File | undefined} */
  let file;
  const onchange = (/** @type {Event} */ event) => {
    file = /** @type {HTMLInputElement} */ (event.target).files?.[0];
  };
  openDialog({
    title: t("import.title"),
    body: ({ replace }) => [
      field(
        t("import.file"),
        { type: "file", required: true, autofocus: true, onchange },
        t("import.file.hint"),
      ),
      field(t("import.group"), {
        name: "group",
        placeholder: t("plates.group.example"),
        required: Boolean(replace),
      }),
      choice(t("import.replace"), { name: "replace" }, t("import.replace.hint")),
      select(t("import.dates"), "dates", [
        ["", t("import.dates.detect")],
        ...DATE_ORDERS.map((it) => /** @type {[string, string]} */ ([it, t(`import.dates.${it}`)])),
      ]),
      choice(t("import.deny"), { name: "deny" }),
    ],
    confirm: t("import.preview"),
    submit: async ({ deny, replace, group, dates }) => {
      if (!file) return;
      if (file.size > FILE_BYTES_MAX) throw new RequestError(413, { code: "too_large" });
      const args = { group, dates: dates || null, deny: Boolean(deny), file: await base64(file) };
      await preview({ ...args, name: file.name, replace: Boolean(replace) });
    },
  });
}

/** @param {Reading} args */
async function preview(args) {
  const { dialog } = state;
  const found = await post("list_preview", args);
  if (state.dialog !== dialog) return;
  if (found.question) openQuestion(args, found.question);
  else openPreview(args, found);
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
    body: () => [h("p", {}, t("import.question")), options, technical([reason])],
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
 * @param {Reading} args
 * @param {ListPreview} found
 */
function openPreview(args, found) {
  const offered = Object.entries(found.offered);
  const cars = Object.entries(found.car_columns ?? {}).map(([name, use]) => `${use}=${name}\n`);
  let reading = args;
  let progress = "";
  const reread = async () => {
    const sent = reading;
    const answer = await post("list_preview", sent);
    if (sent === reading) found = answer;
  };
  const onchange = () => {
    const chosen = offered.map(([name], index) => `${dialog?.values[index]}=${name}\n`);
    if (chosen.some((it) => /^(plate|tag)=/.test(it))) chosen.unshift(...cars);
    reading = { ...args, columns: (args.columns ?? "") + chosen.join("") };
    run(crypto.randomUUID(), reread);
  };
  /** @type {[string, string][]} */
  const uses = ["ignore", "holder", "reason", "plate", "tag"].map((use) => [use, meaningText(use)]);
  const choices = offered.map(([name, use], index) => select(name, String(index), uses, use));
  const body = () => {
    if (progress) return h("p", { role: "status" }, progress);
    const { items, columns } = found;
    const read = Object.entries(columns).map(([what, name]) => `${name} → ${meaningText(what)}`);
    const plates = (/** @type {typeof items} */ rows) => new Set(rows.map((it) => it.plate)).size;
    const blocked = plates(items.filter((entry) => entry.access === "deny"));
    const warnings = remarksIn(found).filter(({ code }) => !SHOWN.includes(code));
    return [
      h(
        "p",
        {},
        h(
          "b",
          {},
          t(items.length > 0 ? "import.found" : "import.nothing", { count: plates(items) }),
        ),
        blocked > 0 && ` ${t("import.blocked", { count: blocked })}`,
        !args.replace && ` ${t("import.kept")}`,
      ),
      read.length > 0 && h("p.soft.small", {}, t("import.columns", { columns: read.join(", ") })),
      choices.length > 0 && [h("b", {}, t("import.unused")), h("div.pair", { onchange }, choices)],
      warnings.length > 0 && banner("warn", remarks(warnings)),
      leftOutView(found.left_out),
      changesView(found),
    ];
  };
  const goesOn = (/** @type {number} */ done) => {
    progress = t("import.progress", { done, total: found.changes.length });
    update();
    return state.dialog === dialog;
  };
  const submit = async () => {
    // The rows hold whole periods, so an old preview would undo what was changed since.
    const shown = JSON.stringify(found.changes);
    await reread();
    if (JSON.stringify(found.changes) !== shown)
      throw new RequestError(0, { code: "usage", reason: t("import.outdated") });
    await send(found, goesOn).finally(() => {
      progress = "";
    });
  };
  const isUsable = found.items.length + offered.length > 0;
  const confirm = t(args.replace ? "import.confirm.replace" : "plates.import");
  openDialog({ title: args.name, body, style: "large", ...(isUsable && { confirm, submit }) });
  const { dialog } = state;
}

/**
 * The rows of each request. All periods of one plate are in the same request.
 * @param {ListPreview["changes"]} changes
 */
function batchesOf(changes) {
  const batches = [];
  /** @type {ListPreview["items"]} */
  let rows = [];
  for (const { plate, after } of changes) {
    rows.push(...after.map((period) => ({ plate, ...period })));
    if (rows.length >= BATCH_ROWS) {
      batches.push(rows);
      rows = [];
    }
  }
  if (rows.length > 0) batches.push(rows);
  return batches;
}

/**
 * Sends an import. After a failure the whole import can be repeated: unchanged entries are skipped.
 * @param {ListPreview} preview
 * @param {(done: number) => boolean} goesOn Asked before each request.
 */
async function send({ items, changes, removals, unchanged }, goesOn) {
  const inFile = new Set(items.map((item) => item.plate));
  const writes = changes.filter(({ plate }) => inFile.has(plate));
  const dropped = new Set(changes.map((it) => it.plate).filter((plate) => !inFile.has(plate)));
  const total = { accepted: 0, removed: 0, unchanged };
  const warnings = new Map();
  const requests = removals.map((removal) => async () => {
    await change("list_remove", removal);
    if (dropped.delete(removal.plate)) total.removed += 1;
  });
  for (const rows of batchesOf(writes)) {
    requests.push(async () => {
      const answer = await post("list_rows", { rows });
      const saved = new Set(rows.map((row) => row.plate));
      for (const { line } of answer.failed) saved.delete(rows[line - 1]?.plate ?? "");
      total.accepted += saved.size;
      for (const remark of [...answer.failed.map(remarkOf), ...remarksIn(answer)])
        if (!SHOWN.includes(remark.code)) warnings.set(remark.text, remark);
    });
  }
  for (const request of requests) {
    if (!goesOn(total.accepted + total.removed)) return showError(t("import.stopped", total));
    await request();
  }
  showRemarks(t("import.done", total), [...warnings.values()].slice(0, 8));
}
