// Hands the files and folders that a reader has chosen to the page's Python.

/**
 * @typedef {File | FileSystemEntry} Chosen
 * @typedef {{ name: string, data: File }} NamedFile
 */

/** @param {Chosen} item @param {string} parent @returns {Promise<NamedFile[]>} */
async function filesIn(item, parent) {
  const name = `${parent}/${item.name}`;
  if (item instanceof File) return [{ name, data: item }];
  if (item.isFile) {
    const entry = /** @type {FileSystemFileEntry} */ (item);
    return [{ name, data: await new Promise((resolve, reject) => entry.file(resolve, reject)) }];
  }
  const reader = /** @type {FileSystemDirectoryEntry} */ (item).createReader();
  const found = [];
  for (;;) {
    /** @type {FileSystemEntry[]} */
    const batch = await new Promise((resolve, reject) => reader.readEntries(resolve, reject));
    if (!batch.length) return found.flat();
    found.push(...await Promise.all(batch.map((entry) => filesIn(entry, name))));
  }
}

/**
 * @param {Chosen[]} chosen
 * @param {object[]} notes
 * @param {(text: string) => void} progress
 * @returns {Promise<import("./load.mjs").Result>}
 */
export async function readInPython(chosen, notes, progress) {
  // Each gets a folder, because two can have the same name.
  const files = await Promise.all(chosen.map((item, i) => filesIn(item, String(i))));
  const empty = chosen.find((_, i) => !files[i].length);
  if (empty) throw new Error(`The folder ${empty.name} is empty.`);
  const paths = chosen.map((item, i) => `${i}/${item.name}`);
  const started = () => progress("Reading your notebooks …");
  const { kcmLive } = /** @type {any} */ (window);
  progress("Waiting for Python. If a cell is running, it has to end first.");
  const message = { does: "work", files: files.flat(), paths, notes: JSON.stringify(notes) };
  return JSON.parse(await kcmLive.ask(message, { started, progress }));
}
