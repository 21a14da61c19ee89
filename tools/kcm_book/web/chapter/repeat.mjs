// The button that repeats a cell's edit in the later versions of its definitions, and its report.
//
// For example, a reader edits the second of four versions of manage_job, and presses the button.
// Python merges the edit into the third, but cannot merge it into the fourth. The third gets an
// ordinary draft, and the fourth shows the reader's lines. repeats.mjs keeps the record of that.
import { announceReplacement, button, element, listing } from "../work/elements.mjs";
import { announce, codeInUse } from "./drafts.mjs";
import { withLinks } from "./links.mjs";
import { ask, runner, work } from "./page.mjs";
import { Repeats } from "./repeats.mjs";

/** @import { Item, Message } from "./page.mjs" */

const NO_STORAGE = "Nothing has changed, because this browser's storage for the site is full or blocked.";

export const repeats = new Repeats(work);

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

  /** @param {ReturnType<Repeats["notice"]>} notice */
  draw({ text, error, canRepeat, canUndo }) {
    this.#repeatButton.hidden = !canRepeat;
    this.#undoButton.hidden = !canUndo;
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
    message.request = JSON.stringify({ ...request, drafts: used, cells: [this.#id], repeat: repeats.recordOf(this.#id).texts });
    /** @type {Item} */
    const answer = {};
    await ask(message, { started, output: (item) => Object.assign(answer, item) });
    if (!answer.repeated) {
      this.#showProblem(answer.traceback);
      return "Nothing has changed.";
    }
    const { versions } = answer.repeated;
    if ([this.#id, ...versions].some((id) => codeInUse(id) !== used[id])) return "Nothing has changed, because you have typed since. Try again.";
    if (!repeats.apply(this.#id, answer.repeated)) return NO_STORAGE;
    announceReplacement();
    (this.#undoButton.hidden ? this.#text.querySelector("a") : this.#undoButton)?.focus({ preventScroll: true });
    return "";
  }

  #undo() {
    const isStored = repeats.undo(this.#id);
    this.#status.textContent = isStored ? "" : NO_STORAGE;
    if (!isStored) return;
    announceReplacement();
    this.#repeatButton.focus({ preventScroll: true });
  }
}

/** Shows the lines that the reader has to place by hand. @param {ReturnType<Repeats["notes"]>[number]} note */
export function drawNote(note) {
  // The lines stay while the reader types, but the page cannot know when they have finished.
  const request = note.isAnswered || note.isDoubtful ? "Close this note once your text has this change:" : "Make this change by hand:";
  const text = `Your edit to ${note.name} in ${work.filenameOf(note.source)} cannot be merged into this version. ${request}`;
  const close = button("Close", () => {
    repeats.close(note);
    announce();
  });
  return element("div", "", element("p", "kcm-notice", ...withLinks(text)), listing(note.lines), close);
}
