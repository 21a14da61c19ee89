// Turns a reader's notebooks into drafts, by comparing each with the edition from which it started.
//
// For example, a notebook of 0.5 has an answer, a changed lab and a new Markdown cell. The answer
// becomes a draft with the edition of 0.5, which the next run merges. The site cannot edit the other
// two, so they become notes, which saving writes back. Its unedited cells change nothing.
import { readFiles } from "./files.mjs";
import { NO_STAMP, bodyOf, cellOf, fromRawCell, headerOf, isSameText, sourceOf, stampOf, targetOf, withSource } from "./notebooks.mjs";

/**
 * @import { Edition, Editions } from "./editions.mjs"
 * @import { Notebook } from "./notebooks.mjs"
 * @import { Draft } from "./store.mjs"
 * @import { Work } from "./work.mjs"
 * @typedef {{ edition: Edition, original: Notebook }} Origin
 * @typedef {{ key: string, id: string, draft: Draft }} Edit
 */

/** @param {Notebook} notebook */
const linesOf = (notebook) => new Set(notebook.cells.flatMap((cell) => sourceOf(cell).split("\n").map((line) => `${cell.id} ${line}`)));

/** Counts the lines that only one of two notebooks has. @param {Notebook} notebook @param {Notebook} original */
function distance(notebook, original) {
  const own = linesOf(notebook);
  const book = linesOf(original);
  return own.size + book.size - 2 * [...own].filter((line) => book.has(line)).length;
}

/** @param {Editions} editions @param {number} chapter @param {string} name @param {Notebook} notebook @returns {Promise<Origin>} */
async function findOrigin(editions, chapter, name, notebook) {
  const stamp = stampOf(notebook);
  let origin;
  // Some tools remove a notebook's metadata, and two releases share a stamp.
  for (const edition of stamp === NO_STAMP ? editions.all : editions.withStamp(stamp)) {
    const original = (await editions.notebooks(edition)).get(chapter);
    if (original && (!origin || distance(notebook, original) < distance(notebook, origin.original))) origin = { edition, original };
  }
  if (origin) return origin;
  throw new Error(`${name} has the unknown edition "${stamp.slice(0, 40)}", so it is probably from a later release of the book. `
    + "Load it on the site of that release.");
}

/** Says how the exported cells differ from the book's, if they do. @param {Work} work @param {Notebook} notebook @param {Notebook} original */
function rearrangement(work, notebook, original) {
  const book = original.cells.filter(headerOf);
  // Whatever the reader types into one of the site's plain cells is a draft, even a directive.
  const plain = new Set(original.cells.filter((cell) => !headerOf(cell) && work.entryOf(cell.id)).map(({ id }) => id));
  const own = notebook.cells.filter((cell) => headerOf(cell) && !plain.has(cell.id));
  const deleted = book.find(({ id }) => !own.some((cell) => cell.id === id));
  if (deleted) return `its package cell ${deleted.id} was deleted, or has lost its first line`;
  const added = own.find((cell) => !book.some(({ id }) => id === cell.id) || cellOf(notebook, cell.id) !== cell);
  if (added) return `a package cell was added (${headerOf(added).trim()})`;
  const moved = own.find((cell, i) => cell.id !== book[i].id || headerOf(cell).replace(/\s/g, "") !== headerOf(book[i]).replace(/\s/g, ""));
  return moved ? `its package cell ${moved.id} was moved` : undefined;
}

/**
 * @param {Work} work
 * @param {number} chapter
 * @param {Notebook} notebook
 * @param {Origin} origin
 * @param {Map<string, string>} unusedAnswers
 * @returns {Generator<Edit>}
 */
function* editsIn(work, chapter, notebook, { edition, original }, unusedAnswers) {
  const seen = new Set();
  let below = "";
  for (const [position, cell] of notebook.cells.entries()) {
    let { id } = cell;
    while (seen.has(id)) id += "-copy"; // some editors copy a cell together with its ID
    seen.add(id);
    const book = cellOf(original, id);
    const source = sourceOf(cell);
    if (book) below = id;
    if (isSameText(source, book ? sourceOf(book) : "")) continue;
    const note = { chapter, below, position, cell: withSource({ ...cell, id }, "") };
    const raw = fromRawCell(cell);
    if (raw) {
      yield { key: work.keyOf(raw.id), ...raw };
    } else if (book?.cell_type === "code" && cell.cell_type === "code" && (headerOf(book) || work.entryOf(id))) {
      const code = source.startsWith(headerOf(book)) ? source.slice(headerOf(book).length) : bodyOf(cell);
      const reset = unusedAnswers.get(targetOf(book) ?? "") === source.trim();
      yield { key: work.keyOf(id), id, draft: { code, base: bodyOf(book), edition: edition.id, reset } };
    } else {
      yield { key: work.noteKeyOf(`${chapter}/${id}`), id, draft: { code: source, base: book && sourceOf(book), note } };
    }
  }
}

/**
 * Returns a second edit to one cell as a note. A file has two if the book has moved that cell, or
 * if the reader has repeated the edit from a raw cell.
 * @param {Work} work
 * @param {number} chapter
 * @param {Edit} edit
 * @returns {Edit}
 */
function asNote(work, chapter, { id, draft }) {
  const cell = { id: `${id}-other`, cell_type: "raw", metadata: {}, source: [] };
  const note = { chapter, below: id, position: 0, cell };
  return { key: work.noteKeyOf(`${chapter}/${cell.id}`), id: cell.id, draft: { code: draft.code, note } };
}

/**
 * Stores the edits in some files, and returns a report. If it throws an error, nothing has changed.
 * @param {Work} work
 * @param {Editions} editions
 * @param {File[]} files
 */
export async function loadFiles(work, editions, files) {
  const { chapters, unusedAnswers, skipped } = await readFiles(files, work.book.pages);
  /** @type {Map<string, Edit & { chapter: number }>} */
  const edits = new Map();
  const warnings = [];
  for (const [chapter, { name, notebook }] of [...chapters].sort(([one], [other]) => one - other)) {
    const origin = await findOrigin(editions, chapter, name, notebook);
    const change = rearrangement(work, notebook, origin.original);
    if (change) {
      warnings.push(`${name} was not loaded, because ${change}. The site cannot add, move or delete cells. `
        + "Keep this file, and continue in Jupyter, or put your code into the book's cells there.");
      continue;
    }
    for (let edit of editsIn(work, chapter, notebook, origin, unusedAnswers)) {
      const other = edits.get(edit.key);
      if (other?.draft.code === edit.draft.code) continue;
      if (other) {
        warnings.push(`There are two edits to ${edit.id}. The first is in use, and the other is kept as a note.`);
        edit = asNote(work, chapter, edit);
      }
      edits.set(edit.key, { ...edit, chapter });
    }
  }
  const replaced = [...edits.values()].filter(({ key, draft }) => (work.store.read(key) ?? draft).code !== draft.code);
  const changed = work.load(new Map([...edits].map(([key, { draft }]) => [key, draft])));
  if (replaced.length) {
    warnings.push(`This has replaced your text in ${replaced.map(({ id }) => id).join(", ")}. Earlier versions has what was there.`);
  }
  warnings.push(...skipped.map((name) => `Skipped ${name}, which is not a chapter.`));
  return { taken: [...edits.values()].filter(({ key }) => changed.has(key)), warnings };
}
