// Puts the browser's drafts into the book's notebooks, by cell ID. No code runs or is parsed.
//
// A notebook's stamp tells Jupyter which lines are the reader's, so a draft of an exported cell goes
// only where the notebook has the text from which it started. For example, chapter 3 has a draft
// from 0.4 that no run has merged. That chapter is then saved as the notebook of 0.4. If it also has
// a draft of a cell that 0.4 lacks, that text goes into a raw cell, from which loading restores it.
import { isEdit } from "./layout.mjs";
import { UNUSED_ANSWERS, asRawCell, bodyOf, cellOf, encode, headerOf, isSameText, sourceOf, targetOf, withSource } from "./notebooks.mjs";

/**
 * @import { Edition, Editions } from "./editions.mjs"
 * @import { Cell, Notebook } from "./notebooks.mjs"
 * @import { Draft } from "./store.mjs"
 * @import { Work } from "./work.mjs"
 * @typedef {object} Placed
 * @property {string} id
 * @property {Draft} draft
 * @property {number} chapter
 * @property {Edition} [edition] The edition that it needs, if it is a part of the package.
 */

/** The formats whose drafts have no stamp, newest first. */
const WITHOUT_STAMPS = ["3", "2", "1"];

/** @param {Notebook | undefined} notebook @param {string} id @param {Draft} draft */
function fits(notebook, id, draft) {
  const cell = cellOf(notebook, id);
  if (cell?.cell_type !== "code") return false;
  return !headerOf(cell) || isSameText(bodyOf(cell), draft.base ?? bodyOf(cell));
}

/**
 * Returns the editions that a stamp can mean, starting with the one that fits the most of its drafts.
 * @param {Editions} editions
 * @param {[string, Draft][]} drafts
 * @param {Draft["edition"]} stamp
 */
async function likelyEditions(editions, drafts, stamp) {
  if (stamp) return editions.withStamp(String(stamp));
  const counted = [];
  for (const edition of WITHOUT_STAMPS.flatMap((format) => editions.withStamp(format))) {
    const notebooks = [...(await editions.notebooks(edition)).values()];
    const fitting = drafts.filter(([id, draft]) => !draft.edition && notebooks.some((notebook) => fits(notebook, id, draft)));
    counted.push({ edition, count: fitting.length });
  }
  return counted.sort((one, other) => other.count - one.count).map(({ edition }) => edition);
}

/**
 * @param {Work} work
 * @param {Editions} editions
 * @param {[string, Draft][]} drafts All of them.
 * @param {string} id
 * @param {Draft} draft
 * @returns {Promise<Placed>}
 */
async function place(work, editions, drafts, id, draft) {
  const entry = work.entryOf(id);
  if (entry && (draft.reset || !["package", "blank"].includes(entry.kind))) return { id, draft, chapter: entry.number };
  // The site is also published between releases, so a stamp can be unknown.
  for (const edition of [...await likelyEditions(editions, drafts, draft.edition), ...editions.all]) {
    for (const [chapter, notebook] of await editions.notebooks(edition)) {
      const cell = cellOf(notebook, id);
      if (cell && fits(notebook, id, draft)) return { id, draft, chapter, edition: headerOf(cell) ? edition : undefined };
    }
  }
  return { id, draft, chapter: entry?.number ?? 1 };
}

/**
 * Returns the drafts' own edition that takes the most of them. Of equal ones it is the oldest,
 * because Jupyter then tests the edits before it carries them to the current edition.
 * @param {Editions} editions
 * @param {number} chapter
 * @param {Placed[]} placed
 */
async function chooseEdition(editions, chapter, placed) {
  let best = editions.current;
  let most = 0;
  for (const edition of editions.all.filter((each) => placed.some((one) => one.edition === each))) {
    const notebook = (await editions.notebooks(edition)).get(chapter);
    const count = placed.filter((one) => one.edition && fits(notebook, one.id, one.draft)).length;
    if (count >= most) {
      best = edition;
      most = count;
    }
  }
  return best;
}

/**
 * Returns a cell in the reader's layout. That is no edit, so it is no reason to save an earlier edition.
 * @param {Cell} cell
 * @param {Draft | undefined} draft
 */
function withLayout(cell, draft) {
  if (!draft || draft.reset || isEdit(draft) || !isSameText(bodyOf(cell), draft.base ?? "")) return cell;
  return withSource(cell, headerOf(cell) + draft.code);
}

