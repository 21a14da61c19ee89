// Finds the edits that the download lacks. It compares lines, because Python may not have loaded.
import { changedDefinitions, definitionsIn } from "../work/definitions.mjs";
import { isExported } from "../work/work.mjs";
import { work } from "./page.mjs";

/** @import { Draft } from "../work/store.mjs" */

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
  const mine = lineChanges(base, textIn(draft.code) ?? "");
  let theirs = lineChanges(textIn(later.base) ?? base, textIn(later.code) ?? "");
  // The book may have moved the line that the reader has changed into a helper.
  if (textIn(later.base) && Math.min(...mine.values()) < 0) theirs = lineChanges(later.base ?? "", later.code);
  return mine.size > 0 && [...mine].every(([line, count]) => (theirs.get(line) ?? 0) / count >= 1);
}

/**
 * Returns the notice for an edited cell, which is empty if the download has its edits.
 * @param {string} id
 * @param {Record<string, string>} lastVersions The book's last cell for each name that it replaces.
 * @param {Map<string, Draft>} drafts Those in use.
 */
export function warningAbout(id, lastVersions, drafts) {
  const draft = drafts.get(id);
  if (!draft) return "";
  const later = work.index.slice(work.positionOf(id) + 1).filter(isExported);
  const sentences = [];
  for (const name of changedDefinitions(draft).filter((each) => definitionsIn(draft.code).has(each))) {
    // An answer or a feature can replace the book's last version.
    const versions = later.filter((cell) => cell.id === lastVersions[name] || definitionsIn(drafts.get(cell.id)?.code ?? "").has(name));
    const downloaded = versions.find(({ kind }) => kind === "blank") ?? versions.at(-1);
    if (downloaded && !hasEdit(name, draft, drafts.get(downloaded.id))) {
      sentences.push(`Your edit to ${name} is not in the download, which has the version in ${work.filenameOf(downloaded.id)}.`);
    }
  }
  return sentences.join(" ");
}
