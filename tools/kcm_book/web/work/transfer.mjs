// The lazy entry point for saving and loading. It connects both to the browser's files.
import { strFromU8, strToU8, zipSync } from "fflate";
import { Editions } from "./editions.mjs";
import { loadEdits, notesOf } from "./load.mjs";
import { encode, withSource } from "./notebooks.mjs";
import { readInPython } from "./python.mjs";
import { filesToSave, notebookFiles } from "./save.mjs";

/** @import { Work } from "./work.mjs" */

/** @param {URL | string} url */
async function download(url) {
  const answer = await fetch(url, { cache: "no-cache" }).catch(() => undefined);
  if (!answer?.ok) throw new Error("The book's notebooks could not be downloaded. Check your connection, and try again.");
  return new Uint8Array(await answer.arrayBuffer());
}

/** @type {Editions | undefined} */
let editions;
async function openEditions() {
  editions ??= await Editions.open((name) => download(new URL(`notebooks/${name}`, import.meta.url)));
  return editions;
}

/** @param {string} name @param {string | Uint8Array} content */
function offer(name, content) {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([/** @type {BlobPart} */ (content)], { type: "application/octet-stream" }));
  link.download = name;
  link.click();
}

/** Downloads the notebooks that saving this work needs, so that it then needs no connection. @param {Work} work */
export async function prepare(work) {
  const opened = await openEditions();
  await notebookFiles(work, opened);
  await opened.images();
}

/** Returns the files for a project's notebooks folder, with the images in base64, and the warnings. @param {Work} work */
export async function collect(work) {
  const opened = await openEditions();
  const { files, warnings } = await filesToSave(work, opened);
  const images = (await opened.images()).map(([name, content]) => [name, btoa(strFromU8(content, true))]);
  return { files, images: Object.fromEntries(images), warnings };
}

/** Downloads all chapters, and returns the number of edits and the warnings. @param {Work} work */
export async function saveWork(work) {
  const opened = await openEditions();
  const { files, warnings, digests } = await filesToSave(work, opened);
  /** @type {[string, Uint8Array][]} */
  const entries = Object.entries(files).map(([name, text]) => [`my-work/${name}`, strToU8(text)]);
  const images = (await opened.images()).map(([name, content]) => [`my-work/${name}`, content]);
  offer("my-work.zip", zipSync(Object.fromEntries([...entries, ...images])));
  work.markSaved(digests);
  return { count: digests.size, warnings };
}

/** Downloads this page's chapter, and returns the warnings. @param {Work} work */
export async function saveChapter(work) {
  const { files, warnings } = await filesToSave(work, await openEditions(), work.book.chapter);
  for (const [name, text] of Object.entries(files)) offer(name, text);
  return warnings;
}

/**
 * Downloads a notebook from outside the first part.
 * @param {string} url
 * @param {Map<string, string>} sources The edited cells, by ID.
 */
export async function saveNotebook(url, sources) {
  /** @type {import("./notebooks.mjs").Notebook} */
  const notebook = JSON.parse(strFromU8(await download(url)));
  const cells = notebook.cells.map((cell) => {
    const source = sources.get(cell.id);
    return source === undefined ? cell : withSource(cell, source);
  });
  offer(url.slice(url.lastIndexOf("/") + 1), encode({ ...notebook, cells }));
}

/** @param {Work} work @param {import("./python.mjs").Chosen[]} chosen @param {(text: string) => void} progress */
export async function loadWork(work, chosen, progress) {
  return loadEdits(work, await openEditions(), await readInPython(chosen, notesOf(work), progress));
}
