// What the panel says after a load, and its offers of the texts that a load has left out or replaced.
import { announceReplacement, button, counted, element, listing } from "./elements.mjs";

/**
 * @import { Work } from "./work.mjs"
 * @typedef {import("./load.mjs").Edit & { chapter: number }} Edit
 */

/** @param {Work} work @param {Edit[]} taken @param {number} known How many of the file's edits this browser already had. */
export function describeLoad(work, taken, known) {
  if (!taken.length) return ["Loaded no new edits, so nothing has changed."];
  const others = known ? ` This browser already had the other ${counted(known, "edit")}.` : "";
  const lines = [`Loaded ${counted(taken.length, "edit")}.${others} None of that code has run.`];
  for (const [i, title] of work.book.titles.entries()) {
    const edits = taken.filter(({ chapter }) => chapter === i + 1);
    const names = edits.filter(({ draft }) => !draft.note).map(({ id, draft }) => work.nameOf(id, draft) + (draft.reset ? " (not in use)" : ""));
    if (names.length < edits.length) names.push(`${counted(edits.length - names.length, "cell")} for Jupyter only`);
    if (edits.length) lines.push(`${title}: ${names.join("; ")}`);
  }
  return lines;
}

/**
 * @param {Work} work
 * @param {Edit[]} offered
 * @param {(chosen: Edit[]) => void} used
 */
export function offerOlder(work, offered, used) {
  const problem = element("p", "kcm-notice");

  /** @param {Edit[]} chosen */
  function use(chosen) {
    try {
      work.addToLoad(new Map(chosen.map(({ key, draft }) => [key, draft])));
    } catch (error) {
      problem.textContent = /** @type {Error} */ (error).message;
      return;
    }
    announceReplacement();
    used(chosen);
  }

  const rows = offered.map((edit) => {
    const text = element("details", "", element("summary", "", work.titleOf(edit.id, edit.draft)), listing(edit.draft.code));
    return element("li", "", text, button("Restore", () => use([edit])));
  });
  // The file can still be the newest, if the reader has gone back to an earlier text in another browser.
  const summary = element("p", "", `For ${counted(offered.length, "cell")}, the file has code that this browser had before. Your current code stays, unless you restore the file's.`);
  const all = offered.length > 1 ? [button("Restore all from the file", () => use(offered))] : [];
  return element("div", "kcm-offers", summary, problem, ...all, element("ul", "", ...rows));
}

/** Returns an offer of the unsaved texts that loads have replaced, if there are any. @param {Work} work */
export function offerDisplaced(work) {
  const texts = work.displaced.list();
  const problem = element("p", "kcm-notice");

  /** @param {string} label @param {() => void} change */
  const action = (label, change) => button(label, () => {
    try {
      change();
    } catch (error) {
      problem.textContent = /** @type {Error} */ (error).message;
      return;
    }
    announceReplacement();
  });

  const rows = texts.map((text) => {
    const title = work.titleOf(text.key.slice(text.key.lastIndexOf("#") + 1), text.draft);
    const code = element("details", "", element("summary", "", title), listing(text.draft.code));
    const restore = action("Restore mine", () => work.restoreDisplaced(text));
    const dismiss = action("Dismiss", () => work.displaced.dismiss(text));
    return element("li", "", code, element("div", "kcm-actions", restore, dismiss));
  });
  const summary = element("p", "", `Loading has replaced ${counted(texts.length, "unsaved edit")}, which only this browser has.`);
  return texts.length ? [element("div", "kcm-offers", summary, problem, element("ul", "", ...rows))] : [];
}
