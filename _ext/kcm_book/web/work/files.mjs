// Finds the chapters in the files that a reader has chosen. kcm_lite/_workbook/transfer.py has the
// same rules for Jupyter, and a test gives both the same files.
import { strFromU8, unzipSync } from "fflate";
import { UNUSED_ANSWERS, headerOf, sourceOf } from "./notebooks.mjs";

/**
 * @import { Notebook } from "./notebooks.mjs"
 * @typedef {object} SavedWork
 * @property {Map<number, { name: string, notebook: Notebook }>} chapters
 * @property {Map<string, string>} unusedAnswers By function.
 * @property {string[]} skipped The notebooks that are not chapters.
 */

const MAX_BYTES = 50_000_000;
const IGNORED = ["__MACOSX", "_build", "site-packages", "replaced-notebooks"];

/** @param {string} path */
const partsOf = (path) => path.split(/[/\\]/).filter((part) => part !== ".");

/** @param {string} path */
function isWork(path) {
  const parts = partsOf(path);
  if (parts.some((part) => IGNORED.includes(part) || (part.startsWith(".") && part !== UNUSED_ANSWERS))) return false;
  return path.endsWith(parts.at(-2) === UNUSED_ANSWERS ? ".txt" : ".ipynb");
}

/** @param {File} file @param {number} size */
function checkSize(file, size) {
  if (size <= MAX_BYTES) return;
  throw new Error(`${file.name} is larger than the limit of ${MAX_BYTES / 1e6} MB, unpacked, for all files together. `
    + "Use only the notebooks, and clear their outputs if they are still too large.");
}

/** @param {File} file @param {Uint8Array} content @param {import("fflate").UnzipFileFilter} filter */
function unzip(file, content, filter) {
  try {
    return unzipSync(content, { filter });
  } catch (cause) {
    throw new Error(`${file.name} is not a complete ZIP file or a notebook. Save or download it again.`, { cause });
  }
}

/** @param {File[]} files */
async function unpack(files) {
  const found = [];
  let total = 0;
  for (const file of files) {
    checkSize(file, total + file.size);
    const content = new Uint8Array(await file.arrayBuffer().catch(() => {
      throw new Error(`${file.name} cannot be read. If it is a folder, compress it, or choose the notebooks in it.`);
    }));
    if (/\.(ipynb|json)$/i.test(file.name)) {
      total += file.size;
      found.push({ name: file.name, text: strFromU8(content), isChosen: true });
      continue;
    }
    unzip(file, content, ({ size, originalSize }) => {
      total += Math.max(size, originalSize);
      return false;
    });
    checkSize(file, total);
    for (const [path, bytes] of Object.entries(unzip(file, content, ({ name }) => isWork(name)))) {
      found.push({ name: files.length > 1 ? `${file.name}/${path}` : path, text: strFromU8(bytes), isChosen: false });
    }
  }
  return found;
}

/** @param {any} cell */
function isCell({ id = "", cell_type: type, source, metadata }) {
  return [id, type, source].flat().every((text) => typeof text === "string") && metadata?.constructor === Object;
}

/** @param {string} text @returns {Notebook | undefined} */
function decode(text) {
  try {
    const notebook = JSON.parse(text);
    return notebook.cells.every(isCell) ? notebook : undefined;
  } catch {
    return undefined;
  }
}

/** Returns a chapter's number, or 0. @param {string} fileName @param {Notebook} notebook @param {string[]} pages */
function chapterOf(fileName, { cells }, pages) {
  if (!cells.some(headerOf)) return 0;
  const code = cells.filter((cell) => cell.cell_type === "code").map(sourceOf).join("\n");
  const call = code.match(/^open_chapter\(([1-9])\)/m);
  return call ? Number(call[1]) : pages.findIndex((page) => fileName === `${page}.ipynb`) + 1;
}

/** @param {Notebook} notebook */
const textsOf = ({ cells }) => JSON.stringify(cells.map((cell) => [cell.cell_type, sourceOf(cell)]));

/** @param {File[]} files @param {string[]} pages The names of the chapters. @returns {Promise<SavedWork>} */
export async function readFiles(files, pages) {
  /** @type {SavedWork} */
  const saved = { chapters: new Map(), unusedAnswers: new Map(), skipped: [] };
  for (const { name, text, isChosen } of await unpack(files)) {
    const fileName = partsOf(name).at(-1) ?? "";
    if (fileName.endsWith(".txt")) {
      saved.unusedAnswers.set(fileName.slice(0, -".txt".length), text.replaceAll("\r\n", "\n"));
      continue;
    }
    const notebook = decode(text);
    if (!notebook && (isChosen || pages.some((page) => fileName.startsWith(page)))) {
      throw new Error(`${name} is damaged or incomplete. Save or download it again.`);
    }
    const chapter = notebook ? chapterOf(fileName, notebook, pages) : 0;
    if (!notebook || !chapter) {
      saved.skipped.push(name);
      continue;
    }
    if (!notebook.cells.every(({ id }) => id && typeof id === "string")) {
      throw new Error(`${name} has lost the IDs of its cells. Use a copy that JupyterLab saved.`);
    }
    const other = saved.chapters.get(chapter);
    if (other && textsOf(other.notebook) !== textsOf(notebook)) {
      throw new Error(`${other.name} and ${name} are two versions of chapter ${chapter}. Use only one of them.`);
    }
    saved.chapters.set(chapter, { name, notebook });
  }
  if (!saved.chapters.size) {
    throw new Error(`${files.length > 1 ? "This selection" : files[0].name} has no chapter of the book's first part. `
      + `Use the file from Save my work, a project from 0.7 or later, or a notebook such as ${pages[0]}.ipynb.`);
  }
  return saved;
}
