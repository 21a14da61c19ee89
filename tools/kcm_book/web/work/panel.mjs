// The lazy entry point for the My manager panel. It is not modal, so that the reader can write a
// cell while they read their files.
import { EditList } from "./edits.mjs";
import { announceReplacement, button, counted, element } from "./elements.mjs";
import { listProgress } from "./progress.mjs";
import { describeLoad, offerDisplaced, offerOlder } from "./report.mjs";

/**
 * @typedef {object} Context
 * @property {import("./work.mjs").Work} work
 * @property {import("./verdicts.mjs").Verdicts} verdicts
 * @property {(name: string) => Promise<any>} importBundle
 * @typedef {{ lines: string[], warnings: string[], offers?: HTMLElement }} Report
 * @typedef {import("./report.mjs").Edit} Edit
 */

const FOCUSABLE = "a, button, [tabindex]";

/** Changes the layout, and keeps what the reader is looking at in its place. @param {() => void} change */
function keepingPlace(change) {
  const blocks = [...document.querySelectorAll("article :is(h1, p, .cell)")];
  const anchor = document.activeElement?.closest(".cell") ?? blocks.find((block) => block.getBoundingClientRect().bottom > 60);
  const top = anchor?.getBoundingClientRect().top ?? 0;
  change();
  if (anchor) scrollBy({ top: anchor.getBoundingClientRect().top - top, behavior: "instant" });
  dispatchEvent(new Event("resize")); // for the plots
}

export class Panel {
  #context;
  #opener;
  #edits;
  #tabs;
  #tab = "Progress";
  #isScheduled = false;
  /** While a load runs, the button would undo the load before it. */
  #runningLoads = 0;
  /** @type {Element | null} */
  #returnTo = null;
  #root = element("aside", "kcm-panel d-print-none");
  #unsaved = element("p", "kcm-saved-state");
  #displaced = element("div", "kcm-displaced");
  #report = element("div", "kcm-report");
  #list = element("div", "kcm-panel-list");
  #files = element("div", "kcm-panel-files");
  #undo = button("Undo the last load", () => this.#undoLoad());

