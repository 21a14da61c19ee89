// A widget's stored figures are right until the reader edits code that it could use.
import { element } from "../work/elements.mjs";
import { ChapterCell } from "./cell.mjs";
import { draftOf, edits } from "./drafts.mjs";
import { ask, clear, Widget, work } from "./page.mjs";

export class WidgetCell extends ChapterCell {
  widget = new Widget(this.root.querySelector(".kcm-explorer"), () => this.#followMove());
  #upToHere = work.index.slice(0, work.positionOf(this.id) + 1);
  #hasRun = false;
  #moved = false;
  #isRestoring = false;
  #edits = "[]";
  /** The copy at the top of the page has only the stored figures. */
  #openingNotice = element("p", "kcm-notice");

  /** @param {HTMLElement} controls @param {import("../work/work.mjs").Entry} entry */
  constructor(controls, entry) {
    super(controls, entry);
    this.widget.plot.before(this.status, this.result);
    if (this.root.matches(".tag_opening")) document.getElementById("kcm-opening")?.prepend(this.#openingNotice);
    document.addEventListener("kcm-drafts", () => this.#followEdits());
  }

  get hint() {
    return this.#edits === "[]" ? "" : "This plot does not show your latest edits yet. Move a control, or press Run.";
  }

  #followMove() {
    if (this.#isRestoring || !(this.#hasRun || edits(this.#upToHere).length)) return false;
    this.#moved = true;
    if (!this.running) this.runOrStop();
    return true;
  }

  #followEdits() {
    const now = JSON.stringify(edits(this.#upToHere).map(({ id }) => [id, draftOf(id)?.code]));
    if (now === this.#edits) return this.say(this.status.textContent || this.hint);
    this.#edits = now;
    this.widget.forgetMoves();
    if (now === "[]") this.clearResult();
    this.say(this.hint);
    const link = Object.assign(element("a", "", "Run it with your edits"), { href: `#${this.root.id}` });
    link.addEventListener("click", () => {
      if (!this.running) this.runOrStop();
    });
    this.#openingNotice.replaceChildren(...(now === "[]" ? [] : ["This plot shows the book's code, without your edits. ", link, "."]));
  }

  clearResult() {
    super.clearResult();
    if (!this.#hasRun) return;
    if (this.running) this.runOrStop();
    this.#hasRun = false;
    this.widget.root.classList.remove("kcm-outdated");
    this.#isRestoring = true;
    this.widget.showStored();
    this.#isRestoring = false;
  }

  /** @param {() => void} started */
  async run(started) {
    const { classList } = this.widget.root;
    this.#hasRun = true;
    classList.add("kcm-outdated");
    let finished;
    do { // the reader may move a control again during a run
      this.#moved = false;
      finished = await ask(this.startRun(), {
        started: () => {
          started();
          clear(this.result);
        },
        output: (item) => (item.controls ? this.widget.show(item) : this.show(item)),
      });
    } while (this.#moved);
    this.linkCells();
    classList.toggle("kcm-outdated", !finished);
    if (finished) this.clearCorrectedErrors();
    if (finished && this.changedSinceRun().length) return this.hint; // the reader has typed during the run
    if (finished) return edits(this.#upToHere).length ? "Computed with your edits." : "Computed in your browser.";
    this.offerWayOut();
    return "Failed. Fix the error below, and then move a control.";
  }
}
