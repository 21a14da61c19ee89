// Sets up CodeMirror in place of a cell's text field.
import { closeCompletion } from "@codemirror/autocomplete";
import { defaultKeymap, history, historyKeymap, indentLess, indentMore, isolateHistory } from "@codemirror/commands";
import { pythonLanguage } from "@codemirror/lang-python";
import { bracketMatching, forceParsing, syntaxHighlighting } from "@codemirror/language";
import { EditorState } from "@codemirror/state";
import { BlockType, EditorView, highlightSpecialChars, keymap, lineNumbers } from "@codemirror/view";
import { cellFacet, PARSE_TIME } from "./analysis.mjs";
import { acceptFirst, completion } from "./completion.mjs";
import { diffMarks } from "./diff_marks.mjs";
import { folding } from "./folding.mjs";
import { highlighter } from "./highlight.mjs";
import { closeHint, hints } from "./hints.mjs";
import { INDENT } from "./indent.mjs";
import { problems } from "./problems.mjs";
import { theme } from "./theme.mjs";
import { typing } from "./typing.mjs";
import { wrapping } from "./wrapping.mjs";

/**
 * @typedef {object} Options
 * @property {import("./analysis.mjs").Cell} cell
 * @property {number} firstLine
 * @property {string} loadedText The text before the edits in the field.
 * @property {string} before The definitions that the cell replaces.
 * @property {import("./diff.mjs").Fold[]} folds
 * @property {import("./diff.mjs").Removal[]} removed
 * @property {() => boolean} tabIndents
 * @property {(text: string) => void} onChange
 */

const SCROLL_ROUNDS = 5;

/** @param {EditorView} view */
function indent(view) {
  const { empty, head } = view.state.selection.main;
  if (!empty) return indentMore(view);
  const column = head - view.state.doc.lineAt(head).from;
  view.dispatch(view.state.replaceSelection(INDENT.slice(column % INDENT.length)), { userEvent: "input" });
  return true;
}

/**
 * @param {EditorState} state
 * @param {string} text
 */
function replacement(state, text) {
  return state.update({ changes: { from: 0, to: state.doc.length, insert: text }, annotations: isolateHistory.of("full") });
}

export class CodeMirror {
  #options;

  /**
   * @param {HTMLTextAreaElement} field
   * @param {Options} options
   */
  constructor(field, options) {
    this.#options = options;
    let state = this.#newState(options.loadedText, options);
    if (field.value !== options.loadedText) state = replacement(state, field.value).state;
    const ends = [field.selectionStart, field.selectionEnd];
    const [anchor, head] = field.selectionDirection === "backward" ? ends.reverse() : ends;
    this.view = new EditorView({ state: state.update({ selection: { anchor, head } }).state });
    forceParsing(this.view, state.doc.length, PARSE_TIME); // or the colors would disappear for a moment
    for (const name of ["aria-label", "aria-describedby"]) this.view.contentDOM.setAttribute(name, field.getAttribute(name) ?? "");
  }

  /** @param {string} text */
  load(text) {
    this.view.setState(this.#newState(text, { folds: [], removed: [] }));
  }

  /** @param {string} text */
  replaceAll(text) {
    this.view.dispatch(replacement(this.view.state, text));
  }

  /**
   * Scrolls the page until a line is where it was before CodeMirror took over. That can take several
   * rounds, because CodeMirror only estimates the height of wrapped lines that are out of view.
   * @param {number} position
   * @param {number} top
   */
  keepLineAt(position, top) {
    const { view } = this;
    for (let round = 0; round < SCROLL_ROUNDS; round++) {
      view.requestMeasure();
      view.coordsAtPos(position); // measures immediately
      const block = view.lineBlockAt(position);
      const parts = Array.isArray(block.type) ? block.type : [block]; // with removed lines
      const line = parts.find(({ type }) => type === BlockType.Text) ?? block;
      const distance = view.documentTop + line.top - top;
      if (Math.abs(distance) < 1) return;
      scrollBy(0, distance);
    }
  }

  closeHints() {
    closeCompletion(this.view);
    closeHint(this.view);
  }

  /**
   * @param {string} doc
   * @param {Pick<Options, "folds" | "removed">} rows
   */
  #newState(doc, { folds, removed }) {
    const { cell, firstLine, before, tabIndents, onChange } = this.#options;
    /** @type {import("@codemirror/view").KeyBinding} */
    const tab = {
      key: "Tab",
      run: (view) => tabIndents() && (acceptFirst(view) || indent(view)),
      shift: (view) => tabIndents() && indentLess(view),
    };
    const extensions = [
      pythonLanguage,
      syntaxHighlighting(highlighter),
      typing,
      history(),
      bracketMatching(),
      highlightSpecialChars(),
      lineNumbers({ formatNumber: (number) => String(firstLine + number - 1) }),
      diffMarks(before, removed),
      folding(folds),
      wrapping,
      theme,
      cellFacet.of(cell),
      hints,
      completion,
      problems,
      keymap.of([tab, ...defaultKeymap, ...historyKeymap]),
      EditorView.contentAttributes.of({ tabindex: "0" }),
      EditorView.updateListener.of(({ docChanged, state }) => docChanged && onChange(state.doc.toString())),
    ];
    return EditorState.create({ doc, extensions });
  }
}
