// Remembers which texts this browser has saved or loaded, because a file does not say how old they are.
//
// For example, a reader saves an answer at work, loads it at home, and improves it at work. A file
// from home still has the first text. The browser at work has seen that one, so it keeps its own.
import { digest } from "./digest.mjs";

/** @import { Draft, Store } from "./store.mjs" */

/** @param {Draft | undefined} draft */
export const digestOf = (draft) => digest([draft?.code, Boolean(draft?.reset)]);

export class Seen {
  #store;
  #key;
  #savedKey;

  /** @param {Store} store @param {string} folder */
  constructor(store, folder) {
    this.#store = store;
    this.#key = `kcm-seen:${folder}`;
    this.#savedKey = `kcm-saved:${folder}`;
  }

  /** @param {string} key @param {Draft} draft */
  has(key, draft) {
    return Boolean(this.#all().get(key)?.includes(digestOf(draft)));
  }

  /** Returns whether a file's draft is from before the browser's. @param {string} key @param {Draft} draft */
  isOlder(key, draft) {
    const own = this.#store.read(key);
    if (digestOf(own) === digestOf(draft)) return false;
    // An old text does not become newer because the other computer has set it aside.
    const states = own?.code === draft.code ? [draft.reset] : [true, false];
    return states.some((reset) => this.has(key, { ...draft, reset }));
  }

  /** @param {Iterable<[string, number]>} digests */
  add(digests) {
    const all = this.#all();
    for (const [key, value] of digests) all.set(key, [...new Set(all.get(key)).add(value)]);
    this.#store.set(this.#key, Object.fromEntries(all));
  }

  /** @param {string} key @param {number} value */
  forget(key, value) {
    const all = this.#all();
    all.set(key, all.get(key)?.filter((other) => other !== value) ?? []);
    this.#store.set(this.#key, Object.fromEntries(all));
  }

  /** @returns {Map<string, number[]>} */
  #all() {
    // 0.7.0 stored only the latest digest of each cell.
    const stored = this.#store.get(this.#key) ?? this.#store.get(this.#savedKey) ?? {};
    return new Map(Object.entries(stored).map(([key, values]) => [key, [values].flat()]));
  }
}
