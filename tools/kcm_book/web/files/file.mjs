// Shows one module, with the reader's lines marked and each definition linked to its cell.
import { highlight } from "../editor/highlight.mjs";
import { make, page } from "../editor/page.mjs";

/** @type {WeakMap<HTMLElement, string>} */
const shown = new WeakMap();

/**
 * Fills a block, unless it already has this file, so that the reader keeps their selection.
 * @param {HTMLElement} pre
 * @param {import("./source.mjs").File} file
 */
export function showFile(pre, file) {
  if (shown.get(pre) === JSON.stringify(file)) return;
  shown.set(pre, JSON.stringify(file));
  pre.classList.add("kcm-file");
  pre.replaceChildren(highlight(file.text));
  const lines = page.kcmSplitLines(pre);
  for (const number of file.mine) {
    lines[number - 1].classList.add("kcm-changed");
    lines[number - 1].role = "insertion";
  }
  for (const [path, { cell, chapter }] of Object.entries(file.links)) {
    const name = path.split(".").pop();
    const token = [...lines[file.lines[path] - 1].children].find(({ textContent }) => textContent === name);
    if (!token) continue;
    const link = page.kcmChapter.link("", chapter, cell);
    if (!link.hasAttribute("href")) continue; // the site omits that chapter
    link.title = `Go to ${page.kcmChapter.work.titleOf(cell)}`;
    token.replaceWith(link);
    link.append(token);
  }
}

/**
 * Says which edits a listing lacks.
 * @param {HTMLElement} notices
 * @param {import("./source.mjs").Listing | undefined} listing
 * @param {string} status
 */
export function showNotices(notices, listing, status) {
  const broken = (listing?.broken ?? []).map(({ cell, chapter, reason }) => {
    const notice = make("p", "Your edit to ", "kcm-notice");
    notice.append(page.kcmChapter.link(page.kcmChapter.work.titleOf(cell), chapter, cell), ` is left out until it is valid. ${reason}`);
    return notice;
  });
  notices.replaceChildren(make("p", status, "kcm-notice"), ...broken);
}
