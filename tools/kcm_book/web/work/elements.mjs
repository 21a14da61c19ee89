// Small builders for the page. A string always becomes text, and never markup.

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {string} className
 * @param {(Node | string)[]} children
 */
export function element(tag, className, ...children) {
  const node = document.createElement(tag);
  if (className) node.className = className;
  node.append(...children);
  return node;
}

/** @param {string} label @param {() => unknown} action */
export function button(label, action) {
  const node = element("button", "kcm-button", label);
  node.type = "button";
  node.addEventListener("click", () => action());
  return node;
}

/** Returns a link to a cell, or only the text if the site does not show it. @param {import("./work.mjs").Work} work @param {string} id @param {string} text */
export function cellLink(work, id, text) {
  const entry = work.entryOf(id);
  if (!entry || !work.hasPage(entry.number)) return text;
  const link = element("a", "", text);
  const page = entry.number === work.book.chapter ? "" : `${work.book.pages[entry.number - 1]}.html`;
  link.href = `${page}#cell-${id}`;
  return link;
}

/** @param {string} code */
export function listing(code) {
  const node = element("pre", "kcm-draft-text", code);
  node.tabIndex = 0; // it can scroll
  return node;
}

/** @param {number} count @param {string} noun */
export const counted = (count, noun) => `${count} ${noun}${count === 1 ? "" : "s"}`;

/** Tells the page's cells that something other than their editor has changed the drafts. */
export function announceReplacement() {
  document.dispatchEvent(new Event("kcm-replaced"));
  document.dispatchEvent(new Event("kcm-drafts"));
}
