// Remembers the section that the reader is in, for the home page's Continue link.
import { element } from "./elements.mjs";

/** @import { Work } from "./work.mjs" */

/** @param {Work} work */
export function followReader(work) {
  const { store, folder, book: { chapter } } = work;
  const key = `kcm-place:${folder}`;
  function remember() {
    const headings = [...document.querySelectorAll("article section[id] > :is(h2, h3)")];
    const heading = headings.findLast((each) => each.getClientRects().length && each.getBoundingClientRect().top < innerHeight / 2);
    store.set(key, { chapter, anchor: heading?.parentElement?.id, section: heading?.textContent?.replace(/#$/, "") });
  }
  if (store.get(key)?.chapter !== chapter) remember();
  // Loaded work stays the place to continue until the reader gets there, or works elsewhere.
  if (work.arrival && work.arrival.number <= chapter) work.arrival = undefined;
  document.querySelector("article")?.addEventListener("input", () => { work.arrival = undefined; });
  let timer = 0;
  addEventListener("scroll", () => {
    clearTimeout(timer);
    timer = window.setTimeout(remember, 200);
  }, { passive: true });
}

/** Returns the link, unless the reader is new. It leads to loaded work if that is further on. @param {Work} work */
export function continueLink(work) {
  const drafts = work.drafts();
  const { arrival } = work;
  const last = arrival ?? work.index.findLast(({ id, number }) => drafts.has(id) && work.hasPage(number));
  const read = work.store.get(`kcm-place:${work.folder}`);
  const place = read?.chapter >= (arrival?.number ?? 0) ? read : { chapter: last?.number, anchor: `cell-${last?.id}` };
  if (!work.hasPage(place.chapter)) return undefined;
  const page = work.book.pages[place.chapter - 1];
  const where = [work.book.titles[place.chapter - 1], place.section].filter(Boolean).join(" › ");
  const link = element("a", "", `Continue: ${where}`);
  link.href = `${page}.html${place.anchor ? `#${place.anchor}` : ""}`;
  return link;
}
