// A reader's work on the first part: their drafts and notes, and which of them are in a saved file.
import { changedDefinitions } from "./definitions.mjs";
import { digest } from "./digest.mjs";
import { Displaced } from "./displaced.mjs";
import { isEdit } from "./layout.mjs";
import { digestOf, Seen } from "./seen.mjs";
import { hasOwnText } from "./store.mjs";

/**
 * @import { Draft, Store } from "./store.mjs"
 * @typedef {{ id: string, number: number, kind: string }} Entry A cell that runs on the site.
 * @typedef {{ kind: string, name: string, label: string, cell: string }} Check
 * @typedef {object} Change What undoes the load of one cell.
 * @property {string} key
 * @property {number} loaded The digest of the loaded text.
 * @property {Draft} [draft] The one before it.
 * @property {number} [saved] The digest that counted as saved before the load.
 * @property {number} [firstSeen] The loaded draft's digest, if it was new to this browser.
 * @typedef {object} Book What part_one.py puts into each page.
 * @property {string[]} pages
 * @property {string[]} titles
 * @property {number[]} omitted The chapters that _toc.yml leaves out. Their code still runs.
 * @property {string} edition
 * @property {number} chapter This page's number, which is 0 for the home page.
 * @property {[string, number, string][]} cells
 * @property {Record<string, string>} names What the reader would call each of those cells.
 * @property {Record<string, string>} sections Each heading, by the first of those cells below it.
 * @property {Check[]} checks
 */

/** The later pages have no number in the sidebar. */
const NUMBERED_CHAPTERS = 6;
/** More names would not fit on a button on a phone. */
const MAX_NAMES = 2;

/** @param {Entry} entry */
export const isExported = ({ kind }) => kind === "package" || kind === "blank";

export class Work {
  #positions;
  /** @type {Change[]} */
  #lastLoad = [];

  /**
   * @param {Store} store
   * @param {string} folder The path of the pages, because one host can serve several books.
   * @param {Book} book
   */
  constructor(store, folder, book) {
    this.store = store;
    this.folder = folder;
    this.book = book;
    this.seen = new Seen(store, folder);
    this.displaced = new Displaced(store, folder);
    /** @type {Entry[]} */
    this.index = book.cells.map(([id, number, kind]) => ({ id, number, kind }));
    this.#positions = new Map(this.index.map(({ id }, position) => [id, position]));
  }

  /** @param {string} id */
  keyOf(id) {
    return `kcm-draft:${this.folder}#${id}`;
  }

  /** @param {string} name */
  noteKeyOf(name) {
    return `kcm-note:${this.folder}#${name}`;
  }

  /** Returns a cell's position in the index, or -1 if the book has dropped it. @param {string} id */
  positionOf(id) {
    return this.#positions.get(id) ?? -1;
  }

  /** Names a cell or a note for the reader, such as "create_pods (chapter 3)". @param {string} id @param {Draft} [draft] */
  titleOf(id, draft = this.store.read(this.keyOf(id))) {
    const chapter = draft?.note?.chapter ?? this.entryOf(id)?.number;
    const name = this.nameOf(id, draft);
    return chapter ? `${name} (${this.#pageName(chapter)})` : name;
  }

