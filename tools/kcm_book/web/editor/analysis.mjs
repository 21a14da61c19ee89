// Asks kcm_book.in_pyodide.analysis about an editor's code.
import { ensureSyntaxTree, syntaxTree } from "@codemirror/language";
import { Facet } from "@codemirror/state";
import { draftsOf, page } from "./page.mjs";

/**
 * @typedef {{id: string, header: string}} Cell
 * @typedef {{module: string, name: string, cell: string, chapter: number, line: number}} Place
 * @typedef {{signature: string, doc: string, place: Place | null}} Description
 * @typedef {import("@codemirror/state").EditorState} EditorState
 */

export const PARSE_TIME = 500; // milliseconds; a busy phone needs more than CodeMirror allows itself

/** @type {Facet<Cell, Cell>} */
export const cellFacet = Facet.define({ combine: ([cell]) => cell });

/**
 * Returns Python's answer, or nothing while it is loading or running a cell.
 * @param {"complete" | "describe" | "problems"} asks
 * @param {EditorState} state
 */
export function ask(asks, state, position = 0) {
  const { id, header } = state.facet(cellFacet);
  return page.kcmLive.query({
    asks,
    cell: id,
    header,
    code: state.doc.toString(),
    position: [...state.sliceDoc(0, position)].length, // Python counts code points
    drafts: page.kcmChapter ? draftsOf() : null,
    lesson: page.kcmLive.lessonOf(id),
  });
}

/**
 * @param {EditorState} state
 * @param {number} position
 */
export function nodeBefore(state, position) {
  const tree = ensureSyntaxTree(state, state.doc.length, PARSE_TIME) ?? syntaxTree(state);
  return tree.resolveInner(position, -1);
}

/**
 * @param {EditorState} state
 * @param {number} position
 */
export function isInText(state, position) {
  return ["String", "FormatString", "Comment", "Number"].includes(nodeBefore(state, position).name);
}

/**
 * Describes the name at a position.
 * @param {EditorState} state
 * @param {number} position
 * @returns {Promise<Description | undefined>}
 */
export async function describe(state, position) {
  const word = state.wordAt(position);
  if (word && !isInText(state, word.to)) return ask("describe", state, word.to);
}
