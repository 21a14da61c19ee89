// Remembers the unsaved texts that a load has replaced, until the reader restores or dismisses each.
//
// For example, a reader writes an answer, and then loads an old file that has another one. No file
// has the first answer, so it still counts as unsaved, and the panel offers it.

/**
 * @import { Draft, Store } from "./store.mjs"
 * @typedef {{ key: string, draft: Draft }} Text
 */

/** @param {Text} one @param {Text} other */
const isSame = (one, other) => one.key === other.key && one.draft.code === other.draft.code;

export class Displaced {
  #store;
  #key;

  /** @param {Store} store @param {string} folder */
  constructor(store, folder) {
    this.#store = store;
    this.#key = `kcm-displaced:${folder}`;
  }

  /** Returns the texts that are not back in their cells. */
  list() {
    return this.#stored().filter(({ key, draft }) => this.#store.read(key)?.code !== draft.code);
  }

  /** Returns whether the browser has stored them. @param {Text[]} texts */
  add(texts) {
    if (!texts.length) return true;
    const earlier = this.list().filter((old) => !texts.some((text) => isSame(text, old)));
    this.#keep([...earlier, ...texts]);
    return this.#store.isStored(this.#key);
  }

  /** @param {Text} text */
  dismiss(text) {
    this.#keep(this.list().filter((other) => !isSame(text, other)));
  }

  /** Forgets the texts that are back in their cells, or the reader's next key would offer them again. */
  forgetRestored() {
    const remaining = this.list();
    if (remaining.length < this.#stored().length) this.#keep(remaining);
  }

  /** @returns {Text[]} */
  #stored() {
    const texts = this.#store.get(this.#key);
    return Array.isArray(texts) ? texts.filter((text) => typeof text?.draft?.code === "string") : [];
  }

  /** @param {Text[]} texts */
  #keep(texts) {
    this.#store.set(this.#key, texts.length ? texts : undefined);
  }
}
