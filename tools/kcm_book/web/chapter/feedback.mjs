// What a cell of the first part shows about earlier work: its last verdict, and a way out of an error.
import { announceReplacement, button, element } from "../work/elements.mjs";

const MAX_OFFERS = 3;

/**
 * Fills the line that stands in for a check's stored output.
 * @param {HTMLElement} line
 * @param {import("../work/verdicts.mjs").Verdict | undefined} verdict
 * @param {boolean} hasResult Whether the cell still shows the output of its last run.
 * @param {boolean} hasEdits Whether it would run any of the reader's code.
 */
export function showVerdict(line, verdict, hasResult, hasEdits) {
  let style = "kcm-quiet";
  let text = "";
  if (verdict && !verdict.isCurrent) {
    text = "Your code has changed since this check. Run it again.";
  } else if (verdict && !hasResult) {
    style = verdict.passed ? "kcm-pass" : "kcm-fail";
    text = verdict.passed ? "Passed, when you last ran this code." : "Not yet, when you last ran this code. Run it to see why.";
  } else if (hasEdits && !hasResult) {
    text = "Run this cell to check your code.";
  }
  if (text === line.textContent) return; // this runs for each check at each key
  line.className = `kcm-remembered ${style}`;
  line.textContent = text;
}

/**
 * Returns buttons that set aside the edits on which a failed run depended.
 * @param {import("../work/work.mjs").Work} work
 * @param {string[]} ids The edited cells, the most likely cause first.
 * @param {() => void} retry
 */
export function offerBookVersions(work, ids, retry) {
  const buttons = ids.slice(0, MAX_OFFERS).map((id) => button(`Use the book's version of ${work.titleOf(id)}`, () => {
    work.setReset(work.keyOf(id), true);
    announceReplacement();
    retry();
  }));
  const showAll = button("Show my edits", () => document.dispatchEvent(new Event("kcm-show-edits")));
  return element("div", "kcm-actions d-print-none", ...buttons, showAll);
}
