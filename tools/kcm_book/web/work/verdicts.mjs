// Remembers the result of each check, with a digest of the code that earned it.
//
// For example, chapter 5's rules pass, and the reader then edits `limits`. That cell is above the
// check, so the digest differs, and the verdict is no longer current. After Reset, it is current
// again. An edit to chapter 6 has no effect on it.
import { digest } from "./digest.mjs";
import { isExported } from "./work.mjs";

/**
 * @import { Draft } from "./store.mjs"
 * @import { Work } from "./work.mjs"
 * @typedef {{ passed: boolean, summary: string, cause?: string }} Result `cause` is the edited cell that raised an error.
 * @typedef {Result & { isCurrent: boolean }} Verdict
 * @typedef {object} Outcome
 * @property {string} cell
 * @property {Record<string, Result>} results By the name of a check, which is the cell's ID for its own.
 * @property {string[]} uses The earlier examples whose definitions it ran.
 * @typedef {Outcome & { digest: number, edition?: string }} StoredRun
 */

/** The edition of 0.7.0, whose runs do not name theirs. */
const FIRST_EDITION = "a7515a42";

export class Verdicts {
  #work;
  #key;

  /** @param {Work} work */
  constructor(work) {
    this.#work = work;
    this.#key = `kcm-verdicts:${work.folder}`;
  }

  /** @param {Outcome} outcome @param {Map<string, Draft>} drafts Those that the run used. */
  remember(outcome, drafts) {
    const { store, book: { edition } } = this.#work;
    for (const { key, draft, passed } of this.#judged(outcome, drafts)) store.judge(key, draft, passed);
    const run = { ...outcome, edition, digest: this.#digestOf({ ...outcome, edition }, drafts) };
    const runs = this.#runs();
    const others = runs.filter(({ cell }) => cell !== run.cell);
    const earlier = runs.filter(({ cell, digest }) => cell === run.cell && digest !== run.digest);
    // Each check's last pass stays, so that it counts again after Back to my last pass.
    const names = new Set(earlier.flatMap(({ results }) => Object.keys(results)));
    const passes = [...names].filter((name) => !run.results[name]?.passed).map((name) => earlier.find(({ results }) => results[name]?.passed));
    store.set(this.#key, [run, ...runs.filter((each) => others.includes(each) || passes.includes(each))]);
  }

  /** Keeps the texts that passed in 0.7.0, which stored only their verdicts. */
  keepEarlierPasses() {
    const { store } = this.#work;
    const drafts = this.#work.draftsInUse();
    const runs = this.#runs().filter((run) => !run.edition && run.digest === this.#digestOf(run, drafts));
    for (const { key, draft, passed } of runs.flatMap((run) => this.#judged(run, drafts))) {
      if (!store.lastPass(key)) store.judge(key, draft, passed);
    }
  }

  /** Returns the newest verdict of some checks on the current code, or else on earlier code. @param {string[]} names */
  of(names) {
    const drafts = this.#work.draftsInUse();
    /** @type {Map<string, Verdict>} */
    const verdicts = new Map();
    for (const run of this.#runs().filter(({ results }) => names.some((name) => results[name])).reverse()) {
      const isCurrent = run.digest === this.#digestOf(run, drafts);
      const remark = isCurrent && (run.edition ?? FIRST_EDITION) !== this.#work.book.edition ? " in an earlier edition" : "";
      for (const name of names) {
        const result = run.results[name];
        if (result && (isCurrent || !verdicts.get(name)?.isCurrent)) verdicts.set(name, { ...result, summary: result.summary + remark, isCurrent });
      }
    }
    return verdicts;
  }

  /** Returns the drafts that a run has shown to be right or wrong. @param {Outcome} outcome @param {Map<string, Draft>} drafts */
  #judged({ results }, drafts) {
    const work = this.#work;
    return work.book.checks.filter(({ name }) => results[name]).flatMap((check) => {
      const { passed, cause } = results[check.name];
      return work.subjectsOf(check).flatMap(({ id }) => {
        const draft = drafts.get(id);
        const isAtFault = cause ? cause === id : check.kind !== "rules"; // a failed rule names no cell
        return draft && (passed || isAtFault) ? [{ key: work.keyOf(id), draft, passed }] : [];
      });
    });
  }

  /** @returns {StoredRun[]} */
  #runs() {
    const runs = this.#work.store.get(this.#key);
    return Array.isArray(runs) ? runs.filter((run) => run?.results && Array.isArray(run.uses)) : [];
  }

  /** @param {Omit<StoredRun, "digest">} run @param {Map<string, Draft>} drafts */
  #digestOf({ cell, uses, edition = FIRST_EDITION }, drafts) {
    const work = this.#work;
    let last = work.positionOf(cell);
    if (work.index[last]?.kind === "blank") last++; // an answer becomes a part of the book's version below it
    const relevant = [...drafts.keys()].sort().filter((id) => {
      const position = work.positionOf(id);
      if (id === cell || uses.includes(id) || position < 0) return true;
      return position <= last && isExported(work.index[position]);
    });
    return digest([edition, relevant.map((id) => [id, drafts.get(id)?.code])]);
  }
}
