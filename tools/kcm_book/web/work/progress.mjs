// The panel's list of blanks, exercises, rules and features, each with its verdict.
import { cellLink, element } from "./elements.mjs";
import { isEdit } from "./layout.mjs";

/** @import { Context } from "./panel.mjs" */

/**
 * @param {Context["work"]} work
 * @param {import("./work.mjs").Check} check
 * @param {import("./verdicts.mjs").Verdict | undefined} verdict
 */
function statusOf(work, check, verdict) {
  const drafts = work.subjectsOf(check).flatMap(({ id }) => work.store.read(work.keyOf(id)) ?? []).filter(isEdit);
  if (check.kind === "blank" && drafts[0]?.reset) return element("span", "kcm-untouched", "the book's version");
  const isUntouched = drafts.every(({ reset }) => reset);
  // The reader may have written a feature in another cell.
  if (isUntouched && check.kind !== "rules" && !(verdict?.isCurrent && verdict.passed)) return element("span", "kcm-untouched", "not started");
  if (!verdict) return element("span", isUntouched ? "kcm-untouched" : "kcm-unchecked", "not checked");
  // The rules say "not started" about a feature that has no effect yet, although its cell has code.
  const summary = verdict.summary.replace("not started", "not yet");
  if (!verdict.isCurrent) return element("span", "kcm-unchecked", `${summary}, changed since`);
  const where = verdict.cause && verdict.cause !== check.cell ? ` in ${work.titleOf(verdict.cause)}` : "";
  return element("span", verdict.passed ? "kcm-pass" : "kcm-fail", summary + where);
}

/** @param {Context} context */
export function listProgress({ work, verdicts }) {
  const remembered = verdicts.of(work.book.checks.map(({ name }) => name));
  return work.book.titles.flatMap((title, i) => {
    if (!work.hasPage(i + 1)) return [];
    const checks = work.book.checks.filter(({ cell }) => work.entryOf(cell)?.number === i + 1);
    const rows = checks.map((check) => element("li", "", cellLink(work, check.cell, check.label), " ", statusOf(work, check, remembered.get(check.name))));
    return [element("h3", "", title), element("ul", "kcm-checks", ...rows)];
  });
}
