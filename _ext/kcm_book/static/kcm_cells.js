// Cells that the reader edits and runs in place, and whose drafts the browser keeps. This script
// sets up those tagged "live", and kcm_chapter.js extends the class for the first part.
(() => {
  "use strict";
  const { ask, runner, loadOnTouch, make, makePlot, clear } = window.kcmLive;
  const NOT_SAVED = "This browser cannot save your edits. Copy them before you leave the page.";
  const OUTDATED = "The book's version of this cell has changed since you edited it. "
    + "Reset shows the new version, and you can undo that.";
  const KEYS = "Ctrl+Enter or Shift+Enter runs the code. Tab indents. To leave the editor, press Esc and then Tab.";
  // Hosts may serve the same page as /book/, /book/index and /book/index.html.
  const keyOf = (page, id) =>
    `kcm-draft:${new URL(page, location.href).pathname.replace(/\/$/, "/index").replace(/\.html$/, "")}#${id}`;

  // Moves a draft that was saved under one of the page's old addresses.
  function adoptDraft(key, oldKeys) {
    try {
      const old = !readDraft(key) && oldKeys.find(readDraft);
      if (!old) return;
      localStorage.setItem(key, localStorage.getItem(old));
      localStorage.removeItem(old);
    } catch { /* storage is blocked */ }
  }

  // Returns {code, base, edition, reset}: the reader's text, the book's text and edition that it
  // started from, and whether Reset has set it aside. Only the first part has editions,
  // which one release stored as a format.
  function readDraft(key) {
    const text = localStorage.getItem(key);
    try {
      const draft = JSON.parse(text);
      return typeof draft?.code === "string" ? { edition: draft.format, ...draft } : undefined;
    } catch { /* the entry is corrupt */ }
  }

  // The markup is the site's own. The reader's run is only data, which the tree inserts as text.
  const TREE = new URL("live/calls.html", document.currentScript.src);
  let tree;
  async function showCalls(calls, holder) {
    holder.setAttribute("aria-live", "off"); // or a screen reader would read out every line
    try {
      const answer = tree ? undefined : await fetch(TREE);
      if (answer?.ok) tree = await answer.text();
    } catch { /* reported below */ }
    if (!tree) return holder.append(make("pre", "The tree could not be downloaded. Run the cell again.", "kcm-problem"));
    const fragment = new Range().createContextualFragment(tree);
    fragment.querySelector(".kcm-data").textContent = JSON.stringify(calls);
    holder.append(fragment);
  }

  class Cell {
    // An exported cell and its experiment are each other's partner, and always run together.
    partner;
    #draft;
    #saved = true;

    constructor(controls, key, action = "Run") {
      const { id, header } = controls.dataset;
      this.root = controls.closest(".cell");
      this.key = key;
      this.header = header;
      this.editor = new window.KcmEditor(this.root.querySelector(".cell_input pre"), {
        id,
        header,
        describedBy: `kcm-keys-${id}`,
        onChange: () => this.#edited(),
        onRun: () => this.running || this.runOrStop(),
      });
      this.original = this.editor.value;

      this.runButton = make("button", action);
      this.resetButton = make("button", "Reset", "kcm-secondary");
      this.status = make("span", "");
      this.status.setAttribute("role", "status");
      this.notice = make("p", "", "kcm-notice");
      this.result = make("div", undefined, "kcm-result");
      this.result.setAttribute("aria-live", "polite");
      const keys = Object.assign(make("p", KEYS, "kcm-keys"), { id: `kcm-keys-${id}` });
      this.toolbar = make("div", undefined, "kcm-toolbar", "d-print-none");
      this.toolbar.append(this.runButton, this.resetButton, this.status, keys);
      controls.append(this.toolbar, this.notice, this.result);

      this.runOrStop = runner(this.runButton, this.status, (started) => this.run(started));
      this.runButton.addEventListener("click", () => this.runOrStop());
      this.resetButton.addEventListener("click", () => this.#resetOrUndo());
      loadOnTouch(this.editor.root, this.toolbar, () => this.message());
      // Follow edits in other tabs, or the next keystroke here would overwrite them.
      addEventListener("storage", (event) => [this.key, null].includes(event.key) && this.load());
    }

    get source() { return this.header + this.editor.value; }
    get running() { return Boolean(this.runButton.dataset.runs); }
    get draft() { return this.#draft; }
    get hint() { return "Edit this code and run it in your browser."; }
    get outdated() { return OUTDATED; }
    get baseAfterReset() { return this.original; }

    load() {
      try {
        this.#draft = readDraft(this.key);
        if (this.#draft?.code === this.original) this.save(undefined); // the book has the edit now
      } catch { /* storage is blocked */ }
      this.showDraft();
    }

    showDraft() {
      const edited = this.#draft && !this.#draft.reset;
      const code = edited ? this.#draft.code : this.original;
      if (code !== this.editor.value) this.editor.load(code);
      this.say(edited ? "Your edits were restored. Run them to update the output." : this.hint);
      this.showDraftState();
    }

    save(draft) {
      this.#draft = draft;
      try {
        if (draft) localStorage.setItem(this.key, JSON.stringify(draft));
        else localStorage.removeItem(this.key);
        this.#saved = true;
      } catch {
        this.#saved = false;
      }
      this.showDraftState();
    }

    showDraftState() {
      const draft = this.#draft;
      this.resetButton.disabled = !draft;
      this.resetButton.textContent = draft?.reset ? "Undo reset" : "Reset";
      if (!draft || draft.reset) this.notice.textContent = "";
      else if (!this.#saved) this.notice.textContent = NOT_SAVED;
      else this.notice.textContent = draft.base === this.original ? "" : this.outdated;
    }

    say(text) {
      if (!this.running && this.status.textContent !== text) this.status.textContent = text;
    }

    #edited() {
      const code = this.editor.value;
      const { base, edition } = this.#draft && !this.#draft.reset ? this.#draft : { base: this.original, edition: this.edition };
      this.save(code === this.original ? undefined : { code, base, edition });
      this.say("Edited. Run to update the output.");
    }

    #resetOrUndo() {
      const { code, edition, reset } = this.#draft;
      const base = this.baseAfterReset; // replacing the text counts as an edit
      this.editor.replaceAll(reset ? code : this.original);
      this.save({ code, base, edition, reset: !reset });
      this.resetButton.focus();
      for (const cell of [this, this.partner]) {
        if (cell?.running) cell.runButton.click();
        cell?.clearResult();
      }
      this.say(reset ? "Your edits were restored." : "Reset to the book's code.");
    }

    clearResult() {
      clear(this.result);
      this.root.classList.remove("kcm-has-result");
      this.say("");
    }

    message() {
      const [exported, cell] = this.header ? [this, this.partner] : [this.partner, this];
      return { does: "cell", exported: exported?.source ?? "", code: cell?.source ?? "" };
    }

    async run(started) {
      this.toolbar.scrollIntoView({ block: "nearest" });
      // Keep the height during the run, so that the page below does not jump twice.
      this.result.style.minHeight = `${this.result.offsetHeight}px`;
      this.result.setAttribute("aria-busy", "true");
      try {
        const finished = await ask(this.message(), {
          started: () => {
            started();
            this.partner?.clearResult();
            clear(this.result);
            this.root.classList.add("kcm-has-result");
          },
          output: (item) => this.show(item),
        });
        if (!finished) return "Failed. See the error below.";
        if (this.result.querySelector(".kcm-not-passed")) return "Not yet. See the feedback below.";
        return this.result.querySelector(".kcm-passed") ? "Passed." : undefined;
      } finally {
        this.result.style.minHeight = "";
        this.result.removeAttribute("aria-busy");
        this.#reveal();
      }
    }

    show({ text, traceback, figure, caption, calls, verdict }) {
      const last = this.result.lastElementChild;
      if (verdict !== undefined) { // the feedback's text follows
        this.result.appendChild(make("pre", undefined, verdict ? "kcm-passed" : "kcm-not-passed")).append("");
      } else if (figure) {
        const [root, draw] = makePlot(figure, caption);
        this.result.append(root);
        draw();
      } else if (calls) {
        showCalls(calls, this.result.appendChild(make("div")));
      } else if (traceback) {
        this.result.append(make("pre", traceback, "kcm-problem"));
      } else if (last?.matches("pre")) {
        last.firstChild.appendData(text);
      } else {
        this.result.append(make("pre", text));
      }
    }

    #reveal() {
      // In a long output, the result or the exception comes last.
      for (const pre of this.result.querySelectorAll("pre")) pre.scrollTop = pre.scrollHeight;
      const { top, bottom } = this.toolbar.getBoundingClientRect();
      const scrolledAway = bottom < 0 || top > innerHeight;
      if (!scrolledAway) this.toolbar.parentElement.scrollIntoView({ block: "nearest" });
    }
  }

  let previous;
  for (const controls of document.querySelectorAll(".kcm-live-cell:not(.kcm-compact)")) {
    const { id, earlier } = controls.dataset;
    const cell = new Cell(controls, keyOf(location.href, id));
    adoptDraft(cell.key, JSON.parse(earlier).map((page) => keyOf(page, id)));
    cell.load();
    if (previous?.header && cell.root.matches(".tag_experiment")) [cell.partner, previous.partner] = [previous, cell];
    previous = cell;
  }
  Object.assign(window.kcmLive, { Cell, readDraft });
})();
