// What the editor and the file view take from the page's classic scripts.

/**
 * @typedef {object} Globals
 * @property {(pre: HTMLElement) => HTMLElement[]} kcmSplitLines
 * @property {{
 *   make(tag: string, text?: string, ...classes: string[]): HTMLElement,
 *   isIdle(): boolean,
 *   lessonOf(id: string): string | undefined,
 *   load(message: object): void,
 *   query(question: object): Promise<any>,
 * }} kcmLive
 * @property {{
 *   work: import("../work/work.mjs").Work,
 *   link(text: string, chapter: number, id: string): HTMLElement,
 * }} kcmChapter Only the first part has this.
 */
export const page = /** @type {Globals} */ (/** @type {unknown} */ (window));
export const { make } = page.kcmLive;

/** Returns the text of those cells that the reader has edited, by ID. */
export function draftsOf(cells = page.kcmChapter.work.index) {
  const drafts = page.kcmChapter.work.draftsInUse();
  return Object.fromEntries(cells.filter(({ id }) => drafts.has(id)).map(({ id }) => [id, drafts.get(id)?.code]));
}
