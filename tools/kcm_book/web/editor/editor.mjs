// The editor of a live cell, which downloads CodeMirror only when the reader touches it.
//
// Suppose that a reader on a slow connection selects a word, and types over it. They select in the
// preview, which starts the download. The selection moves to an invisible <textarea>, which appears
// when they type. CodeMirror then takes over its text, selection and focus. If the download fails,
// the <textarea> stays.
import { importBundle } from "../bundles.mjs";
import { compare } from "./diff.mjs";
import { DEDENTS, INDENT, lineBefore, nextIndent, ownIndent, toSpaces } from "./indent.mjs";
import { make } from "./page.mjs";
import { Preview } from "./preview.mjs";

const MODIFIERS = ["Shift", "Control", "Alt", "Meta"];
const FIELD = { wrap: "off", spellcheck: "false", autocapitalize: "off", autocomplete: "off", autocorrect: "off" };
const SELECTION = "kcm-selection";

const downloadCodeMirror = () => importBundle("codemirror").catch(() => undefined);

/**
 * @typedef {object} Options
 * @property {string} id The cell's ID.
 * @property {string} header The lines of the cell that the page hides.
 * @property {string} describedBy The ID of the element that explains the keys.
 * @property {() => void} onChange
 * @property {() => void} onRun
 */

export class Editor {
  root = make("div", "", "kcm-editor");
  #scroller = make("div", "", "kcm-editor-scroller");
  #field = document.createElement("textarea");
  #removedList = make("details", "", "kcm-removed-list");
  #pre;
  #preview;
  #options;
  #firstLine;
  #loadedText; // undo goes back to this
  #before = "";
  /** @type {import("./codemirror.mjs").CodeMirror | undefined} */
  #codeMirror;
  /** @type {Promise<typeof import("./codemirror.mjs") | undefined> | undefined} */
  #download;
  #isSelecting = false;
  #isComposing = false;
  // False until the reader clicks or types, so that tabbing through the page changes no code.
  #tabIndents = false;

