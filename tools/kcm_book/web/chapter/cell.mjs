// A cell of the first part. Every run uses the reader's drafts from all chapters.
import { importBundle } from "../bundles.mjs";
import { element } from "../work/elements.mjs";
import { Run } from "../work/run.mjs";
import { announce, draftOf, isEdited } from "./drafts.mjs";
import { offerBookVersions, showVerdict } from "./feedback.mjs";
import { sectionLink, withLinks } from "./links.mjs";
import { saveFile, showSteps, showWidget } from "./outputs.mjs";
import { Cell, verdicts, work } from "./page.mjs";
import { drawNote, RepeatNotice, repeats } from "./repeat.mjs";

/**
 * @import { Draft } from "../work/store.mjs"
 * @typedef {object} About What part_one.py says about a cell.
 * @property {string | null} example The cell that runs after it.
 * @property {string} before The definitions that it replaces.
 * @property {Record<string, string>} lastVersions For each name that a later cell replaces, the last such cell.
 * @property {boolean} [check]
 */

const OUTDATED = "The book's version of this cell has changed since you edited it. The next run tries to combine both "
  + "changes. If this notice stays, choose Reset, and repeat your edit. My manager keeps its text.";

/** @type {Map<string, ChapterCell>} This page's cells, by ID. */
export const cells = new Map();

export class ChapterCell extends Cell {
  /** @type {import("./page.mjs").LiveWidget | undefined} */
  widget;
  /** @type {Run | undefined} */
  #run;
  /** @type {{ files: Record<string, string>, images: Record<string, string> } | undefined} */
  #notebooks;
  #verdict = element("p", "kcm-remembered");
  /** @type {Map<string, RepeatNotice>} For this cell's own edit, or for those that its download lacks. */
  #repeats = new Map();
  #byHand = element("div", "kcm-by-hand d-print-none");

