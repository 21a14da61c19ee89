// Shows a name's signature and docstring: under the pointer, in a call, and on request.
import { Prec, StateEffect, StateField } from "@codemirror/state";
import { closeHoverTooltips, EditorView, hoverTooltip, keymap, showTooltip } from "@codemirror/view";
import { describe, nodeBefore } from "./analysis.mjs";
import { goTo } from "./definition.mjs";
import { make, page } from "./page.mjs";

/**
 * @typedef {import("./analysis.mjs").Description} Description
 * @typedef {import("@codemirror/view").Tooltip} Tooltip
 */

const BUSY = "This needs Python, which is loading or running a cell. Try again when it has finished.";
const UNKNOWN = "No definition was found here.";

/** @param {Description} description */
export function renderDescription({ signature, doc }) {
  const root = make("div", "", "kcm-hint");
  root.append(make("div", signature, "kcm-signature"), make("div", doc));
  return root;
}

/**
 * @param {Description} description
 * @param {number} pos
 * @returns {Tooltip}
 */
function tooltip(description, pos) {
  /** @param {EditorView} view */
  function create(view) {
    const dom = renderDescription(description);
    const { place } = description;
    if (place) {
      const button = dom.appendChild(make("button", "Go to definition"));
      button.addEventListener("click", () => {
        closeHint(view);
        goTo(view, place);
      });
    }
    dom.addEventListener("mousedown", (event) => event.preventDefault()); // the editor keeps the focus
    return { dom };
  }
  return { pos, above: true, create };
}

/**
 * Returns the position of the parenthesis that opens the call around the cursor.
 * @param {import("@codemirror/state").EditorState} state
 */
function callStart(state) {
  const { head } = state.selection.main;
  /** @type {import("@lezer/common").SyntaxNode | null} */
  let node = nodeBefore(state, state.sliceDoc(0, head).trimEnd().length);
  for (; node; node = node.parent) {
    const hasEnded = node.lastChild?.name === ")" && node.to <= head;
    if (node.name === "ArgList" && !hasEnded) return node.from;
  }
}

/** @type {import("@codemirror/state").StateEffectType<Tooltip | null>} */
const setHint = StateEffect.define();

/** @type {StateField<Tooltip | null>} */
const field = StateField.define({
  create: () => /** @type {Tooltip | null} */ (null),
  update(hint, transaction) {
    for (const effect of transaction.effects) if (effect.is(setHint)) return effect.value;
    if (!hint) return null;
    if (transaction.docChanged) return callStart(transaction.state) === hint.pos ? hint : null;
    return transaction.selection ? null : hint;
  },
  provide: (self) => showTooltip.from(self),
});

/** @param {EditorView} view */
export function closeHint(view) {
  view.dispatch({ effects: [setHint.of(null), closeHoverTooltips] });
  return false;
}

/**
 * @param {EditorView} view
 * @param {number} position
 * @param {Description | undefined} description
 */
function show(view, position, description) {
  description ??= { signature: "", doc: page.kcmLive.isIdle() ? UNKNOWN : BUSY, place: null };
  const spoken = EditorView.announce.of(`${description.signature} ${description.doc}`);
  view.dispatch({ effects: [setHint.of(tooltip(description, position)), closeHoverTooltips, spoken] });
}

/** @param {EditorView} view */
async function showCall(view) {
  const start = callStart(view.state);
  if (start === undefined || view.state.field(field)) return;
  const description = await describe(view.state, start);
  if (!description || !view.hasFocus || callStart(view.state) !== start) return;
  const [summary] = description.doc.split("\n\n"); // the rest would cover the code
  show(view, start, { ...description, doc: summary });
}

/**
 * Describes the name or the call at the cursor, or goes to its definition if it has one.
 * @param {EditorView} view
 * @param {"describe" | "go"} action
 */
function lookUp(view, action) {
  const { state } = view;
  const { head } = state.selection.main;
  const position = state.wordAt(head) ? head : callStart(state) ?? head;
  describe(state, position).then((description) => {
    if (view.state.doc !== state.doc) return;
    if (action === "go" && description?.place) goTo(view, description.place);
    else show(view, position, description);
  });
  return true;
}

export const hints = [
  field,
  hoverTooltip(async ({ state }, position) => {
    const word = state.wordAt(position);
    if (!word || state.field(field)) return null;
    const description = await describe(state, position);
    return description ? { ...tooltip(description, word.from), end: word.to } : null;
  }, { hideOnChange: true, hoverTime: 500 }),
  EditorView.updateListener.of(({ view, state, transactions }) => {
    const { head } = state.selection.main;
    const startsArgument = /[(,]/.test(state.sliceDoc(head - 1, head));
    if (startsArgument && transactions.some((each) => each.isUserEvent("input.type"))) showCall(view);
  }),
  EditorView.focusChangeEffect.of((_, hasFocus) => (hasFocus ? null : setHint.of(null))),
  EditorView.domEventHandlers({
    click: (event, view) => (event.ctrlKey || event.metaKey) && lookUp(view, "go"),
  }),
  Prec.highest(keymap.of([
    { key: "Escape", run: closeHint },
    { key: "Mod-i", run: (view) => lookUp(view, "describe") },
    { key: "F12", run: (view) => lookUp(view, "go") },
  ])),
];
