// A cell's code until the reader touches it: the page's own block, with numbers and a folded diff.
import { importBundle } from "../bundles.mjs";
import { compare, foldsOf } from "./diff.mjs";
import { page } from "./page.mjs";
import { foldRow, removedRow } from "./rows.mjs";

export class Preview {
  /** @type {import("./diff.mjs").Fold[]} */
  folds = [];
  /** @type {import("./diff.mjs").Removal[]} */
  removed = [];
  #pre;
  #firstLine;
  #before = "";

  /**
   * @param {HTMLElement} pre A block that kcm_lines.js has split into lines.
   * @param {number} firstLine
   */
  constructor(pre, firstLine) {
    this.#pre = pre;
    this.#firstLine = firstLine;
    pre.ariaHidden = "true"; // a screen reader gets the text field
    this.#markLines();
    addEventListener("beforeprint", () => this.unfold());
  }

  get #lines() {
    return /** @type {HTMLElement[]} */ ([...this.#pre.querySelectorAll(".kcm-line")]);
  }

  /** @param {string} before */
  showDiff(before) {
    this.#before = before;
    const text = this.#pre.textContent.trimEnd();
    const diff = compare(before, text);
    const lines = this.#lines;
    this.folds = foldsOf(text, diff);
    this.removed = diff.removed;
    for (const { first, length } of this.folds) {
      const row = foldRow(length);
      row.addEventListener("click", () => this.unfold());
      lines[first].before(row);
      for (const line of lines.slice(first, first + length)) line.classList.add("kcm-folded");
    }
    for (const { next, text } of this.removed) this.#pre.insertBefore(removedRow(text), lines[next] ?? null);
    this.#markLines();
  }

  unfold() {
    this.folds = [];
    for (const row of this.#pre.querySelectorAll(".kcm-fold")) row.remove();
    for (const line of this.#lines) line.classList.remove("kcm-folded");
  }

  /**
   * Shows another text immediately, and highlights it when the grammar has loaded.
   * @param {string} text
   */
  async show(text) {
    const code = `${text}\n`;
    this.folds = [];
    this.removed = [];
    this.#pre.textContent = code;
    if (this.#pre.hidden) return; // only the theme's copy button still reads it
    this.#splitLines();
    /** @type {typeof import("./highlight.mjs") | undefined} */
    const bundle = await importBundle("highlight").catch(() => undefined);
    if (!bundle || this.#pre.textContent !== code) return;
    this.#pre.replaceChildren(bundle.highlight(code));
    this.#splitLines();
  }

  /**
   * Returns the position in the code that is closest to a position in the page.
   * @param {Node} node
   * @param {number} offset
   */
  positionOf(node, offset) {
    const range = new Range();
    range.selectNodeContents(this.#pre);
    const side = range.comparePoint(node, offset);
    if (side < 0) return 0;
    if (side === 0) range.setEnd(node, offset);
    return range.toString().length;
  }

  #splitLines() {
    page.kcmSplitLines(this.#pre);
    this.#markLines();
  }

  #markLines() {
    const { changed, indented } = compare(this.#before, this.#pre.textContent);
    this.#lines.forEach((line, i) => {
      line.dataset.number = String(this.#firstLine + i);
      line.classList.toggle("kcm-changed", Boolean(changed[i]));
      line.classList.toggle("kcm-indented", Boolean(indented[i]));
    });
  }
}
