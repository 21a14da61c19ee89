// Keeps drafts in the browser, together with the earlier versions of each.
//
// For example, a reader writes an answer, chooses Reset, and types a space. Reset only marks the
// draft. The space starts a new draft, so `write` first moves the answer to the cell's versions. If
// the storage is full, the stored answer stays as it is, and the new draft is only in memory.

/**
 * @typedef {object} Draft
 * @property {string} code The reader's text.
 * @property {string} [base] The book's text from which it started.
 * @property {string | number} [edition] The edition of that text. Only the first part has editions.
 * @property {boolean} [reset] Whether it is set aside, so that the book's text is in use.
 * @property {import("./notebooks.mjs").Note} [note] Describes a cell that the site cannot edit.
 */

const MAX_VERSIONS = 10;

/** @param {string} key */
const versionsKey = (key) => `kcm-versions:${key}`;

/** @param {any} value @returns {value is Draft} */
const isDraft = (value) => typeof value?.code === "string";

/**
 * Returns whether one change removes most of a text, as pasting over all of it does.
 * @param {string} before
 * @param {string} after
 */
function removesMost(before, after) {
  const shorter = Math.min(before.length, after.length);
  let start = 0;
  while (start < shorter && before[start] === after[start]) start++;
  let end = 0;
  while (start + end < shorter && before.at(-1 - end) === after.at(-1 - end)) end++;
  return before.length > 1 && start + end < before.length / 2;
}

export class Store {
  /** @type {Map<string, string | null>} What the browser has refused to store. */
  #pending = new Map();
  #storage;

  /** @param {() => Storage} storage Throws if the browser blocks storage. */
  constructor(storage) {
    this.#storage = storage;
  }

  /** @param {string} key @returns {any} */
  get(key) {
    try {
      const text = this.#pending.has(key) ? this.#pending.get(key) : this.#storage().getItem(key);
      return JSON.parse(text ?? "null") ?? undefined;
    } catch {
      return undefined; // storage is blocked, or the entry is corrupt
    }
  }

  /** @param {string} key @param {unknown} value */
  set(key, value) {
    this.#stage(key, value);
    this.#flush(key);
  }

  /** @param {string} prefix */
  keys(prefix) {
    const keys = new Set(this.#pending.keys());
    try {
      for (const key of Object.keys(this.#storage())) keys.add(key);
    } catch { /* storage is blocked */ }
    return [...keys].filter((key) => key.startsWith(prefix)).sort();
  }

  /** Returns whether an entry outlasts this page. @param {string} key */
  isStored(key) {
    return !this.#pending.has(key);
  }

  /** @param {string} key @returns {Draft | undefined} */
  read(key) {
    const { format, ...draft } = this.get(key) ?? {};
    // One release stored the edition as a format.
    return isDraft(draft) ? { edition: format, ...draft } : undefined;
  }

  /** Returns the earlier versions, newest first. @param {string} key @returns {Draft[]} */
  versions(key) {
    const versions = this.get(versionsKey(key));
    const current = this.read(key)?.code;
    return Array.isArray(versions) ? versions.filter(isDraft).filter(({ code }) => code !== current) : [];
  }

  /** Returns the keys that have a draft or earlier versions. @param {string} prefix */
  keysWithText(prefix) {
    const earlier = this.keys(versionsKey(prefix)).map((key) => key.slice(versionsKey("").length));
    return [...new Set([...this.keys(prefix), ...earlier])].filter((key) => this.read(key) || this.versions(key).length);
  }

  /** Stores what the reader has typed. @param {string} key @param {Draft | undefined} draft */
  write(key, draft) {
    const old = this.read(key);
    if (old && (old.reset || removesMost(old.code, draft?.code ?? old.base ?? ""))) this.replace(key, draft);
    else this.#put(key, draft);
  }

  /** Stores a draft, and keeps the one before it. @param {string} key @param {Draft | undefined} draft */
  replace(key, draft) {
    const old = this.read(key);
    if (old && old.code !== draft?.code && old.code.trim() && old.code.trim() !== old.base?.trim()) {
      const others = this.versions(key).filter(({ code }) => code !== draft?.code);
      this.#stage(versionsKey(key), [{ ...old, reset: false }, ...others].slice(0, MAX_VERSIONS));
    }
    this.#put(key, draft);
  }

  /**
   * Replaces all of these drafts or none, and returns whether the browser has stored them.
   * @param {Map<string, Draft | undefined>} drafts
   */
  replaceAll(drafts) {
    const keys = [...drafts.keys()].flatMap((key) => [versionsKey(key), key]);
    const pending = new Map(this.#pending);
    let before;
    try {
      before = keys.map((key) => ({ key, text: this.#storage().getItem(key) }));
    } catch {
      return false; // storage is blocked
    }
    for (const [key, draft] of drafts) this.replace(key, draft);
    if (keys.every((key) => this.isStored(key))) return true;
    // In reverse, each step returns to a state for which the storage had room.
    for (const { key, text } of before.reverse()) {
      this.#pending.set(key, text);
      this.#flush(key);
    }
    this.#pending = pending;
    return false;
  }

  /** @param {string} key @param {Draft | undefined} draft */
  #put(key, draft) {
    this.#stage(key, draft);
    this.#flush(versionsKey(key));
    if (this.isStored(versionsKey(key))) this.#flush(key);
  }

  /** @param {string} key @param {unknown} value */
  #stage(key, value) {
    this.#pending.set(key, value === undefined ? null : JSON.stringify(value));
  }

  /** @param {string} key */
  #flush(key) {
    const text = this.#pending.get(key);
    if (text === undefined) return;
    try {
      if (text === null) this.#storage().removeItem(key);
      else this.#storage().setItem(key, text);
      this.#pending.delete(key);
    } catch { /* storage is full or blocked, so the entry stays pending */ }
  }
}