  /**
   * @param {HTMLElement} pre
   * @param {Options} options
   */
  constructor(pre, options) {
    this.#pre = pre;
    this.#options = options;
    this.#firstLine = options.header.split("\n").length;
    this.#preview = new Preview(pre, this.#firstLine);
    this.#loadedText = pre.textContent.trimEnd();

    const field = this.#field;
    for (const [name, value] of Object.entries(FIELD)) field.setAttribute(name, value);
    field.setAttribute("aria-describedby", options.describedBy);
    field.ariaLabel = "Python code";
    field.defaultValue = this.#loadedText;
    pre.replaceWith(this.root);
    this.#scroller.append(pre, field);
    this.root.append(this.#scroller);
    this.#listen();
  }

  get value() {
    return this.#field.value;
  }

  /**
   * Sets the text without reporting a change.
   * @param {string} text
   */
  load(text) {
    this.#setText(text);
    this.#loadedText = this.value;
    this.#codeMirror?.load(this.value);
  }

  /**
   * Sets the text as an edit, which is reported, and which Ctrl+Z can undo.
   * @param {string} text
   */
  replaceAll(text) {
    if (this.#codeMirror) this.#codeMirror.replaceAll(text);
    else this.#edited(text);
  }

  focus() {
    if (this.#codeMirror) return this.#codeMirror.view.focus();
    this.#field.focus({ preventScroll: true });
    this.#open();
  }

  /**
   * Marks how the text differs from the definitions that the cell replaces.
   * @param {string} before
   */
  markChanges(before) {
    this.#before = before;
    this.#preview.showDiff(before);
    this.root.after(this.#removedList);
    this.#describeChanges();
  }

  #listen() {
    const field = this.#field;
    this.root.addEventListener("mousedown", (event) => this.#onPress(event)); // a tap too, but no swipe
    this.root.addEventListener("keydown", (event) => this.#onKey(event), { capture: true });
    // Sphinx does not know that CodeMirror is a text field, and would open the search for a slash.
    this.root.addEventListener("keydown", (event) => event.stopPropagation());
    this.root.addEventListener("focusin", () => this.#showFocus(true));
    this.root.addEventListener("focusout", ({ relatedTarget }) => {
      this.#showFocus(false);
      CSS.highlights?.delete(SELECTION);
      if (!this.root.contains(/** @type {Node | null} */ (relatedTarget))) this.#tabIndents = false;
    });
    field.addEventListener("input", (event) => {
      this.#correctField(/** @type {InputEvent} */ (event));
      this.#showField();
      this.#edited(field.value);
      this.#open();
    });
    field.addEventListener("compositionstart", () => { this.#isComposing = true; });
    field.addEventListener("compositionend", () => {
      this.#isComposing = false;
      this.#open();
    });
  }

  /** With `:has()` instead, the browser would search the page at each key. @param {boolean} hasFocus */
  #showFocus(hasFocus) {
    this.root.closest(".cell")?.classList.toggle("kcm-editing", hasFocus);
    document.documentElement.classList.toggle("kcm-editing", hasFocus);
  }

  /** @param {string} text */
  #setText(text) {
    if (text !== this.value) this.#field.value = text;
    this.#field.rows = this.value.split("\n").length;
    this.#preview.show(this.value);
    if (this.#before) this.#describeChanges();
  }

  /** @param {string} text */
  #edited(text) {
    this.#setText(text);
    this.#options.onChange();
  }

  // Lines that the reader removes are listed below the code, so that typing moves nothing.
  #describeChanges() {
    const { changed, removed } = compare(this.#before, this.value);
    this.#removedList.hidden = !removed.length || this.#preview.removed.length > 0;
    this.#removedList.replaceChildren(
      make("summary", `Removed lines: ${removed.length}`),
      make("div", removed.map(({ text }) => text).join("\n")),
    );
    const numbers = changed.flatMap((isChanged, i) => (isChanged ? [this.#firstLine + i] : []));
    this.#field.ariaLabel = `Python code. Changed lines: ${numbers.join(", ") || "none"}`;
    this.#codeMirror?.view.contentDOM.setAttribute("aria-label", this.#field.ariaLabel);
  }

  /** @param {MouseEvent} event */
  #onPress({ button, target }) {
    this.#tabIndents = true;
    const isOnCode = /** @type {Element} */ (target).matches("textarea, pre, pre :not(.kcm-fold)");
    if (this.#codeMirror || button !== 0 || !isOnCode) return;
    this.#isSelecting = true;
    this.#download = downloadCodeMirror();
    addEventListener("mouseup", () => {
      this.#isSelecting = false;
      this.#tabIndents = true;
      if (this.#pre.hidden) this.focus();
      else this.#takeSelection();
    }, { once: true });
  }

  #takeSelection() {
    const selection = getSelection();
    if (!selection?.anchorNode || !selection.focusNode) return this.focus();
    const range = selection.getRangeAt(0).cloneRange();
    const anchor = this.#preview.positionOf(selection.anchorNode, selection.anchorOffset);
    const head = this.#preview.positionOf(selection.focusNode, selection.focusOffset);
    this.focus();
    this.#field.setSelectionRange(Math.min(anchor, head), Math.max(anchor, head), head < anchor ? "backward" : "forward");
    CSS.highlights?.set(SELECTION, new Highlight(range)); // the field's own selection is invisible
  }

  /** @param {KeyboardEvent} event */
  #onKey(event) {
    const { key } = event;
    if (event.isComposing || MODIFIERS.includes(key)) return;
    if (key !== "Tab") this.#tabIndents = key !== "Escape";
    if (key === "Enter" && (event.ctrlKey || event.metaKey || event.shiftKey)) {
      event.preventDefault();
      this.#codeMirror?.closeHints();
      this.#options.onRun();
    } else if (event.target === this.#field && this.#tabIndents) {
      this.#indentField(event);
      this.#open();
    }
  }

  /** @param {KeyboardEvent} event */
  #indentField(event) {
    if (event.key !== "Enter" && event.key !== "Tab") return;
    event.preventDefault();
    const { value, selectionStart, selectionEnd } = this.#field;
    // Although it is deprecated, execCommand is the only way to edit that keeps the undo history.
    if (event.key === "Enter") {
      const [rest] = value.slice(selectionEnd).split("\n");
      const depth = nextIndent(value.slice(0, selectionStart), rest);
      this.#field.selectionEnd += rest.search(/\S|$/);
      document.execCommand("insertText", false, `\n${" ".repeat(depth)}`);
    } else if (selectionStart === selectionEnd && !event.shiftKey) {
      document.execCommand("insertText", false, INDENT);
    }
  }

  /** @param {InputEvent} event */
  #correctField({ inputType, isComposing }) {
    if (isComposing || !inputType?.startsWith("insert")) return;
    for (const change of toSpaces(this.value).reverse()) this.#changeField(change);
    const line = lineBefore(this.value, this.#field.selectionEnd);
    if (inputType !== "insertText" || !DEDENTS.test(line)) return;
    const from = this.#field.selectionEnd - line.length;
    const depth = ownIndent(this.value.slice(0, from), line);
    this.#changeField({ from, to: from + line.search(/\S/), insert: " ".repeat(depth) });
  }

  /** @param {import("./indent.mjs").Change} change */
  #changeField({ from, to, insert }) {
    if (this.value.slice(from, to) === insert) return;
    this.#field.setRangeText(insert, from, to, this.#field.selectionEnd === to ? "end" : "preserve");
  }

  #showField() {
    this.#pre.hidden = true;
    this.#setText(this.value);
  }

  async #open() {
    this.#download ??= downloadCodeMirror();
    const bundle = await this.#download;
    await new Promise((resolve) => setTimeout(resolve)); // the field first handles the current key
    if (this.#codeMirror || this.#isSelecting || this.#isComposing) return;
    if (!bundle) return this.#showField();

    const field = this.#field;
    const { scrollLeft } = this.#pre.hidden ? field : this.#scroller;
    const hasFocus = document.activeElement === field;
    const position = field.selectionStart;
    const top = this.#topOfLine(this.value.slice(0, position).split("\n").length - 1);
    this.#codeMirror = new bundle.CodeMirror(field, {
      cell: { id: this.#options.id, header: this.#options.header },
      firstLine: this.#firstLine,
      loadedText: this.#loadedText,
      before: this.#before,
      folds: this.#preview.folds,
      removed: this.#preview.removed,
      tabIndents: () => this.#tabIndents,
      onChange: (text) => this.#edited(text),
    });
    const { view } = this.#codeMirror;
    this.root.prepend(view.dom);
    this.#pre.hidden = true;
    if (hasFocus) view.focus();
    field.hidden = true;
    this.#pre.textContent = `${this.value}\n`;
    view.scrollDOM.scrollLeft = scrollLeft;
    if (hasFocus && top !== undefined) this.#codeMirror.keepLineAt(position, top);
  }

  /** @param {number} index */
  #topOfLine(index) {
    if (!this.#pre.hidden) return this.#pre.querySelectorAll(".kcm-line")[index]?.getClientRects()[0]?.top;
    const { paddingTop, lineHeight } = getComputedStyle(this.#field);
    return this.#field.getBoundingClientRect().top + parseFloat(paddingTop) + index * parseFloat(lineHeight);
  }
}
