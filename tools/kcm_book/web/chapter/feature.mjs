// The cell of a feature, which can start from the reader's versions of the functions to replace.
import { element } from "../work/elements.mjs";
import { ChapterCell } from "./cell.mjs";
import { ask, clear, runner } from "./page.mjs";

export class FeatureCell extends ChapterCell {
  #button = element("button", "kcm-secondary kcm-starter", "Start from my code");

  /** @param {HTMLElement} controls @param {import("../work/work.mjs").Entry} entry */
  constructor(controls, entry) {
    super(controls, entry);
    const startOrStop = runner(this.#button, this.status, (started) => this.#start(started));
    this.#button.addEventListener("click", startOrStop);
    this.runButton.before(this.#button);
  }

  get #hasCode() {
    return /^\s*[^\s#]/m.test(this.editor.value);
  }

  showDraftState() {
    if (this.#hasCode && document.activeElement === this.#button) this.runButton.focus({ preventScroll: true });
    this.#button.hidden = this.#hasCode;
    super.showDraftState();
  }

  /** Python assembles the text from the cells above, without running this one. @param {() => void} started */
  async #start(started) {
    const message = this.startRun();
    message.request = JSON.stringify({ ...JSON.parse(message.request), starter: true });
    let code = "";
    clear(this.result);
    await ask(message, { started, output: (item) => (item.starter ? (code = item.starter) : this.show(item)) });
    this.linkCells();
    if (!code) {
      this.offerWayOut();
      return "Failed. See the error below.";
    }
    if (this.#hasCode) return "You have started to write, so the cell keeps your text.";
    this.replaceDraft({ code, base: this.original, edition: this.edition });
    this.root.scrollIntoView({ block: "start", behavior: "instant" });
    return "These are your current versions. Change them, and run the cell.";
  }
}