  /** @param {Context} context @param {HTMLElement} opener @param {HTMLInputElement} picker */
  constructor(context, opener, picker) {
    this.#context = context;
    this.#opener = opener;
    this.#edits = new EditList(context.work, () => this.#schedule());
    const names = context.work.book.chapter ? ["Progress", "Edits", "Files"] : ["Progress", "Edits"];
    this.#tabs = names.map((name) => button(name, () => {
      this.#report.replaceChildren();
      this.open(name);
    }));
    const save = button("Save my work", () => this.save());
    save.classList.add("kcm-primary");
    this.#report.setAttribute("role", "status");
    this.#report.tabIndex = 0; // it can scroll
    this.#root.hidden = true;
    this.#root.tabIndex = -1;
    this.#root.setAttribute("aria-label", "My manager");
    this.#root.append(
      element("div", "kcm-panel-title", element("h2", "", "My manager"), button("Close", () => this.#close())),
      element("div", "kcm-actions", save, button("Load", () => picker.click()), this.#undo),
      this.#unsaved,
      this.#displaced,
      this.#report,
      element("div", "kcm-tabs", ...this.#tabs),
      this.#list,
      this.#files,
    );
    this.#root.addEventListener("keydown", (event) => {
      if (event.key === "Escape" && !event.defaultPrevented) this.#close();
    });
    document.body.append(this.#root);
    document.addEventListener("kcm-drafts", () => this.#schedule());
  }

  toggle() {
    if (this.#root.hidden) this.open(this.#tab);
    else this.#close();
  }

  /** @param {string} tab @param {unknown} [target] What the view of the files is to show. */
  open(tab, target) {
    this.#tab = tab;
    if (this.#root.hidden) {
      this.#returnTo = document.activeElement;
      this.#setOpen(true);
      this.#root.focus({ preventScroll: true });
    }
    this.#draw();
    const heading = this.#list.querySelectorAll("h3")[this.#context.work.book.chapter - 1];
    this.#list.scrollTop = tab === "Progress" && heading ? heading.offsetTop - this.#list.offsetTop : 0;
    if (tab !== "Files") return;
    this.#context.importBundle("files").then(
      ({ showFiles }) => showFiles(this.#files, target),
      (error) => this.#show({ lines: [], warnings: [error.message] }),
    );
  }

  save() {
    this.open(this.#tab);
    return this.#transfer("Saving …", "Nothing was saved.", async ({ saveWork }) => {
      const { count, warnings } = await saveWork(this.#context.work);
      document.dispatchEvent(new Event("kcm-drafts"));
      const lines = [`Saved the notebooks with ${counted(count, "edit")} as my-work.zip, in your downloads.`];
      const leftOut = this.#context.work.countLeftOut();
      if (leftOut) lines.push(`Only this browser has the ${counted(leftOut, "edit")} that you have reset or set aside.`);
      const displaced = this.#context.work.displaced.list().length;
      if (displaced) warnings.push(`The file lacks the ${counted(displaced, "edit")} that loading has replaced. To save such an edit, restore it first.`);
      return { lines, warnings };
    });
  }

  /** @param {import("./python.mjs").Chosen[]} files */
  async load(files) {
    const { work } = this.#context;
    this.#runningLoads++;
    this.open("Edits");
    await this.#transfer("Loading …", "Nothing was loaded.", async ({ loadWork }) => {
      const { count, taken, offered, warnings } = await loadWork(work, files, (text) => this.#show({ lines: [text], warnings: [] }));
      if (taken.length) announceReplacement();
      else document.dispatchEvent(new Event("kcm-drafts")); // fewer of them may be unsaved
      return this.#reportLoad(count, taken, offered, warnings);
    });
    this.#runningLoads--;
    this.#schedule();
  }

  /** @param {number} count The file's edits. @param {Edit[]} taken @param {Edit[]} offered @param {string[]} warnings @returns {Report} */
  #reportLoad(count, taken, offered, warnings) {
    const { work } = this.#context;
    const lines = describeLoad(work, taken, count - taken.length - offered.length);
    if (!offered.length) return { lines, warnings };
    const offers = offerOlder(work, offered, (chosen) => {
      this.#report.focus(); // the button disappears
      this.#show(this.#reportLoad(count, [...taken, ...chosen], offered.filter((edit) => !chosen.includes(edit)), warnings));
    });
    return { lines, warnings, offers };
  }

  #undoLoad() {
    this.#root.focus(); // the button disappears
    try {
      const kept = this.#context.work.undoLoad();
      const warnings = kept ? [`This does not affect the ${counted(kept, "cell")} that you have edited since.`] : [];
      this.#show({ lines: ["The load is undone. Earlier versions has the text that it brought."], warnings });
    } catch (error) {
      this.#show({ lines: [], warnings: [/** @type {Error} */ (error).message] });
    }
    announceReplacement();
  }

  /**
   * @param {string} progress
   * @param {string} failure
   * @param {(transfer: typeof import("./transfer.mjs")) => Promise<Report>} action
   */
  async #transfer(progress, failure, action) {
    this.#show({ lines: [progress], warnings: [] });
    try {
      this.#show(await action(await this.#context.importBundle("transfer")));
    } catch (error) {
      this.#show({ lines: [], warnings: [`${failure} ${/** @type {Error} */ (error).message}`] });
    }
  }

  /** @param {Report} report */
  #show({ lines, warnings, offers }) {
    const paragraphs = lines.map((line) => element("p", "", line));
    // Warnings follow the summary, because a long list of chapters would push them out of sight.
    paragraphs.splice(1, 0, ...warnings.map((line) => element("p", "kcm-notice", line)));
    this.#report.replaceChildren(...paragraphs);
    if (offers) paragraphs[warnings.length].after(offers);
  }

  #close() {
    this.#setOpen(false);
    this.#report.replaceChildren();
    if (this.#returnTo instanceof HTMLElement) this.#returnTo.focus({ preventScroll: true });
  }

  /** @param {boolean} isOpen */
  #setOpen(isOpen) {
    this.#opener.setAttribute("aria-expanded", String(isOpen));
    keepingPlace(() => {
      this.#root.hidden = !isOpen;
      document.documentElement.classList.toggle("kcm-has-panel", isOpen);
    });
  }

  /** One action announces the draft of every cell, and needs only one redraw. */
  #schedule() {
    if (this.#isScheduled || this.#root.hidden) return;
    this.#isScheduled = true;
    queueMicrotask(() => {
      this.#isScheduled = false;
      this.#draw();
    });
  }

  #draw() {
    const { work } = this.#context;
    const unsaved = work.countUnsaved();
    this.#unsaved.textContent = unsaved ? `${counted(unsaved, "unsaved edit")}. A browser can delete its storage, as Safari does after seven days without a visit, so save before you leave.` : "No unsaved edits.";
    this.#unsaved.classList.toggle("kcm-unsaved", unsaved > 0);
    if (this.#displaced.contains(document.activeElement)) this.#root.focus({ preventScroll: true }); // its buttons are replaced
    this.#displaced.replaceChildren(...offerDisplaced(work));
    this.#undo.hidden = this.#runningLoads > 0 || !work.canUndoLoad;
    for (const tab of this.#tabs) tab.setAttribute("aria-pressed", String(tab.textContent === this.#tab));
    this.#files.hidden = this.#tab !== "Files";
    this.#list.hidden = this.#tab === "Files";
    if (this.#list.hidden) return;
    const focused = [...this.#list.querySelectorAll(FOCUSABLE)].findIndex((each) => each === document.activeElement);
    this.#list.replaceChildren(...(this.#tab === "Edits" ? this.#edits.list() : listProgress(this.#context)));
    if (focused < 0) return;
    const successor = this.#list.querySelectorAll(FOCUSABLE)[focused] ?? this.#root;
    /** @type {HTMLElement} */ (successor).focus({ preventScroll: true });
  }
}
