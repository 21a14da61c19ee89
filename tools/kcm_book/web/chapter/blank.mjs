// A function that the reader can write. The next cell has the book's version, which stays hidden
// until they ask for it or pass the check.
import { element } from "../work/elements.mjs";
import { isAnswer } from "../work/layout.mjs";
import { ChapterCell } from "./cell.mjs";
import { draftOf, isEdited } from "./drafts.mjs";
import { work } from "./page.mjs";

export class BlankCell extends ChapterCell {
  /** @type {boolean | undefined} */
  #passed;
  #book;
  #bookButton = element("button", "kcm-secondary");

  /** @param {HTMLElement} controls @param {import("../work/work.mjs").Entry} entry */
  constructor(controls, entry) {
    super(controls, entry);
    const bookId = work.index[work.positionOf(entry.id) + 1].id;
    this.#book = /** @type {HTMLElement} */ (document.getElementById(`cell-${bookId}`));
    this.#book.classList.add("kcm-concealed");
    this.runButton.before(this.#bookButton);
    this.#bookButton.addEventListener("click", () => {
      const wasMine = isEdited(this.id);
      if (wasMine) this.resetButton.click();
      this.#reveal();
      this.say(`Your package has the book's version, below.${wasMine ? " Undo reset brings yours back." : ""}`);
      this.runButton.focus();
    });
    for (const name of ["hashchange", "load"]) addEventListener(name, () => {
      if (location.hash !== `#${this.#book.id}`) return;
      this.#reveal();
      this.#book.scrollIntoView();
    });
    addEventListener("beforeprint", () => this.#reveal());
    document.addEventListener("kcm-drafts", () => isEdited(bookId) && this.#reveal());
  }

  #reveal() {
    if (!this.#book.matches(".kcm-concealed")) return;
    this.#book.classList.remove("kcm-concealed");
    for (const box of document.querySelectorAll(".kcm-spoiler input")) /** @type {HTMLInputElement} */ (box).checked = true;
    this.showDraftState();
  }

  showDraftState() {
    const isMine = isEdited(this.id);
    this.#bookButton.textContent = `${isMine ? "Use" : "Show"} the book's version`;
    this.#bookButton.disabled = !isMine && !this.#book.matches(".kcm-concealed");
    const draft = draftOf(this.id);
    this.#book.classList.toggle("kcm-overridden", Boolean(draft && isMine && isAnswer(draft)));
    super.showDraftState();
  }

  /** @param {import("./page.mjs").Item} item */
  show(item) {
    if (!("passed" in item)) return super.show(item);
    this.#passed = item.passed;
    this.rememberResult(); // the reader may not wait for the experiment
    if (this.result.querySelector(".kcm-not-passed")) return;
    this.result.append(element("p", "kcm-export", "The next experiment, with this code:"));
  }

  /** @param {() => void} started */
  async run(started) {
    this.#passed = undefined;
    const status = await super.run(started);
    if (this.#passed === undefined) return status;
    if (this.#passed) this.#reveal();
    return this.#passed ? "Passed. The book's version is below, for comparison." : "Not yet. See the feedback below.";
  }
}
