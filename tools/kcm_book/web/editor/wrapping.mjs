// Marks what a phone needs to wrap CodeMirror's lines where kcm_lines.js wraps the preview's.
import { Decoration, EditorView } from "@codemirror/view";

const BREAKS_AFTER = /[([]|(?<!\d)\./g;
const indentation = Decoration.mark({ class: "kcm-indentation" });
const mayBreak = Decoration.mark({ class: "kcm-may-break" });

export const wrapping = EditorView.decorations.compute(["doc"], ({ doc }) => {
  const marks = [];
  for (let number = 1; number <= doc.lines; number++) {
    const { from, text } = doc.line(number);
    const indent = text.search(/[^ ]|$/);
    marks.push(Decoration.line({ attributes: { style: `--kcm-indent: ${indent}ch` } }).range(from));
    if (indent) marks.push(indentation.range(from, from + indent));
    for (const { index } of text.matchAll(BREAKS_AFTER)) marks.push(mayBreak.range(from + index, from + index + 1));
  }
  return Decoration.set(marks, true);
});
