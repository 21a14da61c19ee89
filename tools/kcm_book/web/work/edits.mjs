// The panel's list of edits and notes, each with its own way back.
import { announceReplacement, button, cellLink, element, listing } from "./elements.mjs";
import { isEdit } from "./layout.mjs";
import { listVersions } from "./versions.mjs";

/** @import { Work } from "./work.mjs" */

const DROPPED = "If one of these edits changes your package, its chapter and the later ones stop, and your download is the "
  + "earlier edition of the book. Copy what you still need into a current cell, and set the edit aside. Its text stays here.";
const NOTES = "The site does not run these cells, but saving writes them back into your notebooks.";

/** @param {import("./store.mjs").Draft | undefined} draft */
function stateOf(draft) {
  if (!draft || draft.reset) return " · not in use";
  return isEdit(draft) ? "" : " · layout only, not counted";
}

export class EditList {
  #work;
  #redraw;
  /** @type {Set<string>} The names of the open folds, which outlast a redraw. */
  #open = new Set();
  /** @type {string[]} */
  #resetTogether = [];

  /** @param {Work} work @param {() => void} redraw */
  constructor(work, redraw) {
    this.#work = work;
    this.#redraw = redraw;
  }

  list() {
    const work = this.#work;
    const ids = work.store.keysWithText(work.keyOf("")).map((key) => key.slice(work.keyOf("").length));
    const current = work.index.filter(({ id }) => ids.includes(id)).map(({ id }) =>
      this.#row(work.keyOf(id), cellLink(work, id, work.titleOf(id)), "Use the book's version", "Use my version"));
    /** @param {string} key */
    const titleOf = (key) => work.titleOf("", work.store.read(key) ?? work.store.versions(key)[0]);
    const dropped = ids.filter((id) => !work.entryOf(id)).map((id) =>
      this.#row(work.keyOf(id), titleOf(work.keyOf(id)), "Set this edit aside", "Use this edit again"));
    const notes = work.store.keysWithText(work.noteKeyOf("")).map((key) => this.#row(key, titleOf(key), "Leave out", "Keep"));
    const parts = [];
    if (dropped.length) parts.push(element("h3", "", "Cells that are no longer in the book"), element("p", "", DROPPED), element("ul", "kcm-edit-list", ...dropped));
    if (current.length) parts.push(element("h3", "", "Your edits"), element("ul", "kcm-edit-list", ...current), ...this.#resetAll());
    if (notes.length) parts.push(element("h3", "", "Notes and cells from Jupyter"), element("p", "", NOTES), element("ul", "kcm-edit-list", ...notes));
    return parts.length ? parts : [element("p", "", "You have no edits yet. Click in a cell to change it.")];
  }

  /** @param {string} key @param {Node | string} title @param {string} setAside @param {string} bringBack */
  #row(key, title, setAside, bringBack) {
    const { store } = this.#work;
    const draft = store.read(key);
    const state = element("span", "kcm-quiet", stateOf(draft));
    const actions = element("div", "kcm-actions");
    const row = element("li", "", element("div", "", title, state), actions);

    /** @param {string} label @param {() => Node} content */
    const addFold = (label, content) => {
      const name = `${label} ${key}`;
      const toggle = button(label, () => {
        if (!this.#open.delete(name)) this.#open.add(name);
        this.#redraw();
      });
      toggle.setAttribute("aria-expanded", String(this.#open.has(name)));
      actions.append(toggle);
      if (this.#open.has(name)) row.append(content());
    };

    if (draft) {
      addFold("Show", () => listing(draft.code));
      actions.append(button(draft.reset ? bringBack : setAside, () => this.#setReset([key], !draft.reset)));
    }
    const pass = store.passToRestore(key);
    if (pass) {
      actions.append(button("Back to my last pass", () => {
        store.replace(key, pass);
        announceReplacement();
      }));
    }
    if (store.versions(key).length) addFold("Earlier versions", () => listVersions(store, key, this.#redraw));
    return row;
  }

  /** Exercises and scratch cells have only the reader's code, so Reset all leaves them alone. */
  #resetAll() {
    const drafts = this.#work.drafts();
    const keys = this.#work.index
      .filter(({ id, kind }) => drafts.has(id) && !drafts.get(id)?.reset && !["exercise", "scratch"].includes(kind))
      .map(({ id }) => this.#work.keyOf(id));
    if (keys.length) {
      this.#resetTogether = [];
      return [button("Reset all", () => {
        this.#setReset(keys, true);
        this.#resetTogether = keys;
      })];
    }
    return this.#resetTogether.length ? [button("Undo reset", () => this.#setReset(this.#resetTogether, false))] : [];
  }

  /** @param {string[]} keys @param {boolean} reset */
  #setReset(keys, reset) {
    for (const key of keys) this.#work.setReset(key, reset);
    announceReplacement();
  }
}
