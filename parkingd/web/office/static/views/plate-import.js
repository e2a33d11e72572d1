/** Importing known plates: the node reads the file, and nothing changes before the preview. */

import { post, RequestError } from "../api/client.js";
import { run } from "../app/actions.js";
import { h } from "../app/dom.js";
import { state, update } from "../app/state.js";
import { errorText, remarkOf, remarks, remarksIn } from "../text/problems.js";
import { t } from "../text/translate.js";
import { field } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { banner } from "../widgets/panels.js";
import {
  argumentsOf,
  meaningFields,
  noAnswers,
  optionFields,
  optionsOf,
  questionView,
  takeAnswer,
} from "./import-answers.js";
import { forget, recall, remember, remembersAny } from "./import-memory.js";
import { SHOWN, send } from "./import-requests.js";
import { tableView } from "./import-table.js";
import { changesView, leftOutView } from "./plate-changes.js";

/** @typedef {import("../api/documents.js").ListPreview} ListPreview */
/** @typedef {import("./import-answers.js").Answers} Answers */
/** @typedef {{name: string, file: string}} Upload The content is in base64. */

const FILE_BYTES_MAX = 1024 * 1024;

export function openImportDialog() {
  /** @type {File | undefined} */
  let file;
  const hasOptions = () => Object.values(optionsOf(dialog?.values ?? {})).some(Boolean);
  /** @param {boolean} isAsked Otherwise the preview opens only for a remembered header. */
  const open = async (isAsked) => {
    const chosen = file;
    if (!chosen) return;
    const upload = await uploadOf(chosen);
    const header = remembersAny() ? await headerOf(upload) : [];
    const remembered = await recall(header);
    if (state.dialog !== dialog || file !== chosen) return;
    if (!isAsked && (!remembered || hasOptions())) return;
    const answers = remembered ?? noAnswers();
    if (hasOptions()) {
      const options = optionsOf(dialog?.values ?? {});
      Object.assign(answers, options, { dates: options.dates || answers.dates });
    }
    await openPreview(upload, header, answers, Boolean(remembered));
  };
  const onchange = (/** @type {Event} */ event) => {
    file = /** @type {HTMLInputElement} */ (event.target).files?.[0];
    // The button reports an error, if the user goes on with this file.
    if (remembersAny())
      run(
        crypto.randomUUID(),
        () => open(false),
        () => undefined,
      );
  };
  openDialog({
    title: t("import.title"),
    body: (values) => [
      field(
        t("import.file"),
        { type: "file", required: true, autofocus: true, onchange },
        t("import.file.hint"),
      ),
      optionFields(optionsOf(values)),
    ],
    confirm: t("import.preview"),
    submit: () => open(true),
  });
  const { dialog } = state;
}

/**
 * With an order of dates, and nothing to replace, every readable file gives its header.
 * @param {Upload} upload
 */
async function headerOf(upload) {
  return (await post("list_preview", { ...upload, dates: "day-first" })).header ?? [];
}

/** @param {File} file */
async function uploadOf(file) {
  if (file.size > FILE_BYTES_MAX) throw new RequestError(413, { code: "too_large" });
  const bytes = new Uint8Array(await file.arrayBuffer());
  const content = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
  return { name: file.name, file: content };
}

/**
 * Shows the next question about the file, or else its changes. Every answer can be changed in both.
 * @param {Upload} upload
 * @param {ListPreview["header"]} header
 * @param {Answers} answers
 * @param {boolean} isRemembered
 * @returns {Promise<void>}
 */
