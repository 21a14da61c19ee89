// Keeps the preview's folds in CodeMirror, until a click, the cursor or an edit reaches them.
import { StateEffect, StateField } from "@codemirror/state";
import { Decoration, EditorView, keymap } from "@codemirror/view";
import { RowWidget } from "./row_widget.mjs";
import { foldRow } from "./rows.mjs";

/** @type {import("@codemirror/state").StateEffectType<number>} */
const unfoldAt = StateEffect.define();

const field = StateField.define({
  create: () => Decoration.none,
  update(folds, { changes, effects, newSelection }) {
    const reached = [newSelection.main.head, ...effects.filter((effect) => effect.is(unfoldAt)).map(({ value }) => value)];
    return folds
      .update({ filter: (from, to) => !changes.touchesRange(from, to) })
      .map(changes)
      .update({ filter: (from, to) => !reached.some((position) => from <= position && position <= to) });
  },
  provide: (self) => EditorView.decorations.from(self),
});

/** @param {number} length */
function decoration(length) {
  const widget = new RowWidget((view) => {
    const row = foldRow(length);
    row.addEventListener("click", () => view.dispatch({ effects: unfoldAt.of(view.posAtDOM(row)) }));
    return row;
  });
  return Decoration.replace({ widget, block: true });
}

/**
 * Returns a command that opens the fold which an arrow key would skip, and lets the key go on.
 * @param {(line: import("@codemirror/state").Line) => number} neighbor
 * @returns {import("@codemirror/view").Command}
 */
const unfoldNext = (neighbor) => (view) => {
  const { doc, selection } = view.state;
  view.dispatch({ effects: unfoldAt.of(neighbor(doc.lineAt(selection.main.head))) });
  return false;
};

/** @param {import("./diff.mjs").Fold[]} folds */
export const folding = (folds) => [
  field.init(({ doc }) => Decoration.set(
    folds.map(({ first, length }) => decoration(length).range(doc.line(first + 1).from, doc.line(first + length).to)),
  )),
  keymap.of([
    { key: "ArrowUp", run: unfoldNext((line) => line.from - 1) },
    { key: "ArrowDown", run: unfoldNext((line) => line.to + 1) },
  ]),
];
