/** A file of known plates, the user's answers about it, and what the node makes of both. */

import { post, RequestError } from "../api/client.js";
import { argumentsOf, noAnswers, takeAnswer } from "./import-answers.js";
import { answerMarks, answersOf, forget, keyOf, recall, remember } from "./import-memory.js";

/** @typedef {import("../api/documents.js").ListPreview} ListPreview */
/** @typedef {import("../api/documents.js").ListQuestion} Question */

const FILE_BYTES_MAX = 1024 * 1024;

/**
 * Reads the file without answers, and recalls those of its header. Throws if it is unreadable.
 * @param {File} file
 */
export async function startReading(file) {
  if (file.size > FILE_BYTES_MAX) throw new RequestError(413, { code: "too_large" });
  const bytes = new Uint8Array(await file.arrayBuffer());
  const content = Array.from(bytes, (byte) => String.fromCharCode(byte)).join("");
  const bare = await post("list_preview", { name: file.name, file: btoa(content) });
  return new Reading(file.name, content, hasCodePage(bytes), bare, await keyOf(bare.header));
}

/**
 * A remembered code page would garble UTF-8, and UTF-16, which has zeros.
 * @param {Uint8Array} bytes
 */
function hasCodePage(bytes) {
  return !bytes.includes(0) && new TextDecoder().decode(bytes).includes("\ufffd");
}

export class Reading {
  /** @type {ListPreview | undefined} Undefined after an error. */
  found;
  /** @type {RequestError | undefined} */
  error;
  /** @type {Set<string>} The reasons of the questions whose rows are left out for now. */
  skipped = new Set();
  /** The number of questions that the user has answered or skipped. */
  step = 0;
  /** @type {number | null} The number of removals that the user has confirmed. */
  maxRemovals = null;
  #key;
  #isInCodePage;
  /** The header in this encoding, without the other answers. */
  #bare;
  #requestCount = 0;

  /**
   * @param {string} name
   * @param {string} content One character for each byte.
   * @param {boolean} isInCodePage
   * @param {ListPreview} bare The preview without any answer.
   * @param {string} key Of the remembered answers.
   */
  constructor(name, content, isInCodePage, bare, key) {
    this.name = name;
    this.content = content;
    this.found = bare;
    this.header = bare.header;
    this.memory = recall(key);
    this.answers = this.memory ? answersOf(this.memory, bare) : noAnswers();
    if (isInCodePage) this.answers.encoding = this.memory?.encoding ?? "";
    this.#isInCodePage = isInCodePage;
    this.#key = key;
    this.#bare = { encoding: "", header: bare.header };
  }

  /** The open questions. That about the encoding comes first, as it makes the others legible. */
  get questions() {
    const isEncoding = (/** @type {Question} */ it) => Number(it.kind === "encoding");
    return (this.found?.questions ?? [])
      .filter((it) => !(this.maySkip && this.skipped.has(it.reason)))
      .sort((one, other) => isEncoding(other) - isEncoding(one));
  }

  get maySkip() {
    return this.found?.question === null;
  }

  /** Whether there is something to import, and nothing to ask. */
  get isReady() {
    return this.questions.length === 0 && Boolean(this.found?.plates || this.found?.items.length);
  }

  /** @param {string | undefined} choice The index of an answer to the first question, or `skip`. */
  async answer(choice) {
    const [question] = this.questions;
    const answer = question?.answers[Number(choice)];
    if (question && choice) this.step += 1;
    if (question && choice === "skip") return void this.skipped.add(question.reason);
    if (question && answer) takeAnswer(this.answers, question, answer);
    await this.change();
  }

  /** Reads the file after a change of the answers, which withdraws the confirmation of removals. */
  change() {
    this.maxRemovals = null;
    return this.read();
  }

  async read() {
    this.#requestCount += 1;
    const own = this.#requestCount;
    try {
      await this.#renameColumns();
      const found = await this.#preview();
      if (own === this.#requestCount)
        [this.found, this.error, this.header] = [found, undefined, found.header];
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      if (own === this.#requestCount) [this.found, this.error] = [undefined, error];
    }
  }

  remember() {
    const { encoding = "" } = (this.#isInCodePage ? this.answers : this.memory) ?? {};
    return remember(this.#key, { ...this.answers, encoding }, this.#bare.header, this.header);
  }

  forget() {
    forget(this.#key);
    Object.assign(this, { memory: undefined, answers: noAnswers(), skipped: new Set(), step: 0 });
    return this.change();
  }

  /** @param {object} args */
  #post(args) {
    return post("list_preview", { name: this.name, file: btoa(this.content), ...args });
  }

  /** @returns {Promise<ListPreview>} */
  async #preview() {
    const { answers, memory } = this;
    const found = await this.#post({ ...argumentsOf(answers), max_removals: this.maxRemovals });
    return memory && (await answerMarks(memory, answers, found.questions))
      ? this.#preview()
      : found;
  }

  /** Another encoding gives the columns other names, so their answers move by position. */
  async #renameColumns() {
    const { encoding, words } = this.answers;
    if (encoding === this.#bare.encoding) return;
    const { header } = await this.#post({ encoding: encoding || null });
    if (encoding !== this.answers.encoding) return;
    const names = new Map(this.#bare.header.map((it, at) => [it.column, header[at]?.column]));
    const columns = [...this.answers.columns];
    this.answers.columns = new Map(columns.map(([it, field]) => [names.get(it) ?? it, field]));
    for (const word of words.values()) word.column = names.get(word.column ?? "") ?? word.column;
    this.#bare = { encoding, header };
  }
}
