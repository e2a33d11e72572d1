/** Runs what a person has asked for, and reports the result. */

import { RequestError } from "../api/client.js";
import { refresh } from "../api/queries.js";
import { errorText, remarksIn } from "../text/problems.js";
import { t } from "../text/translate.js";
import { state, update } from "./state.js";
import { focusRefusedField } from "./validation.js";

const NOTICE_MS = 6000;

/**
 * Runs an action unless it is running already. Its success removes an earlier error. Then everything on the page is loaded again.
 * @param {string} id Identifies the action in `state.pending`.
 * @param {() => Promise<unknown>} action
 * @param {(text: import("./dom.js").Child) => void} [onError] By default, a notice shows the error.
 */
export async function run(id, action, onError = showError) {
  if (state.pending.has(id)) return;
  state.pending.add(id);
  update();
  const { notice } = state;
  try {
    await action();
    if (notice?.tone === "bad" && state.notice === notice) update({ notice: null });
  } catch (error) {
    if (!(error instanceof RequestError)) throw error;
    if (error.isReported && error.code === "no_answer") return;
    const isRefused = error.code === "usage" && error.status > 0;
    onError(
      errorText(error, isRefused ? focusRefusedField(error.remark?.values?.field) : undefined),
    );
  } finally {
    state.pending.delete(id);
    refresh();
  }
}

/**
 * Reports a success. A notice with warnings stays until it is dismissed.
 * @param {import("./dom.js").Child} text
 * @param {import("../api/types.js").Change} [answer]
 */
export function showDone(text, answer = {}) {
  if (answer.was_done)
    return update({ notice: { tone: "warn", text: t("click.done_before"), details: [] } });
  // The node notes a request that the page had to repeat, which need not concern anybody.
  const details = remarksIn(answer).filter(({ code }) => code !== "repeated");
  showRemarks(text, details);
}

/**
 * Reports a success whose warnings come from several answers or rows.
 * @param {import("./dom.js").Child} text
 * @param {import("../api/documents.js").Remark[]} details
 */
export function showRemarks(text, details) {
  /** @type {import("./state.js").Notice} */
  const notice = { tone: details.length > 0 ? "warn" : "good", text, details };
  update({ notice });
  if (details.length > 0) return;
  setTimeout(() => state.notice === notice && update({ notice: null }), NOTICE_MS);
}

/** @param {import("./dom.js").Child} text */
export function showError(text) {
  update({ notice: { tone: "bad", text, details: [] } });
}
