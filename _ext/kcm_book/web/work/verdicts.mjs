// Remembers the result of each check, with a digest of the code that earned it.
//
// For example, chapter 5's rules pass, and the reader then edits `limits`. That cell is above the
// check, so the digest differs, and the verdict is no longer current. After Reset, it is current
// again. An edit to chapter 6 has no effect on it.
import { digest } from "./digest.mjs";

/**
 * @import { Work } from "./work.mjs"
 * @typedef {{ passed: boolean, summary: string }} Result
 * @typedef {Result & { isCurrent: boolean }} Verdict
 * @typedef {object} Run
 * @property {string} cell
 * @property {Record<string, Result>} results By the name of a check, which is the cell's ID for its own.
 * @property {string[]} uses The earlier examples whose definitions it ran.
 * @typedef {Run & { digest: number }} StoredRun
 */

export class Verdicts {
  #work;
  #key;

  /** @param {Work} work */
  constructor(work) {
    this.#work = work;
    this.#key = `kcm-verdicts:${work.folder}`;
  }

  /** @param {Run} run @param {Record<string, string>} texts The drafts that it used, by cell ID. */
  remember(run, texts) {
    const others = this.#runs().filter(({ cell }) => cell !== run.cell);
    this.#work.store.set(this.#key, [{ ...run, digest: this.#digestOf(run, texts) }, ...others]);
  }

  /**
   * Returns the newest verdict on the current code, or else the newest on earlier code.
   * @param {string} name
   * @returns {Verdict | undefined}
   */
  of(name) {
    const runs = this.#runs().filter(({ results }) => results[name]);
    if (!runs.length) return undefined;
    const inUse = [...this.#work.drafts()].filter(([, draft]) => !draft.reset);
    const texts = Object.fromEntries(inUse.map(([id, draft]) => [id, draft.code]));
    const current = runs.find((run) => run.digest === this.#digestOf(run, texts));
    return { ...(current ?? runs[0]).results[name], isCurrent: Boolean(current) };
  }

  /** @returns {StoredRun[]} */
  #runs() {
    const runs = this.#work.store.get(this.#key);
    return Array.isArray(runs) ? runs.filter((run) => run?.results && Array.isArray(run.uses)) : [];
  }

  /** @param {Run} run @param {Record<string, string>} texts */
  #digestOf({ cell, uses }, texts) {
    const { index, book } = this.#work;
    let last = index.findIndex(({ id }) => id === cell);
    if (index[last]?.kind === "blank") last++; // an answer becomes a part of the book's version below it
    const relevant = Object.keys(texts).sort().filter((id) => {
      const position = index.findIndex((entry) => entry.id === id);
      if (id === cell || uses.includes(id) || position < 0) return true;
      return position <= last && ["package", "blank"].includes(index[position].kind);
    });
    return digest([book.edition, relevant.map((id) => [id, texts[id]])]);
  }
}