  /** Names a page as the sidebar does. @param {number} chapter */
  #pageName(chapter) {
    return chapter > NUMBERED_CHAPTERS ? this.book.titles[chapter - 1] : `chapter ${chapter}`;
  }

  /** Returns what Python calls a cell. @param {string} id */
  filenameOf(id) {
    return `<chapter ${this.entryOf(id)?.number}, cell ${id}>`;
  }

  /** Names each cell in a message from Python by its section, because no page shows an ID. @param {string} text */
  withPlaces(text) {
    return text.replace(/<(chapter \d+, cell ([\w-]+))>/g, (_, name, id) => {
      const start = this.index.slice(0, this.positionOf(id) + 1).findLast((entry) => entry.id in this.book.sections);
      return start ? `${this.#pageName(this.index[this.positionOf(id)].number)}, “${this.book.sections[start.id]}”` : name;
    });
  }

  /** Shortens each list of cells in a message, because two cells of one section have the same place. @param {string} text */
  withDistinctPlaces(text) {
    return text.replace(/<chapter [^>]+>(?:([;,] | and )<chapter [^>]+>)+/g, (list, separator) => {
      const cells = list.match(/<[^>]+>/g) ?? [];
      const places = cells.map((cell) => this.withPlaces(cell));
      return cells.filter((_, index) => places.indexOf(places[index]) === index).join(separator);
    });
  }

  /** A text without a cell in the book is named by its function or its first line. @param {string} id @param {Draft} [draft] */
  nameOf(id, draft) {
    if (this.entryOf(id) && !draft?.note) return this.#nameOfEdit(id, draft);
    const code = draft?.code.trim() || "An empty cell";
    return code.match(/^(?:async def|def|class) (\w+)/m)?.[1] ?? code.split("\n")[0].slice(0, 50);
  }

  /** A cell is named after its longest definition, but the reader may have changed another. @param {string} id @param {Draft} [draft] */
  #nameOfEdit(id, draft) {
    const name = this.book.names[id];
    const [, subject, file] = name.match(/^(\w+) in (\w+\.py)/) ?? [];
    const changed = file && draft ? changedDefinitions(draft) : [];
    if (changed.every((each) => each === subject)) return name;
    const more = changed.length > MAX_NAMES ? ` and ${changed.length - MAX_NAMES} more` : "";
    return `${changed.slice(0, MAX_NAMES).join(", ")}${more} in ${file}`;
  }

  /** Returns the cells whose text a check judges. @param {Check} check */
  subjectsOf({ kind, cell }) {
    const position = this.positionOf(cell);
    const own = this.index[position];
    if (kind === "rules") return this.index.slice(0, position).filter((entry) => entry.kind === "package" && entry.number === own.number);
    if (kind !== "feature") return [own];
    return this.index.slice(position, this.index.findIndex((entry, i) => i > position && !isExported(entry)));
  }

  /** Returns the checks that a cell runs. A feature's check is below its cells. @param {string} id */
  checksRunBy(id) {
    return this.book.checks.filter((check) => {
      const distance = check.kind === "feature" ? this.subjectsOf(check).length : 0;
      return this.positionOf(check.cell) + distance === this.positionOf(id);
    });
  }

  /** @param {string} id @returns {Entry | undefined} */
  entryOf(id) {
    return this.index[this.positionOf(id)];
  }

  /** Returns whether this site has a chapter's page. @param {number} chapter */
  hasPage(chapter) {
    return chapter - 1 in this.book.pages && !this.book.omitted.includes(chapter);
  }

  /** Returns the drafts by cell ID, even those of cells that the book has dropped. */
  drafts() {
    return this.#all(this.keyOf(""));
  }

  /** Returns the drafts that count, because they change more than the layout. */
  edits() {
    return new Map([...this.drafts()].filter(([, draft]) => isEdit(draft)));
  }

  draftsInUse() {
    return new Map([...this.drafts()].filter(([, draft]) => !draft.reset));
  }

  /** Returns the loaded cells that the site only keeps, such as Markdown. */
  notes() {
    return this.#all(this.noteKeyOf(""));
  }

  /** Sets a draft aside, or brings it back. @param {string} key @param {boolean} reset */
  setReset(key, reset) {
    const draft = this.store.read(key);
    if (draft) this.store.replace(key, { ...draft, reset });
  }

  /** Returns whether a saved file has a draft. @param {string} id @param {Draft} draft */
  travels(id, draft) {
    return !draft.reset || this.entryOf(id)?.kind === "blank";
  }

  /** Returns the digest of each edit that a saved file would have, by key. */
  digests() {
    const drafts = [...this.edits()].filter(([id, draft]) => this.travels(id, draft));
    const notes = [...this.notes()].filter(([, note]) => !note.reset);
    const keys = [...drafts.map(([id]) => this.keyOf(id)), ...notes.map(([name]) => this.noteKeyOf(name))];
    return new Map(keys.map((key) => [key, digestOf(this.store.read(key))]));
  }

  /** Returns the number of edits that are set aside, and that a saved file does not have. */
  countLeftOut() {
    return this.edits().size + this.notes().size - this.digests().size;
  }

  countUnsaved() {
    return this.#unsavedKeys().length + this.displaced.list().length;
  }

  /** @returns {Record<string, number | undefined>} The digest of each cell's text in a file. */
  get #saved() {
    return this.store.get(`kcm-saved:${this.folder}`) ?? {};
  }

  set #saved(digests) {
    this.store.set(`kcm-saved:${this.folder}`, digests);
  }

  #unsavedKeys() {
    const saved = this.#saved;
    return [...this.digests()].filter(([key, value]) => saved[key] !== value).map(([key]) => key);
  }

  /** Puts back an unsaved text that a load has replaced. @param {import("./displaced.mjs").Text} text */
  restoreDisplaced({ key, draft }) {
    this.#replaceAll(new Map([[key, draft]]));
  }

  /** @param {Iterable<[string, number]>} digests All that the reader's newest file has. */
  markSaved(digests) {
    this.#saved = Object.fromEntries(digests);
    if (!this.canUndoLoad) return;
    // This file lacks the texts from before the last load, so they are unsaved if they return.
    /** @type {Change[]} */
    const changes = this.store.get(`kcm-before-load:${this.folder}`);
    for (const change of [...changes, ...this.#lastLoad]) delete change.saved;
    this.store.set(`kcm-before-load:${this.folder}`, changes);
  }

  /**
   * Stores loaded drafts, apart from those that are older than the browser's.
   * Returns the keys of the older ones, and of those that have changed something.
   * @param {Map<string, Draft>} loaded
   */
  load(loaded) {
    const older = new Set([...loaded].filter(([key, draft]) => this.seen.isOlder(key, draft)).map(([key]) => key));
    this.#lastLoad = [];
    const changed = this.addToLoad(new Map([...loaded].filter(([key]) => !older.has(key))));
    // Otherwise, undoing the last load would undo an earlier one.
    if (!changed.size) this.store.set(`kcm-before-load:${this.folder}`, undefined);
    return { older, changed };
  }

  /** Stores drafts as a part of the last load, whatever their age. @param {Map<string, Draft>} loaded */
  addToLoad(loaded) {
    const changes = new Map([...loaded].filter(([key, draft]) => {
      const old = this.store.read(key);
      return old?.code !== draft.code || Boolean(old.reset) !== Boolean(draft.reset);
    }));
    const before = [...changes].map(([key, draft]) => ({
      key,
      loaded: digest(draft.code),
      draft: this.store.read(key),
      saved: this.#saved[key],
      firstSeen: this.seen.has(key, draft) ? undefined : digestOf(draft),
    }));
    this.#replaceAll(changes);
    const digests = new Map([...loaded].map(([key, draft]) => [key, digestOf(draft)]));
    this.seen.add(digests);
    this.#saved = { ...this.#saved, ...Object.fromEntries(digests) };
    this.#lastLoad.push(...before);
    if (changes.size) this.store.set(`kcm-before-load:${this.folder}`, this.#lastLoad);
    const { arrival } = this;
    this.arrival = this.index.findLast((entry) => entry === arrival || (changes.has(this.keyOf(entry.id)) && this.hasPage(entry.number)));
    return new Set(changes.keys());
  }

  /** The furthest cell to which a load has brought work, until the reader continues. */
  get arrival() {
    return this.entryOf(this.store.get(`kcm-arrival:${this.folder}`));
  }

  set arrival(entry) {
    this.store.set(`kcm-arrival:${this.folder}`, entry?.id);
  }

  get canUndoLoad() {
    return Array.isArray(this.store.get(`kcm-before-load:${this.folder}`));
  }

  /** Returns the number of cells that stay, because the reader has edited them since the load. */
  undoLoad() {
    /** @type {Change[]} */
    const before = this.store.get(`kcm-before-load:${this.folder}`) ?? [];
    const edited = before.filter(({ key, loaded }) => this.store.read(key) && digest(this.store.read(key)?.code) !== loaded);
    const undone = before.filter((entry) => !edited.includes(entry));
    this.#replaceAll(new Map(undone.map(({ key, draft }) => [key, draft])));
    this.#saved = { ...this.#saved, ...Object.fromEntries(undone.map(({ key, saved }) => [key, saved])) };
    this.store.set(`kcm-before-load:${this.folder}`, undefined);
    // The reader can change their mind, and load that file again.
    for (const { key, firstSeen } of undone) if (firstSeen) this.seen.forget(key, firstSeen);
    this.arrival = undefined;
    return edited.length;
  }

  /** Replaces drafts, and remembers the unsaved texts among them. @param {Map<string, Draft | undefined>} drafts */
  #replaceAll(drafts) {
    const unsaved = this.#unsavedKeys().flatMap((key) => {
      const draft = this.store.read(key);
      return draft && drafts.has(key) && hasOwnText(draft) && drafts.get(key)?.code !== draft.code ? [{ key, draft }] : [];
    });
    const isStored = this.displaced.add(unsaved) && this.store.replaceAll(drafts);
    this.displaced.forgetRestored(); // after a failure, those texts are still in their cells
    if (!isStored) throw new Error("This browser's storage for the site is full or blocked. Use another browser, or continue in Jupyter.");
  }

  /** @param {string} prefix */
  #all(prefix) {
    /** @type {Map<string, Draft>} */
    const found = new Map();
    for (const key of this.store.keys(prefix)) {
      const draft = this.store.read(key);
      if (draft) found.set(key.slice(prefix.length), draft);
    }
    return found;
  }
}
