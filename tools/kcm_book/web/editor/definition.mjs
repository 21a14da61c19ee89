// Leads from a name to its definition: in this cell, in the reader's files, or in another example.
import { cellFacet } from "./analysis.mjs";
import { page } from "./page.mjs";

/**
 * @param {import("@codemirror/view").EditorView} view
 * @param {import("./analysis.mjs").Place} place
 */
export function goTo(view, { module, name, cell, chapter, line }) {
  const { id } = view.state.facet(cellFacet);
  if (cell === id) {
    const { from, text } = view.state.doc.line(line);
    view.dispatch({ selection: { anchor: from + text.search(/\S|$/) }, scrollIntoView: true });
    view.focus();
  } else if (module) {
    document.dispatchEvent(new CustomEvent("kcm-show-files", { detail: { at: id, module, name } }));
  } else {
    page.kcmChapter.link("", chapter, cell).click();
  }
}
