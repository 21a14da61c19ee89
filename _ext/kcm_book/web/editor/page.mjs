// What the editor and the file view take from the page's classic scripts.

/**
 * @typedef {object} Globals
 * @property {(pre: HTMLElement) => HTMLElement[]} kcmSplitLines
 * @property {{
 *   make(tag: string, text?: string, ...classes: string[]): HTMLElement,
 *   isIdle(): boolean,
 *   load(message: object): void,
 *   query(question: object): Promise<any>,
 * }} kcmLive
 * @property {{
 *   index: {id: string, number: number, kind: string}[],
 *   cells: Map<string, unknown>,
 *   draftOf(id: string): {code: string, reset?: boolean} | undefined,
 *   link(text: string, chapter: number, id: string): HTMLElement,
 * }} kcmChapter Only the first part has this.
 */
export const page = /** @type {Globals} */ (/** @type {unknown} */ (window));
export const { make } = page.kcmLive;

/** Returns the text of those cells that the reader has edited, by ID. */
export function draftsOf(cells = page.kcmChapter?.index ?? []) {
  /** @type {Record<string, string>} */
  const texts = {};
  for (const { id } of cells) {
    const draft = page.kcmChapter.draftOf(id);
    if (draft && !draft.reset) texts[id] = draft.code;
  }
  return texts;
}
