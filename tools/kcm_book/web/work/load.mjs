// Turns the edited cells that Python has found in a reader's notebooks into drafts.
//
// For example, a notebook of 0.5 has an answer, a changed lab and a new Markdown cell. The answer
// becomes a draft with the edition of 0.5, which the next run merges. The site cannot edit the other
// two, so they become notes, which saving writes back. Its unedited cells change nothing.
import { isEdit } from "./layout.mjs";
import { bodyOf, cellOf, fromRawCell, headerOf, isSameText, sourceOf, withSource } from "./notebooks.mjs";

/**
 * @import { Editions } from "./editions.mjs"
 * @import { Note } from "./notebooks.mjs"
 * @import { Draft } from "./store.mjs"
 * @import { Work } from "./work.mjs"
 * @typedef {Note & { body: string, isUnused: boolean, release: string }} Found An edited cell with its text. The body has no directive.
 * @typedef {{ error?: string, cells: Found[], warnings: string[] }} Result What kcm_book.in_pyodide.saved_work returns.
 * @typedef {{ key: string, id: string, draft: Draft }} Edit
 */

/** In characters. A browser stores about five million for a site, and the answers need room too. */
const ROOM_FOR_IMAGES = 1_000_000;
const INLINE_IMAGE = /data:image\/[\w+.-]+;base64,[\w+/=]*/g;

/** Removes the images that do not fit, and returns a warning for each. @param {Found[]} cells */
function dropLargeImages(cells) {
  const warnings = [];
  let room = ROOM_FOR_IMAGES;
  for (const found of cells.filter(({ cell }) => cell.cell_type === "markdown")) {
    const source = sourceOf(found.cell).replace(INLINE_IMAGE, "");
    const textOnly = { ...found.cell, source, attachments: undefined };
    const size = JSON.stringify(found.cell).length - JSON.stringify(textOnly).length;
    if (size <= room) {
      room -= size;
      continue;
    }
    found.cell = textOnly;
    warnings.push(`The image in cell ${found.position + 1} of chapter ${found.chapter} is too large for the browser's storage. It stays in your file, so keep that file.`);
  }
  return warnings;
}

/** @param {Work} work @param {Editions} editions @param {Found} found @returns {Promise<Edit | undefined>} */
async function editOf(work, editions, { cell, body, isUnused, release, chapter, below, position }) {
  const { id } = cell;
  const edition = editions.ofRelease(release);
  const book = cellOf((await editions.notebooks(edition)).get(chapter), id);
  const source = sourceOf(cell);
  if (isSameText(source, book ? sourceOf(book) : "")) return undefined;
  const raw = fromRawCell(cell);
  if (raw) return { key: work.keyOf(raw.id), ...raw };
  if (book?.cell_type === "code" && cell.cell_type === "code" && (headerOf(book) || work.entryOf(id))) {
    // A draft can start with blank lines, and that of a plain cell even with a directive.
    const code = source.startsWith(headerOf(book)) ? source.slice(headerOf(book).length) : body;
    const draft = { code, base: bodyOf(book), edition: edition.id, reset: isUnused };
    return isEdit(draft) ? { key: work.keyOf(id), id, draft } : undefined;
  }
  const note = { chapter, below, position, cell: withSource(cell, "") };
  return { key: work.noteKeyOf(`${chapter}/${id}`), id, draft: { code: source, base: book && sourceOf(book), note } };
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

/** Returns the notes as cells, so that Python can find them again under other IDs. @param {Work} work */
export function notesOf(work) {
  return [...work.notes().values()].flatMap(({ code, note }) => (note ? [{ ...note.cell, source: code, chapter: note.chapter }] : []));
}

/**
 * Stores the edits in some files, and returns a report. If it throws an error, nothing has changed.
 * @param {Work} work
 * @param {Editions} editions
 * @param {Result} result
 */
export async function loadEdits(work, editions, { error, cells, warnings: fromPython }) {
  if (error) throw new Error(error);
  const warnings = [...fromPython.map((text) => work.withPlaces(text)), ...dropLargeImages(cells)];
  /** @type {Map<string, Edit & { chapter: number }>} */
  const edits = new Map();
  for (const found of cells) {
    let edit = await editOf(work, editions, found);
    if (!edit || edits.get(edit.key)?.draft.code === edit.draft.code) continue;
    if (edits.has(edit.key)) {
      warnings.push(`There are two edits to ${work.titleOf(edit.id, edit.draft)}. The first is in use, and the other is kept as a note.`);
      edit = asNote(work, found.chapter, edit);
    }
    edits.set(edit.key, { ...edit, chapter: found.chapter });
  }
  const all = [...edits.values()];
  const differing = all.filter(({ key, draft }) => (work.store.read(key) ?? draft).code !== draft.code);
  const { changed, older } = work.load(new Map(all.map(({ key, draft }) => [key, draft])));
  const replaced = differing.filter(({ key }) => changed.has(key)).map(({ id, draft }) => work.titleOf(id, draft));
  if (replaced.length) warnings.push(`This has replaced your text in ${replaced.join(", ")}. Earlier versions has what was there.`);
  const taken = all.filter(({ key }) => changed.has(key));
  return { count: all.length, taken, offered: all.filter(({ key }) => older.has(key)), warnings };
}
