// Completes names. Nothing is selected at first, so Enter still starts a new line.
import { acceptCompletion, autocompletion, moveCompletionSelection, selectedCompletion } from "@codemirror/autocomplete";
import { localCompletionSource } from "@codemirror/lang-python";
import { ask, describe, isInText } from "./analysis.mjs";
import { renderDescription } from "./hints.mjs";

/** @param {import("@codemirror/autocomplete").CompletionContext} context */
async function complete(context) {
  const { state, pos, explicit } = context;
  const from = state.wordAt(pos)?.from ?? pos;
  const isMember = state.sliceDoc(from - 1, from) === ".";
  if (isInText(state, pos) || (from === pos && !isMember && !explicit)) return null;
  /** @type {{label: string, detail: string, boost: number}[] | undefined} */
  const names = await ask("complete", state, from);
  if (!names) {
    const local = isMember ? null : localCompletionSource(context);
    return local && { ...local, validFor: undefined }; // Python may be ready for the next key
  }

  /** @param {{label: string}} option */
  async function info({ label }) {
    const completed = state.update({ changes: { from, to: pos, insert: label } }).state;
    const description = await describe(completed, from + label.length);
    return description ? renderDescription(description) : null;
  }
  return { from, options: names.map((name) => ({ ...name, info })), validFor: isMember ? /^\w*$/ : /^\w+$/ };
}

/**
 * Accepts the selected completion, or else the first.
 * @param {import("@codemirror/view").EditorView} view
 */
export function acceptFirst(view) {
  if (!selectedCompletion(view.state)) moveCompletionSelection(true)(view);
  return acceptCompletion(view);
}

export const completion = autocompletion({
  override: [complete],
  selectOnOpen: false,
  icons: false,
  activateOnTypingDelay: 0,
  interactionDelay: 0,
});
