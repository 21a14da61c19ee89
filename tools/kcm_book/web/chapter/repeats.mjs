// Remembers what the repeats of a cell have done, says what is left of that, and takes it back.
//
// For example, a reader repeats a line, edits another line of a later cell, rewords the first line,
// and repeats it again. The record has two steps for the later cell. Undo reverts both, newest
// first, and the other line stays. Each notice comes from the texts as they are now.
import { changedDefinitions, definitionsIn } from "../work/definitions.mjs";
import { digest } from "../work/digest.mjs";
import { missingEdits } from "./replaced.mjs";
import { revert } from "./revert.mjs";

/**
 * @import { Draft } from "../work/store.mjs"
 * @import { Work } from "../work/work.mjs"
 * @typedef {{ id: string, from: string, to: string, before?: Draft }} Step What a repeat has done to one cell, and the draft that it had.
 * @typedef {object} ByHand An edit that cannot be merged. See kcm_book.in_pyodide.repeating.
 * @property {string} id
 * @property {string} name
 * @property {string} lines
 * @property {boolean} isDownloaded
 * @property {boolean} [isDoubtful]
 * @property {number} [state] The digest of that cell when the page asked for the edit.
 * @property {boolean} [isClosed] Whether the reader has closed its note.
 * @typedef {object} Repeated
 * @property {string[]} texts The edited cell's text at each repeat, newest first.
 * @property {Step[]} steps Those of all repeats, newest first.
 * @property {string[]} versions The cells with a later version.
 * @property {number} [state] The digest of those cells and the edited one after the last repeat.
 * @property {ByHand[]} byHand
 * @property {string} error
 * @typedef {{ versions: string[], drafts: Record<string, Draft>, before: Record<string, string>, byHand: ByHand[], error: string }} Answer
 */

const MAX_TEXTS = 10;
const NOTHING = { texts: [], steps: [], versions: [], byHand: [], error: "" };

export class Repeats {
  #work;

  /** @param {Work} work */
  constructor(work) {
    this.#work = work;
  }

