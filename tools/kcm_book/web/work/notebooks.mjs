// The parts of the notebook format that saving and loading share.

/**
 * @typedef {{ id: string, cell_type: string, source: string | string[], metadata: any, [field: string]: unknown }} Cell
 * @typedef {{ cells: Cell[], metadata?: any }} Notebook
 * @typedef {object} Note Where a cell belongs that the site keeps, but cannot edit.
 * @property {number} chapter
 * @property {string} below The ID of the nearest cell of the book, at or above it.
 * @property {number} position Its index, which orders the notes below one cell.
 * @property {Cell} cell The cell without its text and outputs.
 */

export const UNUSED_ANSWERS = ".unused-answers";
// Only the book's own cells are split here. The build has checked their directives.
const HEADER = /^#\s*\|.*\n*/;

/** @param {Cell} cell */
export const sourceOf = (cell) => [cell.source].flat().join("").replaceAll("\r\n", "\n");

/** Returns the directive of one of the book's cells, and the blank lines after it. @param {Cell} cell */
export function headerOf(cell) {
  if (cell.cell_type !== "code") return "";
  return sourceOf(cell).match(HEADER)?.[0] ?? "";
}

/** Returns the text that the site's editor shows. @param {Cell} cell */
export const bodyOf = (cell) => sourceOf(cell).slice(headerOf(cell).length);

/** Returns the function that a blank asks for. @param {Cell} cell */
export const targetOf = (cell) => headerOf(cell).trim().split(/\s/).at(-1);

/** @param {string} one @param {string} other */
export const isSameText = (one, other) => one.trimEnd() === other.trimEnd();

/** @param {Notebook | undefined} notebook @param {string} id */
export const cellOf = (notebook, id) => notebook?.cells.find((cell) => cell.id === id);

/** Returns a cell with another text, and no output. @param {Cell} cell @param {string} text @returns {Cell} */
export function withSource(cell, text) {
  const cleared = cell.cell_type === "code" ? { outputs: [], execution_count: null } : {};
  return { ...cell, ...cleared, source: text.match(/[^\n]*\n|[^\n]+/g) ?? [] };
}

/** @param {Notebook} notebook */
export const encode = (notebook) => `${JSON.stringify(notebook, null, 1)}\n`;

/** @param {string} id */
const headingOf = (id) => `Your version of the cell ${id}, which this notebook does not use:\n\n`;

/**
 * Returns a raw cell for a draft that cannot take its cell's place. Jupyter only displays it.
 * @param {string} id
 * @param {import("./store.mjs").Draft} draft
 */
export function asRawCell(id, { code, base, edition, reset }) {
  const metadata = { kcm_lite: { draft: id, base, edition, reset } };
  return withSource({ cell_type: "raw", id: `${id}-draft`, metadata, source: [] }, headingOf(id) + code);
}

/**
 * Returns the draft in such a cell.
 * @param {Cell} cell
 * @returns {{ id: string, draft: import("./store.mjs").Draft } | undefined}
 */
export function fromRawCell(cell) {
  const { draft: id, base, edition, reset } = cell.metadata.kcm_lite ?? {};
  if (typeof id !== "string" || !sourceOf(cell).startsWith(headingOf(id))) return undefined;
  const draft = {
    code: sourceOf(cell).slice(headingOf(id).length),
    base: typeof base === "string" ? base : undefined,
    edition: edition ? String(edition) : undefined,
    reset: Boolean(reset),
  };
  return { id, draft };
}
