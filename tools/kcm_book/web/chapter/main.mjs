// The entry point for a chapter of the first part, which sets up its cells.
import { BlankCell } from "./blank.mjs";
import { cells, ChapterCell } from "./cell.mjs";
import { edits } from "./drafts.mjs";
import { FeatureCell } from "./feature.mjs";
import { link } from "./links.mjs";
import { verdicts, work } from "./page.mjs";
import { repeats } from "./repeat.mjs";
import { WidgetCell } from "./widget.mjs";

/** @import { Entry } from "../work/work.mjs" */

/** @param {HTMLElement} controls @param {Entry} entry */
function classOf(controls, { kind }) {
  if (kind === "blank") return BlankCell;
  if (kind === "widget" && controls.closest(".cell")?.querySelector(".kcm-explorer")) return WidgetCell;
  return JSON.parse(controls.dataset.about ?? "").starter ? FeatureCell : ChapterCell;
}

// This runs at each key, so the cells share one reading of the storage.
document.addEventListener("kcm-drafts", () => {
  const [first] = edits();
  const start = first ? work.positionOf(first.id) : Infinity;
  const remembered = verdicts.of([...cells.keys()]);
  const drafts = work.draftsInUse();
  const notes = repeats.notes().filter(({ isClosed }) => !isClosed);
  for (const [id, cell] of cells) {
    cell.showRepeats(drafts, notes);
    cell.root.classList.toggle("kcm-affected", work.positionOf(id) >= start);
    if (cell.about.check) cell.showVerdict(remembered.get(id));
    // A check and a widget say this in their own words, and the status covers the cell's own text.
    const hasResult = !cell.about.check && !cell.widget && cell.result.hasChildNodes();
    cell.result.classList.toggle("kcm-before-edits", hasResult && cell.changedSinceRun().some((other) => other !== id));
  }
  // A cell that needs Jupyter, such as a lab, has only its stored output.
  let isAffected = false;
  for (const root of document.querySelectorAll(".cell:has(> .kcm-live-cell), .cell.tag_needs-kernel")) {
    if (root.matches(".tag_needs-kernel")) root.classList.toggle("kcm-affected", isAffected);
    else isAffected = root.matches(".kcm-affected");
  }
});
// After a load or a choice in the panel, any result may be from code that is no longer in use.
document.addEventListener("kcm-replaced", () => cells.forEach((cell) => cell.running || cell.clearResult()));

for (const controls of /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll(".kcm-live-cell"))) {
  const entry = /** @type {Entry} */ (work.entryOf(controls.dataset.id ?? ""));
  const Class = classOf(controls, entry);
  cells.set(entry.id, new Class(controls, entry));
}
for (const cell of cells.values()) cell.load();
// With a keyboard, one copies from the editor itself, so these buttons would only add tab stops.
addEventListener("load", () => document.querySelectorAll(".cell .copybtn").forEach((button) => button.setAttribute("tabindex", "-1")));

Object.assign(window, { kcmChapter: { work, link } }); // for the bundles that load later
