// The button that repeats a cell's edit in the later versions of its definitions, and its report.
//
// For example, a reader edits the second of four versions of manage_job, and presses the button.
// Python merges the edit into the third, but cannot merge it into the fourth. The third gets an
// ordinary draft. The edited cell gets a record, from which its report and Undo are drawn, and from
// which the fourth cell shows the reader's lines.
import { digest } from "../work/digest.mjs";
import { announceReplacement, button, element, listing } from "../work/elements.mjs";
import { announce, codeInUse } from "./drafts.mjs";
import { withLinks } from "./links.mjs";
import { ask, runner, work } from "./page.mjs";

/**
 * @import { Draft } from "../work/store.mjs"
 * @import { Item, Message } from "./page.mjs"
 * @typedef {{ id: string, name: string, lines: string, isDownloaded: boolean }} ByHand
 * @typedef {object} Repeated What the last press has done.
 * @property {string[]} texts The edited cell's text at each press, newest first.
 * @property {string[]} textsBefore Those that remain after Undo.
 * @property {string[]} versions The cells with a later version.
 * @property {number} [state] The digest of those cells and the edited one afterward.
 * @property {{ id: string, code: string, before?: Draft }[]} changes What Undo needs.
 * @property {ByHand[]} byHand
 * @property {string} error
 */

const MAX_TEXTS = 10;
const NOTHING = { texts: [], textsBefore: [], versions: [], changes: [], byHand: [], error: "" };
const NO_STORAGE = "Nothing has changed, because this browser's storage for the site is full or blocked.";

/** @param {string} id */
const keyOf = (id) => `kcm-repeated:${work.keyOf(id)}`;
/** @param {string} id @returns {Repeated} */
const recordOf = (id) => ({ ...NOTHING, ...work.store.get(keyOf(id)) });
/** @param {string[]} ids */
const stateOf = (ids) => digest(JSON.stringify(ids.map(codeInUse)));
/** @param {string[]} ids */
const listOf = (ids) => [...new Set(ids)].map((id) => work.filenameOf(id)).join("; ");

export class RepeatNotice {
  root = element("div", "kcm-repeat d-print-none");
  #id;
  #message;
  #text = element("p", "kcm-notice");
  #problem = element("pre", "kcm-problem");
  #status = element("span", "kcm-quiet");
  #repeatButton = element("button", "kcm-button", "Repeat in later versions");
  #undoButton = button("Undo the repeat", () => this.#undo());
  #shown = "";