async function openPreview(upload, header, answers, isRemembered) {
  /** @type {ListPreview | undefined} Undefined if the file is refused. */
  let found;
  /** @type {import("../app/dom.js").Child} */
  let refusal;
  /** Once open, the fields stay open. */
  let showsFields = false;
  let progress = "";
  let requestCount = 0;
  const question = () => found?.question;
  const reread = async () => {
    requestCount += 1;
    const own = requestCount;
    try {
      const answer = await post("list_preview", { ...upload, ...argumentsOf(answers) });
      if (own !== requestCount) return;
      [found, refusal, header] = [answer, undefined, answer.header ?? header];
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      if (header.length === 0) header = await headerOf(upload);
      if (own === requestCount) [found, refusal, showsFields] = [undefined, errorText(error), true];
    }
  };
  const onChange = () => run(crypto.randomUUID(), reread);
  const onOptions = () => {
    Object.assign(answers, optionsOf(dialog?.values ?? {}));
    onChange();
  };
  const onForget = async () => {
    await forget(header);
    await openPreview(upload, header, noAnswers(), false);
  };
  const body = () => {
    if (progress) return h("p", { role: "status" }, progress);
    const asked = question();
    const forgetButton = h("button", { type: "button", onclick: onForget }, t("import.forget"));
    const fields = [
      meaningFields(answers, header, found?.table?.columns ?? [], onChange),
      h("div.stack", { onchange: onOptions }, optionFields(answers)),
      h("p.soft.small", {}, t("import.remembers")),
    ];
    return [
      refusal && banner("bad", refusal),
      asked ? questionView(asked, header) : found && summaryView(found, answers),
      isRemembered &&
        h("div.row", { key: "memory" }, h("p.small", {}, t("import.remembered")), forgetButton),
      h(
        "details",
        { key: "answers", open: showsFields },
        h("summary", {}, t("import.answers")),
        h("div.stack", {}, fields),
      ),
      found && !asked && resultView(found),
    ];
  };
  const goesOn = (/** @type {number} */ done) => {
    progress = t("import.progress", { done, total: found?.changes.length });
    update();
    return state.dialog === dialog;
  };
  const isReady = () => !question() && Boolean(found?.plates || found?.items.length);
  const submit = async (/** @type {import("../app/state.js").Values} */ values) => {
    const asked = question();
    if (asked) takeAnswer(answers, asked, Number(values.answer));
    if (!isReady()) return openPreview(upload, header, answers, isRemembered);
    // The rows name entries by their values, which may have changed since the preview.
    const shown = JSON.stringify(found?.changes);
    await reread();
    if (!found || question() || JSON.stringify(found.changes) !== shown)
      throw new RequestError(0, { code: "usage", reason: t("import.outdated") });
    await remember(header, answers);
    await send(found, goesOn).finally(() => {
      progress = "";
    });
  };
  const previous = state.dialog;
  await reread();
  if (state.dialog !== previous) return;
  openDialog({
    title: upload.name,
    body,
    style: "large",
    submit,
    get confirm() {
      if (!isReady()) return t("import.preview");
      return t(answers.replace ? "import.confirm.replace" : "plates.import");
    },
  });
  const { dialog } = state;
}

/**
 * @param {ListPreview} preview
 * @param {Answers} answers
 */
function summaryView(preview, { group, replace }) {
  const { plates, blocked, table, without_car: withoutCar } = preview;
  const total = t(plates > 0 ? "import.found" : "import.nothing", { count: plates });
  return [
    h(
      "p",
      {},
      h("b", {}, total),
      blocked > 0 && ` ${t("import.blocked", { count: blocked })}`,
      withoutCar > 0 && ` ${t("import.without_car", { count: withoutCar })}`,
      " ",
      replace ? h("b", {}, t("import.replaces", { group })) : t("import.kept"),
    ),
    table && tableView(table),
  ];
}

/** @param {ListPreview} preview */
function resultView(preview) {
  const warnings = remarksIn(preview).filter(({ code }) => !SHOWN.includes(code));
  return [
    warnings.length > 0 && banner("warn", remarks(warnings)),
    leftOutView(preview.left_out.filter((row) => remarkOf(row).code !== "no_car")),
    changesView(preview),
  ];
}
