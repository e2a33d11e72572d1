/** Importing known plates: the node reads the file, and nothing changes before the preview. */

import { RequestError } from "../api/client.js";
import { run } from "../app/actions.js";
import { h } from "../app/dom.js";
import { state, update } from "../app/state.js";
import { errorText, remarks, remarksIn, technical, translated } from "../text/problems.js";
import { t } from "../text/translate.js";
import { actionButton, field } from "../widgets/controls.js";
import { openDialog } from "../widgets/dialog.js";
import { banner } from "../widgets/panels.js";
import { meaningFields, optionFields, optionsOf, readingText } from "./import-answers.js";
import { remembersAny } from "./import-memory.js";
import { questionView } from "./import-question.js";
import { startReading } from "./import-reading.js";
import { SHOWN, send, sparing } from "./import-requests.js";
import { changesView, outcomesView } from "./plate-changes.js";

/** @typedef {import("../api/documents.js").ListPreview} ListPreview */
/** @typedef {import("./import-reading.js").Reading} Reading */

export function openImportDialog() {
  /** @type {File | undefined} */
  let file;
  /** @param {boolean} isAsked Otherwise the preview opens only for a remembered header. */
  const open = async (isAsked) => {
    const chosen = file;
    if (!chosen) return;
    const reading = await startReading(chosen);
    const options = optionsOf(dialog?.values ?? {});
    const hasOptions = Object.values(options).some(Boolean);
    if (!isAsked && (!reading.memory || hasOptions)) return;
    if (hasOptions) Object.assign(reading.answers, options);
    if (hasOptions || reading.memory) await reading.read();
    if (state.dialog === dialog && file === chosen) openStep(reading);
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
 * Shows the next question about the file, or else its preview. Every answer can be changed in both.
 * Each step is a dialog of its own, so that it opens at its top.
 * @param {Reading} reading
 */
function openStep(reading) {
  const { answers } = reading;
  /** Once open, the fields stay open. */
  let showsFields = false;
  let progress = "";
  /** @param {() => unknown} action */
  const stepAfter = async (action) => {
    await action();
    if (state.dialog === dialog) openStep(reading);
  };
  /** @type {StepButton} */
  const stepButton = (label, action) => actionButton(label, label, () => stepAfter(action));
  const onChange = () => run(crypto.randomUUID(), () => reading.change());
  const onOptions = () => {
    Object.assign(answers, optionsOf(dialog?.values ?? {}));
    onChange();
  };
  const body = () => {
    if (progress) return h("p", { role: "status" }, progress);
    const { found, error, questions, header, memory } = reading;
    const [question] = questions;
    const skipAll = () => {
      for (const it of questions) reading.skipped.add(it.reason);
    };
    showsFields ||= Boolean(error) || question?.answers.length === 0;
    const fields = [
      meaningFields(answers, header, onChange),
      h("div.stack", { onchange: onOptions }, optionFields(answers)),
      h("p.soft.small", {}, t("import.remembers")),
    ];
    return [
      error &&
        h(
          "div",
          { key: "error", tabindex: -1, autofocus: true },
          banner("bad", refusalText(error)),
        ),
      question ? questionView(question, reading) : found && previewView(found, reading, stepButton),
      questions.length > 1 &&
        reading.maySkip &&
        h("div", { key: "skip" }, stepButton(t("import.skip_all"), skipAll)),
      (memory || error) &&
        h(
          "div.row",
          { key: "memory" },
          memory && h("p.small", {}, t("import.remembered")),
          stepButton(t("import.forget"), () => reading.forget()),
        ),
      h(
        "details",
        { key: "answers", open: showsFields },
        h("summary", {}, t("import.answers")),
        h("div.stack", {}, fields),
      ),
      found && !question && changesView(found),
    ];
  };
  const goesOn = (/** @type {number} */ done) => {
    progress = t("import.progress", { done, total: reading.found?.changes.length });
    update();
    return state.dialog === dialog;
  };
  const submit = async (/** @type {import("../app/state.js").Values} */ values) => {
    if (!reading.isReady) return stepAfter(() => reading.answer(values.answer));
    // The rows name entries by their values, which may have changed since the preview.
    const shown = JSON.stringify(reading.found?.changes);
    await reading.read();
    const { found } = reading;
    if (!found) return stepAfter(() => undefined);
    if (!reading.isReady || JSON.stringify(found.changes) !== shown)
      throw new RequestError(0, { code: "usage", reason: t("import.outdated") });
    await reading.remember();
    await send(found, goesOn).finally(() => {
      progress = "";
    });
  };
  openDialog({
    title: reading.name,
    body,
    style: "large",
    submit,
    get confirm() {
      const { found, questions, isReady } = reading;
      if (!found || !isReady) return t(questions.length > 0 ? "import.next" : "import.preview");
      if (sparing(found)) return t("import.confirm.sparing");
      return t(answers.replace ? "import.confirm.replace" : "plates.import");
    },
  });
  const { dialog } = state;
}

/** @typedef {(label: string, action: () => unknown) => import("../app/dom.js").Child} StepButton */

/**
 * The file was readable without answers, so they are the cause of a refusal.
 * @param {RequestError} error
 */
function refusalText(error) {
  if (error.code !== "usage") return errorText(error);
  const known = translated(error.remark);
  return [known ?? t("import.misfit"), !known && technical([error.message, error.hint])];
}

/**
 * @param {ListPreview} preview
 * @param {Reading} reading
 * @param {StepButton} stepButton
 */
function previewView(preview, reading, stepButton) {
  const { held_removals: count, questions, plates } = preview;
  const { group, replace } = reading.answers;
  const warnings = remarksIn(preview).filter(({ code }) => !SHOWN.includes(code));
  const confirmRemovals = () => Object.assign(reading, { maxRemovals: count }).read();
  const askAgain = () => Object.assign(reading, { skipped: new Set(), step: 0 });
  const title = t(plates > 0 ? "import.outcomes" : "import.nothing");
  return [
    h("h3.step", { key: "preview", tabindex: -1, autofocus: true }, title),
    count > 0 &&
      banner("warn", [
        h("p", {}, h("b", {}, t("import.held", { count, group })), " ", t("import.held.hint")),
        h("div.buttons.held", {}, stepButton(t("import.held.confirm"), confirmRemovals)),
      ]),
    outcomesView(preview),
    questions.length > 0 && h("div", { key: "ask" }, stepButton(t("import.ask_again"), askAgain)),
    warnings.length > 0 && banner("warn", remarks(warnings)),
    !sparing(preview) && h("p", {}, replace ? t("import.replaces", { group }) : t("import.kept")),
    h("p.soft.small", {}, t("import.read", { how: readingText(reading.answers, preview.header) })),
  ];
}