  /** @param {string} id The edited cell. @param {() => Message} message Returns a request with all drafts. */
  constructor(id, message) {
    this.#id = id;
    this.#message = message;
    this.#status.setAttribute("role", "status");
    this.#text.setAttribute("aria-live", "polite");
    const repeatOrStop = runner(this.#repeatButton, this.#status, (started) => this.#repeat(started));
    this.#repeatButton.addEventListener("click", repeatOrStop);
    this.root.hidden = true;
    this.#problem.hidden = true;
    this.root.append(this.#text, this.#problem, element("div", "kcm-actions", this.#repeatButton, this.#undoButton, this.#status));
  }

  /** Returns whether a cell's edit has ever been repeated. @param {string} id */
  static hasRecord(id) {
    return Boolean(work.store.get(keyOf(id)));
  }

  /**
   * @param {string} warning Says which edits the download lacks, if it lacks any.
   * @param {string} [nextStep] Follows the report of a repeat.
   */
  draw(warning, nextStep = "") {
    const record = recordOf(this.#id);
    const code = codeInUse(this.#id);
    const isCurrent = record.state === stateOf([this.#id, ...record.versions]);
    const hasChanged = record.texts.length > 0 && code !== undefined && code !== record.texts[0];
    let text = warning;
    if (isCurrent) text = `${reportOf(record)} ${nextStep}`.trim();
    else if (hasChanged) text ||= "You have changed this cell since you repeated its edit.";
    else if (record.changes.length) text ||= `You have repeated an edit from here in ${listOf(record.changes.map(({ id }) => id))}.`;
    this.#repeatButton.hidden = isCurrent || !(warning || hasChanged);
    this.#undoButton.hidden = !record.changes.length;
    const error = isCurrent ? record.error : "";
    this.root.hidden = !text && !this.#status.textContent;
    if (text + error === this.#shown) return; // this runs at each key
    this.#shown = text + error;
    this.#text.replaceChildren(...(text ? withLinks(text) : []));
    this.#showProblem(error);
  }

  /** @param {string} error */
  #showProblem(error) {
    this.#problem.replaceChildren(...withLinks(error));
    this.#problem.hidden = !error;
  }

  /** @param {() => void} started */
  async #repeat(started) {
    const message = this.#message();
    const { drafts: used, ...request } = JSON.parse(message.request);
    const last = recordOf(this.#id);
    message.request = JSON.stringify({ ...request, drafts: used, cells: [this.#id], repeat: last.texts });
    /** @type {Item} */
    const answer = {};
    await ask(message, { started, output: (item) => Object.assign(answer, item) });
    if (!answer.repeated) {
      this.#showProblem(answer.traceback);
      return "Nothing has changed.";
    }
    /** @type {{ versions: string[], drafts: Record<string, Draft>, byHand: ByHand[], error: string }} */
    const { versions, drafts, byHand, error } = answer.repeated;
    if ([this.#id, ...versions].some((id) => codeInUse(id) !== used[id])) return "Nothing has changed, because you have typed since. Try again.";

    const changes = Object.entries(drafts).map(([id, { code }]) => ({ id, code, before: work.store.read(work.keyOf(id)) }));
    const stored = Object.entries(drafts).map(([id, draft]) => /** @type {const} */ ([work.keyOf(id), { ...draft, edition: work.book.edition }]));
    if (!work.store.replaceAll(new Map(stored))) return NO_STORAGE;
    const texts = [...new Set([used[this.#id], ...last.texts])].slice(0, MAX_TEXTS);
    const state = stateOf([this.#id, ...versions]);
    // A press that changes nothing must not take away the way back from the one before it.
    const forUndo = changes.length ? { changes, textsBefore: last.texts } : {};
    work.store.set(keyOf(this.#id), { ...last, ...forUndo, texts, versions, state, byHand, error });
    announceReplacement();
    (this.#undoButton.hidden ? this.#text.querySelector("a") : this.#undoButton)?.focus({ preventScroll: true });
    return "";
  }

  #undo() {
    const { texts, textsBefore, changes } = recordOf(this.#id);
    const editedSince = changes.filter(({ id, code }) => (codeInUse(id) ?? code) !== code);
    const undone = changes.filter((change) => !editedSince.includes(change));
    if (!work.store.replaceAll(new Map(undone.map(({ id, before }) => [work.keyOf(id), before])))) {
      this.#status.textContent = NO_STORAGE;
      return;
    }
    work.store.set(keyOf(this.#id), { texts: editedSince.length ? texts : textsBefore });
    const kept = `Undone, except in ${listOf(editedSince.map(({ id }) => id))}, which you have edited since.`;
    this.#status.replaceChildren(...(editedSince.length ? withLinks(kept) : []));
    announceReplacement();
    this.#repeatButton.focus({ preventScroll: true });
  }
}

/** @param {Repeated} record */
function reportOf({ changes, byHand, error }) {
  const sentences = [];
  const repeated = changes.filter(({ id, code }) => codeInUse(id) === code).map(({ id }) => id);
  if (repeated.length) sentences.push(`Your edit is repeated in ${listOf(repeated)}.`);
  const needed = byHand.filter(({ isDownloaded }) => isDownloaded).map(({ id }) => id);
  const others = byHand.map(({ id }) => id).filter((id) => !needed.includes(id));
  if (needed.length) sentences.push(`To get your edit into the download, make it by hand in ${listOf(needed)}, which shows your lines.`);
  if (others.length) sentences.push(`It cannot be merged into ${listOf(others)}, but the download does not need it there.`);
  if (error) sentences.push("Correct this error, or undo the repeat.");
  return sentences.join(" ") || "No later version lacks your lines.";
}

/** Returns the lines that the reader has to place by hand, as a note for each cell that needs them. */
export function notesByHand() {
  const sources = work.store.keys(keyOf("")).map((key) => key.slice(keyOf("").length));
  return sources.flatMap((source) => {
    const { texts, byHand } = recordOf(source);
    return codeInUse(source) === texts[0] ? byHand.map((edit) => ({ ...edit, source })) : [];
  });
}

/** @param {ByHand & { source: string }} edit */
export function drawNote({ id, name, lines, source }) {
  const text = `Your edit to ${name} in ${work.filenameOf(source)} cannot be merged into this version. Make this change by hand:`;
  const close = button("Close", () => {
    const record = recordOf(source);
    const byHand = record.byHand.filter((edit) => edit.id !== id || edit.name !== name);
    work.store.set(keyOf(source), { ...record, byHand, state: undefined });
    announce();
  });
  return element("div", "", element("p", "kcm-notice", ...withLinks(text)), listing(lines), close);
}
