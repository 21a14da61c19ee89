// Applies the rules of indent.mjs in CodeMirror.
import { indentOnInput, indentService, indentUnit } from "@codemirror/language";
import { EditorState } from "@codemirror/state";
import { DEDENTS, INDENT, nextIndent, ownIndent, toSpaces } from "./indent.mjs";

const depth = indentService.of((context, position) => {
  const { state } = context;
  const line = state.doc.lineAt(position);
  if (context.simulatedBreak === null) return ownIndent(state.sliceDoc(0, line.from), line.text);
  const rest = state.selection.main.empty ? context.textAfterPos(position) : ""; // Enter replaces a selection
  return nextIndent(state.sliceDoc(0, position), rest);
});

// Tabs arrive by pasting, or in a loaded notebook, and Python rejects them beside the editor's spaces.
const spaces = EditorState.transactionFilter.of((transaction) => {
  if (!transaction.isUserEvent("input") || transaction.isUserEvent("input.type.compose")) return transaction;
  const changes = toSpaces(transaction.newDoc.toString());
  return changes.length ? [transaction, { changes, sequential: true }] : transaction;
});

export const typing = [
  indentUnit.of(INDENT),
  depth,
  EditorState.languageData.of(() => [{ indentOnInput: DEDENTS }]),
  indentOnInput(),
  spaces,
];
