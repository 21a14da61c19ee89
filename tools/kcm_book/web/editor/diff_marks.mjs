// Marks the changed lines in CodeMirror, and keeps the preview's removed lines in place.
import { RangeSet, StateField } from "@codemirror/state";
import { Decoration, EditorView, GutterMarker, gutterLineClass } from "@codemirror/view";
import { compare } from "./diff.mjs";
import { RowWidget } from "./row_widget.mjs";
import { removedRow } from "./rows.mjs";

const band = Decoration.line({ class: "kcm-changed" });
const edge = Decoration.line({ class: "kcm-changed kcm-indented" });
const plus = new (class extends GutterMarker {
  elementClass = "kcm-plus";
})();

/**
 * @param {import("@codemirror/state").Text} doc
 * @param {import("./diff.mjs").Removal} removal
 */
function removedLine(doc, { next, text }) {
  const spec = { widget: new RowWidget(() => removedRow(text)), block: true };
  if (next === doc.lines) return Decoration.widget({ ...spec, side: 1 }).range(doc.length);
  return Decoration.widget({ ...spec, side: -1 }).range(doc.line(next + 1).from);
}

/**
 * @param {string} before
 * @param {import("./diff.mjs").Removal[]} removed
 */
export function diffMarks(before, removed) {
  /** @param {import("@codemirror/state").EditorState} state */
  function changedLines({ doc }) {
    const { changed, indented } = compare(before, doc.toString());
    return changed.flatMap((isChanged, i) => (isChanged ? [{ start: doc.line(i + 1).from, mark: indented[i] ? edge : band }] : []));
  }
  const removedLines = StateField.define({
    create: ({ doc }) => Decoration.set(removed.map((removal) => removedLine(doc, removal)), true),
    update(rows, { changes }) {
      // After a deletion across its line break, a row would split the joined line.
      changes.iterChangedRanges((from, to) => {
        if (from < to) rows = rows.update({ filter: (position) => position < from || position > to });
      });
      return rows.map(changes);
    },
    provide: (self) => EditorView.decorations.from(self),
  });
  return [
    removedLines,
    EditorView.decorations.compute(["doc"], (state) => Decoration.set(changedLines(state).map(({ start, mark }) => mark.range(start)))),
    gutterLineClass.compute(["doc"], (state) => RangeSet.of(changedLines(state).map(({ start }) => plus.range(start)))),
  ];
}
