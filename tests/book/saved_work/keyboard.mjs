// Types into the state of a CodeMirror editor, which needs no page.
import { insertNewlineAndIndent } from "@codemirror/commands";
import { pythonLanguage } from "@codemirror/lang-python";
import { EditorState } from "@codemirror/state";
import { typing } from "../../../tools/kcm_book/web/editor/typing.mjs";

/**
 * Returns the text after a paste and some keys.
 * @param {string} before The text before the cursor.
 * @param {string} pasted
 * @param {string} keys
 */
export function type(before, pasted, keys, after = "") {
  let state = EditorState.create({ doc: before + after, selection: { anchor: before.length }, extensions: [pythonLanguage, typing] });
  /** @param {import("@codemirror/state").Transaction} transaction */
  const dispatch = (transaction) => { state = transaction.state; };
  if (pasted) dispatch(state.update(state.replaceSelection(pasted), { userEvent: "input.paste" }));
  for (const key of keys) {
    if (key === "\n") insertNewlineAndIndent({ state, dispatch });
    else dispatch(state.update(state.replaceSelection(key), { userEvent: "input.type" }));
  }
  return state.doc.toString();
}
