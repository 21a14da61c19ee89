// The reader's files, in the panel and at the end of a chapter.
import { make } from "../editor/page.mjs";
import { FileBrowser } from "./browser.mjs";
import { showFile, showNotices } from "./file.mjs";
import { Source } from "./source.mjs";

export { booksFiles } from "./source.mjs";

/** @type {FileBrowser | undefined} */
let browser;
/** @type {WeakMap<HTMLElement, Source>} */
const sources = new WeakMap();

/**
 * @param {HTMLElement} container
 * @param {import("./browser.mjs").Target} [target]
 */
export function showFiles(container, target) {
  browser ??= new FileBrowser();
  if (!container.contains(browser.root)) container.replaceChildren(browser.root);
  return browser.show(target);
}

/**
 * Puts the reader's version into one of the listings from finished_files.py.
 * @param {HTMLElement} fold
 */
export function showFinishedFile(fold) {
  if (!sources.has(fold)) {
    const [summary, pre] = /** @type {NodeListOf<HTMLElement>} */ (fold.querySelectorAll("summary, pre"));
    const notices = make("div");
    summary.after(notices);
    sources.set(fold, new Source(pre, (listing, status) => {
      showNotices(notices, listing, status);
      const file = listing?.files.find(({ name }) => name === fold.dataset.module);
      if (!file) return;
      showFile(pre, file);
      summary.lastChild?.replaceWith(` · ${pre.children.length} lines${file.edited ? ", edited" : ""}`);
    }));
  }
  sources.get(fold)?.update();
}