  /** @param {string} id @returns {Repeated} */
  recordOf(id) {
    const { changes = [], ...stored } = this.#work.store.get(this.#keyOf(id)) ?? NOTHING;
    return { ...NOTHING, ...stored, steps: stored.steps ?? this.#stepsOfOldRecord(id, stored.texts ?? [], changes) };
  }

  /** Stores Python's result of a repeat, and returns whether the browser has room for it. @param {string} id @param {Answer} answer */
  apply(id, { versions, drafts, before, byHand, error }) {
    const { store, book } = this.#work;
    const last = this.recordOf(id);
    const steps = [...last.steps];
    for (const [later, { code }] of Object.entries(drafts)) {
      // A step continues the one before it if the reader has left the cell alone, so rewording adds none.
      const previous = steps.find((step) => step.id === later);
      if (previous?.to === before[later]) steps[steps.indexOf(previous)] = { ...previous, to: code };
      else steps.unshift({ id: later, from: before[later], to: code, before: this.#draftOf(later) });
    }
    const stamped = Object.entries(drafts).map(([later, draft]) => /** @type {const} */ ([this.#work.keyOf(later), { ...draft, edition: book.edition }]));
    if (!store.replaceAll(new Map(stamped))) return false;
    const texts = [...new Set([this.#codeOf(id) ?? "", ...last.texts])].slice(0, MAX_TEXTS);
    const asked = byHand.map((edit) => ({ ...edit, state: this.#stateOf([edit.id]) }));
    store.set(this.#keyOf(id), { texts, steps, versions, state: this.#stateOf([id, ...versions]), byHand: asked, error });
    return true;
  }

  /** Reverts all repeats of a cell, and returns whether the browser has room for that. @param {string} id */
  undo(id) {
    const { texts, steps } = this.recordOf(id);
    const cells = this.#reverted(steps);
    const drafts = new Map();
    for (const { id: later, draft, code } of cells.filter((cell) => cell.code !== cell.draft.code)) {
      const first = steps.findLast((step) => step.id === later)?.before;
      const unedited = first?.reset ? first : undefined;
      drafts.set(this.#work.keyOf(later), code === draft.base ? unedited : { ...draft, code });
    }
    if (!this.#work.store.replaceAll(drafts)) return false;
    const left = cells.flatMap(({ rewritten }) => rewritten);
    this.#work.store.set(this.#keyOf(id), left.length ? { texts, steps: left } : undefined);
    return true;
  }

  /**
   * Returns the edits of a cell whose lines the download lacks, unless the reader has merged them by hand.
   * @param {string} id
   * @param {Record<string, string>} lastVersions The book's last cell for each name that it replaces.
   * @param {Map<string, Draft>} drafts Those in use.
   */
  missing(id, lastVersions, drafts) {
    /** @param {{ id: string, name: string }} edit */
    const isMerged = (edit) => this.notes().some((note) => note.id === edit.id && note.name === edit.name && note.isAnswered && note.cells.includes(id));
    return missingEdits(this.#work, id, lastVersions, drafts, this.recordOf(id).texts).filter((edit) => edit.isCertain || !isMerged(edit));
  }

  /**
   * Returns what to show under an edited cell, or under a download that lacks its edit.
   * @param {string} id
   * @param {ReturnType<Repeats["missing"]>} missing
   * @param {{ warning: string, nextStep: string }} [download] Its own words.
   */
  notice(id, missing, download) {
    const record = this.recordOf(id);
    const cells = this.#reverted(record.steps).filter(({ draft }) => !draft.reset);
    const holders = cells.filter(({ draft, code }) => code !== draft.code).map((cell) => cell.id);
    const canUndo = holders.length > 0;
    const isCurrent = record.state === this.#stateOf([id, ...record.versions]) && missing.every((edit) => record.versions.includes(edit.id));
    if (isCurrent) return { text: `${this.#report(record, holders)} ${download?.nextStep ?? ""}`.trim(), error: record.error, canRepeat: false, canUndo };

    const code = this.#codeOf(id);
    const hasChanged = record.texts.length > 0 && code !== undefined && code !== record.texts[0];
    const sentences = download ? [download.warning] : missing.map((edit) => (edit.isCertain
      ? `Your edit to ${edit.name} is not in the download, which has the version in ${this.#list([edit.id])}.`
      : `Compare your edit to ${edit.name} with the download, which has the version in ${this.#list([edit.id])}, with other edits of yours.`));
    if (hasChanged && !sentences.length) sentences.push("You have changed this cell since you repeated its edit.");
    const canRepeat = sentences.length > 0;
    if (canUndo) sentences.push(`An edit that you repeated is still in ${this.#list(holders)}.`);
    const rewritten = cells.filter((cell) => cell.rewritten.length).map((cell) => cell.id);
    if (rewritten.length) sentences.push(`You have rewritten the repeated lines in ${this.#list(rewritten)}, so only you can remove them there.`);
    return { text: sentences.join(" "), error: "", canRepeat, canUndo };
  }

  /** Returns the edits to place by hand, each with its `source`, and the `cells` that have that edit. */
  notes() {
    const sources = this.#work.store.keys(this.#keyOf("")).map((key) => key.slice(this.#keyOf("").length));
    return sources.flatMap((source) => {
      const { texts, steps, byHand } = this.recordOf(source);
      if (this.#codeOf(source) !== texts[0]) return [];
      const cells = [source, ...steps.filter(({ id, to }) => this.#codeOf(id) === to).map(({ id }) => id)];
      return byHand.map((edit) => {
        const isEditedSince = this.#codeOf(edit.id) !== undefined && edit.state !== this.#stateOf([edit.id]);
        return { ...edit, source, cells, isAnswered: isEditedSince || Boolean(edit.isClosed) };
      });
    });
  }

  /** @param {{ source: string, id: string, name: string }} note */
  close({ source, id, name }) {
    const record = this.recordOf(source);
    const byHand = record.byHand.map((edit) => (edit.id === id && edit.name === name ? { ...edit, isClosed: true } : edit));
    this.#work.store.set(this.#keyOf(source), { ...record, byHand, state: undefined });
  }

  /** @param {Repeated} record @param {string[]} holders The cells that have something from a repeat. */
  #report({ byHand, error }, holders) {
    /** @param {(edit: ByHand) => unknown} test */
    const cellsThat = (test) => byHand.filter(test).map(({ id }) => id);
    const needed = cellsThat((edit) => edit.isDownloaded && !edit.isDoubtful);
    const doubtful = cellsThat((edit) => edit.isDoubtful && !needed.includes(edit.id));
    const others = cellsThat(({ id }) => ![...needed, ...doubtful].includes(id));
    const outdated = cellsThat(({ id }) => holders.includes(id));
    const repeated = holders.filter((id) => !outdated.includes(id));
    const sentences = [];
    if (repeated.length) sentences.push(`Your edit is repeated in ${this.#list(repeated)}.`);
    if (needed.length) sentences.push(`To get your edit into the download, make it by hand in ${this.#list(needed)}, which shows your lines.`);
    if (doubtful.length) sentences.push(`The download has your own text from ${this.#list(doubtful)}. Unless that has this edit in other words, make it there by hand.`);
    if (others.length) sentences.push(`It cannot be merged into ${this.#list(others)}, but the download does not need it there.`);
    if (outdated.length) sentences.push(`An edit that you repeated earlier is still in ${this.#list(outdated)}.`);
    if (error) sentences.push("Correct this error, or undo the repeat.");
    return sentences.join(" ") || "No later version lacks your lines.";
  }

  /** Returns each changed cell's `code` without the steps, apart from those that the reader has `rewritten`. @param {Step[]} steps */
  #reverted(steps) {
    return this.#work.index.filter(({ id }) => steps.some((step) => step.id === id)).flatMap(({ id }) => {
      const draft = this.#draftOf(id);
      if (!draft) return [];
      let { code } = draft;
      const rewritten = [];
      for (const step of steps.filter((each) => each.id === id)) {
        const reverted = revert(step, code);
        if (reverted === undefined) rewritten.push(step);
        else code = reverted;
      }
      return [{ id, draft, code, rewritten }];
    });
  }

  /**
   * 0.13.0 stored only the changes of the last repeat, so the others come from the texts that were repeated.
   * @param {string} id @param {string[]} texts @param {{ id: string, code: string, before?: Draft }[]} changes
   */
  #stepsOfOldRecord(id, texts, changes) {
    /** @type {Step[]} */
    const steps = changes.map(({ id: later, code, before }) => {
      const from = before && !before.reset ? before.code : this.#draftOf(later)?.base;
      return { id: later, from: from ?? code, to: code, before };
    });
    const base = this.#draftOf(id)?.base ?? "";
    const edits = texts.flatMap((code) => changedDefinitions({ base, code }).map((name) => (
      { name, from: definitionsIn(base).get(name) ?? "", to: definitionsIn(code).get(name) ?? "" })));
    for (const entry of this.#work.index.slice(this.#work.positionOf(id) + 1).filter(({ kind }) => kind === "package")) {
      const { code, base: book = "" } = this.#draftOf(entry.id) ?? {};
      for (const edit of edits.filter(({ name }) => code && definitionsIn(code).has(name))) {
        const to = steps.findLast((step) => step.id === entry.id)?.from ?? code ?? "";
        const from = revert(edit, to) ?? to;
        const isInBook = (revert(edit, book) ?? book) !== book;
        if (from !== to && !isInBook) steps.push({ id: entry.id, from, to });
      }
    }
    return steps;
  }

  /** @param {string} id */
  #keyOf(id) {
    return `kcm-repeated:${this.#work.keyOf(id)}`;
  }

  /** @param {string} id */
  #draftOf(id) {
    return this.#work.store.read(this.#work.keyOf(id));
  }

  /** Returns the reader's text of a cell, unless the book's is in use. @param {string} id */
  #codeOf(id) {
    const draft = this.#draftOf(id);
    return draft?.reset ? undefined : draft?.code;
  }

  /** @param {string[]} ids */
  #stateOf(ids) {
    return digest(JSON.stringify(ids.map((id) => this.#codeOf(id))));
  }

  /** @param {string[]} ids */
  #list(ids) {
    return [...new Set(ids)].map((id) => this.#work.filenameOf(id)).join("; ");
  }
}
