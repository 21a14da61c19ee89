// Underlines syntax errors and undefined names.
import { forEachDiagnostic, linter, nextDiagnostic } from "@codemirror/lint";
import { StateEffect } from "@codemirror/state";
import { EditorView, keymap, ViewPlugin } from "@codemirror/view";
import { ask } from "./analysis.mjs";

const EVENTS = ["kcm-idle", "kcm-drafts"];
const checkAgain = StateEffect.define();

/**
 * @param {EditorView} view
 * @returns {Promise<import("@codemirror/lint").Diagnostic[]>}
 */
async function check({ state }) {
  /** @type {{start: number, end: number, message: string}[]} */
  const found = await ask("problems", state) ?? [];
  const codePoints = [...state.doc.toString()];
  /** @param {number} count */
  const position = (count) => codePoints.slice(0, count).join("").length;
  return found.map(({ start, end, message }) => ({ from: position(start), to: position(end), message, severity: "error" }));
}

// The result also changes when Python becomes available, and when another cell defines a name.
const followPage = ViewPlugin.define((view) => {
  const refresh = () => queueMicrotask(() => view.dispatch({ effects: checkAgain.of(null) }));
  for (const name of EVENTS) document.addEventListener(name, refresh);
  return { destroy: () => EVENTS.forEach((name) => document.removeEventListener(name, refresh)) };
});

/** @param {EditorView} view */
function readNext(view) {
  nextDiagnostic(view);
  forEachDiagnostic(view.state, ({ message }, from) => {
    if (from === view.state.selection.main.from) view.dispatch({ effects: EditorView.announce.of(message) });
  });
  return true;
}

export const problems = [
  linter(check, { needsRefresh: ({ transactions }) => transactions.some(({ effects }) => effects.some((effect) => effect.is(checkAgain))) }),
  followPage,
  keymap.of([{ key: "F8", run: readNext }]),
];
