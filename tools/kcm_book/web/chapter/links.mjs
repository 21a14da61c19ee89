// Links to the cells and sections of the first part. A chapter that the site omits gets only text.
import { element } from "../work/elements.mjs";
import { work } from "./page.mjs";

const { chapter, pages } = work.book;

/** @param {string} text @param {number} number The cell's chapter. @param {string} id */
export function link(text, number, id) {
  if (!work.hasPage(number)) return element("span", "", text);
  const page = number === chapter ? "" : `${pages[number - 1]}.html`;
  return Object.assign(element("a", "", text), { href: `${page}#cell-${id}` });
}

/** @param {string} section @param {string} href */
export function sectionLink(section, href) {
  const number = pages.findIndex((page) => href.startsWith(page)) + 1;
  return work.hasPage(number) ? Object.assign(element("a", "", section), { href }) : section;
}

/** Splits text into strings, and links in place of "<chapter 3, cell slow-start>". @param {string} text */
export function withLinks(text) {
  return work.withDistinctPlaces(text).split(/(<chapter \d+, cell [\w-]+>)/).map((part) => {
    const [, number, id] = part.match(/^<chapter (\d+), cell ([\w-]+)>$/) ?? [];
    return id ? link(work.withPlaces(part), Number(number), id) : part;
  });
}