/** @param {Cell[]} cells @param {Draft[]} notes @returns {Cell[]} */
function withNotes(cells, notes) {
  /** @type {Map<string, Cell[]>} Each of the book's cells, followed by the notes below it. */
  const groups = new Map([["", []]]);
  for (const cell of cells) groups.set(cell.id, [cell]);
  /** @type {Cell[]} */
  const atEnd = [];
  const ids = new Set(groups.keys());
  const located = notes.flatMap(({ code, base, note }) => (note ? [{ code, base, ...note }] : []));
  for (const { code, base, below, cell } of located.sort((one, other) => one.position - other.position)) {
    const written = withSource(cell, code);
    const own = groups.get(cell.id);
    if (own && sourceOf(own[0]) === base) {
      own[0] = written;
      continue;
    }
    // If the book has changed a cell since the reader did, the notebook gets both versions.
    const group = groups.get(below) ?? atEnd;
    if (group.some((other) => other.id.startsWith(cell.id) && sourceOf(other) === code)) continue;
    while (ids.has(written.id)) written.id += "-mine";
    ids.add(written.id);
    group.push(written);
  }
  return [...[...groups.values()].flat(), ...atEnd];
}

/** @param {Cell} cell @param {[string, string][]} embeddings */
function withImages(cell, embeddings) {
  if (cell.cell_type !== "markdown") return cell;
  let text = sourceOf(cell);
  for (const [markdown, html] of embeddings) text = text.replaceAll(markdown, () => html);
  return text === sourceOf(cell) ? cell : withSource(cell, text);
}

/**
 * Returns the files that leave the browser, and remembers their texts for when they come back.
 * @param {Work} work
 * @param {Editions} editions
 * @param {number} [only]
 */
export async function filesToSave(work, editions, only) {
  const digests = work.digests(); // the reader can type during the download
  const saved = await notebookFiles(work, editions, only);
  work.seen.add(digests);
  return { ...saved, digests };
}

/**
 * Returns the text of each file by its path, and what the reader must know about them.
 * @param {Work} work
 * @param {Editions} editions
 * @param {number} [only] A chapter that is to be saved alone, as one file.
 */
export async function notebookFiles(work, editions, only) {
  /** @type {Placed[]} */
  const placed = [];
  const drafts = [...work.edits()].filter(([id, draft]) => work.travels(id, draft));
  for (const [id, draft] of drafts) {
    const found = await place(work, editions, drafts, id, draft);
    const hasMovedHere = only && work.entryOf(id)?.number === only && found.chapter !== only;
    placed.push(hasMovedHere ? { id, draft, chapter: only } : found);
  }
  /** @type {Record<string, string>} */
  const files = {};
  const warnings = [];
  for (const [i, page] of work.book.pages.entries()) {
    const chapter = i + 1;
    if (only && chapter !== only) continue;
    const name = `${page}.ipynb`;
    const own = placed.filter((one) => one.chapter === chapter);
    const edition = await chooseEdition(editions, chapter, own);
    if (edition !== editions.current) warnings.push(`${name} is an earlier edition of the book, because you made its edits there. It still runs and loads.`);
    const notebook = /** @type {Notebook} */ ((await editions.notebooks(edition)).get(chapter));
    const cells = notebook.cells.map((cell) => withLayout(cell, work.store.read(work.keyOf(cell.id))));
    for (const { id, draft } of own) {
      const cell = cellOf(notebook, id);
      if (cell && fits(notebook, id, draft) && !(draft.reset && only)) {
        const source = headerOf(cell) + draft.code;
        cells[notebook.cells.indexOf(cell)] = withSource(cell, source);
        if (draft.reset) files[`${UNUSED_ANSWERS}/${targetOf(cell)}.txt`] = source.trim();
        continue;
      }
      cells.push(asRawCell(id, draft));
      const subject = work.nameOf(id, draft);
      warnings.push(draft.reset
        ? `${name} uses the book's version of ${subject}, as you have chosen. Your answer is only text at its end, which loading it here keeps set aside.`
        : `Your edit to ${subject} is only text at the end of ${name}, because it is from another edition. Jupyter does not use it, but loading it here restores it.`);
    }
    const notes = [...work.notes().values()].filter(({ note, reset }) => note?.chapter === chapter && !reset);
    const embeddings = only ? await editions.embeddings() : [];
    files[name] = encode({ ...notebook, cells: withNotes(cells, notes).map((cell) => withImages(cell, embeddings)) });
  }
  return { files, warnings };
}
