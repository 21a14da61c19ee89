// The reader's drafts, as they concern this page.
import { isExported } from "../work/work.mjs";
import { work } from "./page.mjs";

/** @param {string} id */
export const draftOf = (id) => work.store.read(work.keyOf(id));

/** @param {string} id */
export function isEdited(id) {
  const draft = draftOf(id);
  return Boolean(draft && !draft.reset);
}

/** Returns the reader's text of a cell, unless the book's is in use. @param {string} id */
export const codeInUse = (id) => (isEdited(id) ? draftOf(id)?.code : undefined);

/** Returns the edited cells that affect this page. An exercise or a scratch cell affects no other. */
export function edits(entries = work.index) {
  const inUse = work.draftsInUse();
  return entries
    .filter(({ id }) => inUse.has(id))
    .filter((entry) => isExported(entry) || (entry.number === work.book.chapter && !["exercise", "scratch"].includes(entry.kind)));
}

let isScheduled = false;

/** Tells the page that drafts or verdicts have changed, once for all cells that one action changes. */
export function announce() {
  if (isScheduled) return;
  isScheduled = true;
  queueMicrotask(() => {
    isScheduled = false;
    document.dispatchEvent(new Event("kcm-drafts"));
  });
}
