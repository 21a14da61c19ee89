// The panel's list of blanks, exercises, rules and features, each with its verdict.
import { cellLink, element } from "./elements.mjs";

/** @import { Context } from "./panel.mjs" */

/** @param {Context} context @param {import("./work.mjs").Check} check */
function statusOf({ work, verdicts }, { kind, name, cell }) {
  const draft = work.store.read(work.keyOf(cell));
  if (kind === "blank" && draft?.reset) return element("span", "kcm-quiet", "the book's version");
  const verdict = verdicts.of(name);
  const isUntouched = kind !== "rules" && (!draft || draft.reset);
  // The reader may have written a feature in another cell.
  if (isUntouched && !(verdict?.isCurrent && verdict.passed)) return element("span", "kcm-quiet", "not started");
  if (!verdict) return element("span", "kcm-quiet", "not checked");
  if (!verdict.isCurrent) return element("span", "kcm-quiet", `${verdict.summary}, changed since`);
  return element("span", verdict.passed ? "kcm-pass" : "kcm-fail", verdict.summary);
}

/** @param {Context} context */
export function listProgress(context) {
  const { work } = context;
  return work.book.titles.flatMap((title, i) => {
    if (!work.hasPage(i + 1)) return [];
    const checks = work.book.checks.filter(({ cell }) => work.entryOf(cell)?.number === i + 1);
    const rows = checks.map((check) => element("li", "", cellLink(work, check.cell, check.label), " ", statusOf(context, check)));
    return [element("h3", "", title), element("ul", "kcm-checks", ...rows)];
  });
}
