// Finds the edits that the download lacks. It compares lines, because Python may not have loaded.
import { changedDefinitions, definitionsIn } from "../work/definitions.mjs";
import { isExported } from "../work/work.mjs";
import { homesOf } from "./homes.mjs";

/**
 * @import { Draft } from "../work/store.mjs"
 * @import { Work } from "../work/work.mjs"
 */

/** Returns how many more times a text has each line than an earlier text. @param {string} before @param {string} after */
function lineChanges(before, after) {
  /** @type {Map<string, number>} */
  const counts = new Map();
  for (const line of after.split("\n")) counts.set(line.trim(), (counts.get(line.trim()) ?? 0) + 1);
  for (const line of before.split("\n")) counts.set(line.trim(), (counts.get(line.trim()) ?? 0) - 1);
  return new Map([...counts].filter(([line, count]) => line && count));
}

/** @param {string} name @param {Draft} draft @param {Draft | undefined} later */
function hasEdit(name, draft, later) {
  if (!later) return false;
  /** @param {string | undefined} code */
  const textIn = (code) => definitionsIn(code ?? "").get(name);
  const base = textIn(draft.base) ?? "";
  const edited = textIn(draft.code) ?? "";
  const mine = lineChanges(base, edited);
  // The book may have moved lines into a helper. A new line counts only beside its neighbors.
  const names = new Set([name, ...homesOf(name, definitionsIn(later.code), base, edited)]);
  /** @param {string} code */
  const partsIn = (code) => [...names].map((each) => definitionsIn(code).get(each) ?? "").join("");
  let theirs = lineChanges(textIn(later.base) ? partsIn(later.base ?? "") : base, partsIn(later.code));
  if (textIn(later.base) && Math.min(...mine.values()) < 0) theirs = lineChanges(later.base ?? "", later.code);
  return mine.size > 0 && [...mine].every(([line, count]) => (theirs.get(line) ?? 0) / count >= 1);
}

/**
 * Returns whether a later cell has only changes that some texts of an earlier cell have too.
 * Any other change could be the same edit in other words.
 * @param {Draft} later @param {Draft} draft @param {string[]} texts
 */
function hasOnlyRepeats(later, { base = "" }, texts) {
  const known = new Set(texts.flatMap((text) => [...lineChanges(base, text).keys()]));
  const changed = [...lineChanges(later.base ?? "", later.code).keys()];
  return changed.length > 0 && changed.every((line) => known.has(line)); // it is empty if lines have only moved
}

/**
 * Returns each edited definition of a cell whose lines the download lacks, with the cell that replaces it.
 * @param {Work} work
 * @param {string} id
 * @param {Record<string, string>} lastVersions The book's last cell for each name that it replaces.
 * @param {Map<string, Draft>} drafts Those in use.
 * @param {string[]} earlier The texts of the cell that the reader has repeated.
 */
export function missingEdits(work, id, lastVersions, drafts, earlier) {
  const draft = drafts.get(id);
  if (!draft) return [];
  const later = work.index.slice(work.positionOf(id) + 1).filter(isExported);
  const missing = [];
  for (const name of changedDefinitions(draft).filter((each) => definitionsIn(draft.code).has(each))) {
    // An answer or a feature can replace the book's last version.
    const versions = later.filter((cell) => cell.id === lastVersions[name] || definitionsIn(drafts.get(cell.id)?.code ?? "").has(name));
    const downloaded = versions.find(({ kind }) => kind === "blank") ?? versions.at(-1);
    const theirs = downloaded && drafts.get(downloaded.id);
    if (!downloaded || hasEdit(name, draft, theirs)) continue;
    const isCertain = !theirs || theirs.code === theirs.base || hasOnlyRepeats(theirs, draft, [draft.code, ...earlier]);
    missing.push({ name, id: downloaded.id, isCertain });
  }
  return missing;
}