  /** @param {HTMLElement} controls @param {import("../work/work.mjs").Entry} entry */
  constructor(controls, { id, kind }) {
    super(controls, work.keyOf(id), kind === "download" ? "Download" : "Run");
    /** @type {About} */
    this.about = JSON.parse(controls.dataset.about ?? "");
    if (this.about.check) this.result.before(this.#verdict);
    if (this.about.before) this.editor.markChanges(this.about.before);
  }

  get hint() { return ""; }
  get outdated() { return OUTDATED; }
  get edition() { return work.book.edition; }
  get baseAfterReset() { return this.draft?.base; } // a later run still has to merge

  showDraftState() {
    super.showDraftState();
    announce();
  }

  /**
   * Shows which edits miss the download, and the lines that this cell needs by hand.
   * @param {Map<string, Draft>} drafts Those in use.
   * @param {ReturnType<typeof repeats.notes>} notes
   */
  showRepeats(drafts, notes) {
    if (work.entryOf(this.id)?.kind === "package") {
      const notice = repeats.notice(this.id, repeats.missing(this.id, this.about.lastVersions, drafts));
      if (notice.text && !this.#repeats.size) this.notice.after(this.#addRepeat(this.id));
      this.#repeats.get(this.id)?.draw(notice);
    } else {
      for (const [id, view] of this.#repeats) {
        const words = { warning: `This download lacks your edit in ${work.filenameOf(id)}.`, nextStep: "To get the result, choose Download again." };
        view.draw(repeats.notice(id, repeats.missing(id, {}, drafts), words));
      }
    }

    const own = notes.filter(({ id }) => id === this.id);
    if (JSON.stringify(own) === (this.#byHand.dataset.notes ?? "[]")) return; // this runs at each key
    this.#byHand.dataset.notes = JSON.stringify(own);
    this.#byHand.replaceChildren(...own.map(drawNote));
    this.root.prepend(this.#byHand);
  }

  /** @param {string} id */
  #addRepeat(id) {
    const notice = new RepeatNotice(id, () => this.message());
    this.#repeats.set(id, notice);
    return notice.root;
  }

  /** @param {object} [chosen] A widget's choices. */
  message(chosen) {
    // A draft counts even if the book has dropped its cell, because a download must not lose it.
    const drafts = [...work.draftsInUse()];
    /** @param {keyof Draft} field */
    const each = (field) => Object.fromEntries(drafts.map(([id, draft]) => [id, draft[field] ?? null]));
    const request = JSON.stringify({
      cells: [this.id, this.about.example].filter(Boolean),
      drafts: each("code"),
      bases: each("base"),
      editions: each("edition"),
      ...chosen ?? cells.get(this.about.example ?? this.id)?.widget?.choices,
      notebooks: this.#notebooks?.files,
      images: this.#notebooks?.images,
    });
    const needsEditions = drafts.some(([, { edition }]) => edition !== this.edition);
    return { does: "chapter", request, needsEditions, needsLibrary: /download_(manager|project)/.test(this.source) };
  }

  /** The editor asks for messages too, so only this method records what a run has used. */
  startRun() {
    const message = this.message();
    this.#run = new Run(work);
    this.#notebooks = undefined;
    return message;
  }

  offerWayOut() {
    const suspects = this.#run?.suspects(this.id);
    if (!suspects?.length) return;
    this.result.append(offerBookVersions(work, suspects, () => {
      this.runButton.focus({ preventScroll: true });
      this.runOrStop();
    }));
  }

  rememberResult() {
    const check = this.about.check ? this : cells.get(this.about.example ?? ""); // a feature runs the check below it
    if (!this.#run || !check?.about.check) return;
    verdicts.remember(this.#run.outcome(check.id), this.#run.drafts);
    if (check !== this && !check.running) check.clearResult();
    for (const id of this.#run.drafts.keys()) cells.get(id)?.showDraftState(); // the reader can type during a run
  }

  /** @param {import("../work/verdicts.mjs").Verdict | undefined} remembered */
  showVerdict(remembered) {
    const isAnswer = work.book.checks.some(({ name }) => name === this.id);
    const verdict = isAnswer && !isEdited(this.id) ? undefined : remembered;
    const hasEdits = work.entryOf(this.id)?.kind === "example" && this.root.matches(".kcm-affected");
    const isRunning = this.result.hasAttribute("aria-busy");
    showVerdict(this.#verdict, isRunning ? undefined : verdict, this.root.matches(".kcm-has-result"), hasEdits);
    if (verdict && !verdict.isCurrent && /^(Passed|Not yet)/.test(this.status.textContent)) this.say("");
    this.root.classList.toggle("kcm-has-verdict", Boolean(this.#verdict.textContent));
  }

  /** @param {() => void} started */
  async run(started) {
    this.#verdict.textContent = "";
    for (const [id, notice] of this.#repeats) {
      if (id === this.id) continue;
      notice.root.remove();
      this.#repeats.delete(id);
    }
    const needsNotebooks = /download_(project|work)/.test(this.source);
    /** @type {typeof import("../work/transfer.mjs") | undefined} */
    const transfer = needsNotebooks ? await importBundle("transfer") : undefined;
    const collected = transfer && await transfer.collect(work);
    this.#notebooks = collected;
    const status = await super.run(started).finally(announce);
    for (const warning of collected?.warnings ?? []) this.show({ warning });
    this.linkCells();
    const hasFailedRule = this.#run?.passed === false && Object.keys(this.#run.groups).length > 0;
    if (hasFailedRule || this.#run?.error) this.offerWayOut();
    if (!this.#run?.error) this.clearCorrectedErrors();
    if (status || !this.header) return status;
    if (this.result.querySelector(".kcm-notice")) return "The package loads, but see the warning below.";
    return this.about.example ? "The package loads. The result of the next example is below." : "Checked. The syntax is valid, and every name is defined.";
  }

  /** Returns the cells that the last run used, and whose text has changed since. */
  changedSinceRun() {
    return this.#run?.changedSince(this.about.example ?? this.id) ?? [];
  }

  /** The reader may correct a cell, and run only a later one. */
  clearCorrectedErrors() {
    for (const cell of cells.values()) {
      const hasError = !cell.running && cell.#run?.error && cell.result.querySelector(".kcm-problem");
      if (hasError && cell.changedSinceRun().length) cell.clearResult();
    }
    announce();
  }

  /** @param {import("./page.mjs").Item} item */
  show(item) {
    this.#run?.record(item);
    if (item.uses || item.groups || item.obstacle || item.blamed) return;
    if (item.merged) this.#takeMerged(item.merged);
    else if (item.lost) this.#offerRepeat(item.lost, item.certain);
    else if (item.warning) this.result.append(element("p", "kcm-notice", ...withLinks(item.warning)));
    else if (item.section) this.result.append(element("p", "", "See ", sectionLink(item.section, item.href), "."));
    else if (item.steps) showSteps(this.result, item.steps);
    else if (item.controls) showWidget(this.result, item, (choices) => this.message(choices));
    else if (item.file) saveFile(this.result, item);
    else super.show(item);
  }

  /** @param {string} id @param {boolean} isCertain Python cannot tell an earlier wording from a merge by hand, but the record can. */
  #offerRepeat(id, isCertain) {
    if (!isCertain && !repeats.missing(id, {}, work.draftsInUse()).some((edit) => edit.isCertain)) return;
    this.result.parentElement?.append(this.#addRepeat(id)); // a repeat clears the result, but its report has to stay
  }

  /** @param {Record<string, Draft>} merged */
  #takeMerged(merged) {
    for (const [id, draft] of Object.entries(merged)) {
      if (!isEdited(id) || draftOf(id)?.code !== this.#run?.drafts.get(id)?.code) continue;
      work.store.replace(work.keyOf(id), draft);
      this.#run?.drafts.set(id, draft);
      cells.get(id)?.load();
    }
  }

  linkCells() {
    for (const pre of this.result.querySelectorAll("pre")) pre.replaceChildren(...withLinks(pre.textContent));
  }
}
