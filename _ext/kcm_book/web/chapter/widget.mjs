// A widget's stored figures are right until the reader edits code that it could use.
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

  /** @param {HTMLElement} controls @param {import("../work/work.mjs").Entry} entry */
  constructor(controls, entry) {
    super(controls, entry);
    this.widget.plot.before(this.status, this.result);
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
    if (now === "[]") this.clearResult();
    this.say(this.hint);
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
    if (finished) return edits(this.#upToHere).length ? "Computed with your edits." : "Computed in your browser.";
    this.offerWayOut();
    return "Failed. Fix the error below, and then move a control.";
  }
}
