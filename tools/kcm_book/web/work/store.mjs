// Keeps drafts in the browser, together with the earlier versions of each.
//
// For example, a reader writes an answer, chooses Reset, and types a space. Reset only marks the
// draft. The space starts a new draft, so `write` first moves the answer to the cell's versions. If
// the storage is full, the stored answer stays as it is, and the new draft is only in memory.
//
// The last text that passed a check has an entry of its own, so no number of edits displaces it.
//
// A text is read with the package's current paths. The stored one stays as it is until the next edit.
import { digest } from "./digest.mjs";
import { withNewPaths } from "./moves.mjs";

/**
 * @typedef {object} Draft
 * @property {string} code The reader's text.
 * @property {string} [base] The book's text from which it started.
 * @property {string | number} [edition] The edition of that text. Only the first part has editions.
 * @property {boolean} [reset] Whether it is set aside, so that the book's text is in use.
 * @property {import("./notebooks.mjs").Note} [note] Describes a cell that the site cannot edit.
 * @typedef {Draft & { time?: number }} Version The time of its last key, which 0.7.0 did not store.
 */

const MAX_VERSIONS = 10;

/** @param {string} key */
const versionsKey = (key) => `kcm-versions:${key}`;
/** @param {string} key */
const passKey = (key) => `kcm-passed:${key}`;
/** @param {string} key */
const resultsKey = (key) => `kcm-results:${key}`;

/** @param {any} value @returns {value is Draft} */
const isDraft = (value) => typeof value?.code === "string";

/** @param {Version} draft @returns {Version} */
function migrated(draft) {
  if (draft.note && draft.note.cell?.cell_type !== "code") return draft;
  const result = { ...draft, code: withNewPaths(draft.code) };
  if (typeof draft.base === "string") result.base = withNewPaths(draft.base);
  return result;
}

/** Returns whether a draft is neither empty nor the book's text. @param {Draft} draft */
export const hasOwnText = ({ code, base }) => ![base?.trim(), ""].includes(code.trim());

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
    const draft = this.#current(key);
    delete draft?.time; // a draft can end up in a saved file
    return draft;
  }

  /** Returns the earlier versions, with the last pass, newest first. @param {string} key */
  versions(key) {
    const current = this.read(key)?.code;
    const versions = this.#replaced(key);
    const pass = this.lastPass(key);
    if (pass && !versions.some(({ code }) => code === pass.code)) versions.unshift(pass);
    return versions.filter(({ code }) => code !== current).sort((one, other) => (other.time ?? 0) - (one.time ?? 0));
  }

  /** @param {string} key @returns {Version | undefined} */
  lastPass(key) {
    const pass = this.get(passKey(key));
    return isDraft(pass) ? migrated(pass) : undefined;
  }

  /** Returns the last pass, unless it is in use or only set aside. @param {string} key */
  passToRestore(key) {
    const pass = this.lastPass(key);
    return pass?.code === this.read(key)?.code ? undefined : pass;
  }

  /** Returns whether a text has passed, if a check has seen it. @param {string} key @param {string} code @returns {boolean | undefined} */
  hasPassed(key, code) {
    return this.lastPass(key)?.code === code || this.get(resultsKey(key))?.[digest(code)];
  }

  /** Records the result of a check. The reader may have typed since it began. @param {string} key @param {Draft} draft @param {boolean} passed */
  judge(key, draft, passed) {
    const results = this.#known(key).map(({ code }) => [digest(code), this.hasPassed(key, code)]);
    if (passed) this.#keepPass(key, this.#dated(key, draft));
    this.set(resultsKey(key), Object.fromEntries([...results, [digest(draft.code), passed]]));
  }

  /** Returns the keys that have a draft or earlier versions. @param {string} prefix */
  keysWithText(prefix) {
    const earlier = [versionsKey, passKey].flatMap((keyOf) => this.keys(keyOf(prefix)).map((key) => key.slice(keyOf("").length)));
    return [...new Set([...this.keys(prefix), ...earlier])].filter((key) => this.read(key) || this.versions(key).length);
  }

  /** Stores what the reader has typed. @param {string} key @param {Draft | undefined} draft */
  write(key, draft) {
    const old = this.read(key);
    if (old && (old.reset || removesMost(old.code, draft?.code ?? old.base ?? ""))) this.replace(key, draft);
    else this.#put(key, draft && this.#dated(key, draft));
  }

  /** Stores a draft, and keeps the one before it. @param {string} key @param {Draft | undefined} draft */
  replace(key, draft) {
    const old = this.#current(key);
    const dated = draft && this.#dated(key, draft);
    if (old && old.code !== draft?.code && hasOwnText(old)) {
      const others = this.#replaced(key).filter(({ code }) => code !== old.code && code !== draft?.code);
      this.#stage(versionsKey(key), [{ ...old, reset: false }, ...others].slice(0, MAX_VERSIONS));
    }
    this.#put(key, dated);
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

  /** @param {string} key @returns {Version | undefined} */
  #current(key) {
    const { format, ...draft } = this.get(key) ?? {};
    // One release stored the edition as a format.
    return isDraft(draft) ? migrated({ edition: format, ...draft }) : undefined;
  }

  /** Returns the texts that others have replaced, most recently replaced first. @param {string} key @returns {Version[]} */
  #replaced(key) {
    const versions = this.get(versionsKey(key));
    return Array.isArray(versions) ? versions.filter(isDraft).map(migrated) : [];
  }

  /** @param {string} key @returns {Version[]} */
  #known(key) {
    return [this.#current(key), ...this.#replaced(key), this.lastPass(key)].filter(isDraft);
  }

  /** A text keeps its time when it is reset or restored. @param {string} key @param {Draft} draft @returns {Version} */
  #dated(key, draft) {
    const known = this.#known(key).find(({ code }) => code === draft.code);
    return { ...draft, time: known ? known.time : Date.now() };
  }

  /** @param {string} key @param {Version} pass */
  #keepPass(key, pass) {
    const old = this.lastPass(key);
    const versions = this.#replaced(key);
    this.set(passKey(key), pass);
    // The pass before it only fills a free place, or polishing an answer would displace every other version.
    if (!old || versions.length >= MAX_VERSIONS || [pass, ...versions].some(({ code }) => code === old.code)) return;
    this.set(versionsKey(key), [...versions, old]);
  }

  /** @param {string} key @param {Version | undefined} draft */
  #put(key, draft) {
    this.#stage(key, draft);
    const copies = [passKey(key), versionsKey(key)];
    for (const copy of copies) this.#flush(copy);
    if (copies.every((copy) => this.isStored(copy))) this.#flush(key);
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
