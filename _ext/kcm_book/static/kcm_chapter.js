// A chapter of the first part. Every run uses the reader's drafts from all chapters.
(() => {
  "use strict";
  const { Cell, Widget, ask, make, clear, readDraft, hasDefinition } = window.kcmLive;
  const { pages, edition, chapter, cells } = JSON.parse(document.querySelector("#kcm-chapter script").textContent);
  // All runnable cells of the first part, in reading order, and those of this page by ID.
  const index = cells.map(([id, number, kind]) => ({ id, number, kind }));
  const here = new Map();
  const keyOf = (id) => `kcm-draft:${new URL(".", location.href).pathname}#${id}`;
  const OUTDATED = "The book's version of this cell has changed since you edited it. The next run combines both "
    + "changes, unless they affect the same line. If this notice stays, copy your edit, choose Reset, and repeat it.";
  const announce = () => document.dispatchEvent(new Event("kcm-drafts"));

  function draftOf(id) {
    if (here.has(id)) return here.get(id).draft;
    try { return readDraft(keyOf(id)); } catch { /* storage is blocked */ }
  }

  function storedIds() {
    try {
      return Object.keys(localStorage).filter((key) => key.startsWith(keyOf(""))).map((key) => key.slice(keyOf("").length));
    } catch {
      return []; // storage is blocked
    }
  }

  // The edits that affect this page. Answers and the reader's own cell are not edits to the book's code.
  const isEdited = ({ id }) => draftOf(id) && !draftOf(id).reset;
  const edits = (entries = index) => entries
    .filter(({ number, kind }) => ["package", "blank"].includes(kind) || (number === chapter && !["exercise", "scratch"].includes(kind)))
    .filter(isEdited);

  function link(text, number, id) {
    const page = Number(number) === chapter ? "" : `${pages[number - 1]}.html`;
    return Object.assign(make("a", text), { href: `${page}#cell-${id}` });
  }

  // Splits text into strings, and links in place of "<chapter 3, cell slow-start>".
  const withLinks = (text) => text.split(/(<chapter [1-9], cell [\w-]+>)/).map((part, i) =>
    (i % 2 ? link(part.slice(1, -1), ...part.match(/(\d), cell (.*)>/).slice(1)) : part));

  // The markup is the site's own. The reader's run is only data, which the player inserts as text.
  const PLAYER = new URL("live/steps.html", document.currentScript.src);
  let player;
  async function showSteps(run, holder) {
    holder.setAttribute("aria-live", "off"); // the player announces each step itself
    try {
      player ??= await (await fetch(PLAYER)).text();
      const fragment = new Range().createContextualFragment(player);
      const data = { runs: [run], invite: run.title || run.beats[0].say };
      fragment.querySelector(".kcm-data").textContent = JSON.stringify(data);
      holder.append(fragment);
    } catch {
      holder.append(make("pre", run.beats.map(({ say }) => say).join("\n")));
    }
  }

  function store(id, draft) {
    const cell = here.get(id);
    if (!cell) return localStorage.setItem(keyOf(id), JSON.stringify(draft));
    cell.save(draft);
    cell.showDraft();
  }

  class ChapterCell extends Cell {
    #sent = {};

    constructor(controls, { id, kind }) {
      super(controls, keyOf(id), kind === "download" ? "Download" : "Run");
      this.id = id;
      this.about = JSON.parse(controls.dataset.about);
      this.warning = make("p", "", "kcm-notice");
      this.notice.after(this.warning);
      this.toolbar.querySelector(".kcm-keys").textContent = "Ctrl+Enter runs. Esc, then Tab leaves the editor.";
      const { before } = this.about;
      if (before) this.editor.markChanges(before);
    }

    get hint() { return ""; }
    get outdated() { return OUTDATED; }
    get edition() { return edition; }
    get baseAfterReset() { return this.draft.base; } // a later run still has to merge

    showDraftState() {
      super.showDraftState();
      const lost = this.about.temporary.filter(({ text }) => !hasDefinition(this.editor.value, text));
      const text = lost.map(({ name, until }) =>
        `Your edit to ${name} lasts only until ${until} replaces it, so it is not in the download. To keep it, repeat it there.`);
      this.warning.replaceChildren(...(lost.length ? withLinks(text.join(" ")) : []));
      announce();
    }

    message(chosen) {
      // A draft counts even if the book has dropped its cell, because a download must not lose it.
      const edited = [...new Set([...index.map(({ id }) => id), ...storedIds()])].filter((id) => isEdited({ id }));
      const each = (field) => Object.fromEntries(edited.map((id) => [id, draftOf(id)[field] ?? null]));
      const drafts = this.#sent = each("code");
      const ids = [this.id, this.about.example].filter(Boolean);
      const settings = chosen ?? here.get(ids.at(-1)).widget?.settings;
      const request = JSON.stringify({ cells: ids, drafts, bases: each("base"), editions: each("edition"), settings });
      const needsEditions = edited.some((id) => draftOf(id).edition !== edition);
      return { does: "chapter", request, needsEditions, needsLibrary: this.source.includes("download_project") };
    }

    async run(started) {
      const failure = await super.run(started);
      this.linkCells();
      if (failure || !this.header) return failure;
      if (this.result.querySelector(".kcm-notice")) return "The package loads, but see the warning below.";
      return this.about.example ? "The package loads. The result of the next example is below." : "Checked. The syntax is valid, and every name is defined.";
    }

    show(item) {
      if (item.merged) {
        const unchanged = Object.entries(item.merged).filter(([id]) => isEdited({ id }) && draftOf(id).code === this.#sent[id]);
        return unchanged.forEach(([id, draft]) => store(id, draft));
      }
      if (item.warning) return this.result.appendChild(make("p", undefined, "kcm-notice")).append(...withLinks(item.warning));
      if (item.section) return this.result.appendChild(make("p")).append("See ", Object.assign(make("a", item.section), { href: item.href }), ".");
      if (item.steps) return showSteps(item.steps, this.result.appendChild(make("div")));
      if (item.controls) return this.#showWidget(item);
      if (!item.file) return super.show(item);
      const bytes = Uint8Array.from(atob(item.content), (character) => character.charCodeAt(0));
      const href = URL.createObjectURL(new Blob([bytes], { type: "application/octet-stream" }));
      const save = Object.assign(make("a", `Save ${item.file} again`), { href, download: item.file });
      this.result.appendChild(make("p")).append(save);
      save.click();
    }

    // Any cell can call `explore`. A move runs the cell again, and replaces only this figure.
    #showWidget(first) {
      const position = this.result.querySelectorAll(".kcm-explorer").length;
      const problem = make("pre", "", "kcm-problem");
      let running = false;
      let moved = false;
      const follow = async () => {
        running = true;
        while (moved) {
          moved = false;
          const items = [];
          await ask(this.message(widget.settings), { started() {}, output: (item) => items.push(item) })
            .catch((error) => items.push({ traceback: error.message }));
          const figure = items.filter(({ controls }) => controls)[position];
          problem.textContent = figure ? "" : items.at(-1)?.traceback ?? "";
          problem.hidden = !problem.textContent;
          if (figure) widget.show(figure);
        }
        running = false;
      };
      const widget = Widget.create(() => {
        moved = true;
        if (!running) follow();
        return true;
      });
      problem.hidden = true;
      this.result.append(widget.root);
      widget.root.append(problem);
      widget.show(first);
    }

    linkCells() {
      for (const pre of this.result.querySelectorAll("pre")) pre.replaceChildren(...withLinks(pre.textContent));
    }
  }

  // A function that the reader can write. The next cell has the book's version, which stays hidden
  // until they ask for it or pass the check.
  class BlankCell extends ChapterCell {
    #passed;

    constructor(controls, entry) {
      super(controls, entry);
      this.bookId = index[index.indexOf(entry) + 1].id;
      this.book = document.getElementById(`cell-${this.bookId}`);
      this.book.classList.add("kcm-concealed");
      this.bookButton = make("button", "", "kcm-secondary");
      this.runButton.before(this.bookButton);
      this.bookButton.addEventListener("click", () => {
        const wasMine = isEdited(this);
        if (wasMine) this.resetButton.click();
        this.reveal();
        this.say(`Your package has the book's version, below.${wasMine ? " Undo reset brings yours back." : ""}`);
        this.runButton.focus();
      });
      for (const name of ["hashchange", "load"]) addEventListener(name, () => {
        if (location.hash !== `#${this.book.id}`) return;
        this.reveal();
        this.book.scrollIntoView();
      });
      addEventListener("beforeprint", () => this.reveal());
      document.addEventListener("kcm-drafts", () => isEdited({ id: this.bookId }) && this.reveal());
    }

    reveal() {
      if (!this.book.matches(".kcm-concealed")) return;
      this.book.classList.remove("kcm-concealed");
      for (const box of document.querySelectorAll(".kcm-spoiler input")) box.checked = true;
      this.showDraftState();
    }

    showDraftState() {
      this.bookButton.textContent = `${isEdited(this) ? "Use" : "Show"} the book's version`;
      this.bookButton.disabled = !isEdited(this) && !this.book.matches(".kcm-concealed");
      this.book.classList.toggle("kcm-overridden", Boolean(isEdited(this)));
      super.showDraftState();
    }

    show(item) {
      if (!("passed" in item)) return super.show(item);
      this.#passed = item.passed;
      if (this.result.querySelector(".kcm-not-passed")) return;
      this.result.append(make("p", "The next experiment, with this code:", "kcm-export"));
    }

    async run(started) {
      this.#passed = undefined;
      const status = await super.run(started);
      if (this.#passed === undefined) return status;
      if (this.#passed) this.reveal();
      return this.#passed ? "Passed. The book's version is below, for comparison." : "Not yet. See the feedback below.";
    }
  }

  // The stored figures are right until the reader edits code that the widget could use.
  class WidgetCell extends ChapterCell {
    #hasRun = false;
    #moved = false;
    #edits = "[]";

    constructor(controls, entry) {
      super(controls, entry);
      this.upToHere = index.slice(0, index.indexOf(entry) + 1);
      this.widget = new Widget(this.root.querySelector(".kcm-explorer"), () => {
        if (this.restoring || !(this.#hasRun || edits(this.upToHere).length)) return false;
        this.#moved = true;
        if (!this.running) this.runOrStop();
        return true;
      });
      this.widget.plot.before(this.status, this.result);
      document.addEventListener("kcm-drafts", () => this.#followEdits());
    }

    get hint() {
      return edits(this.upToHere).length ? "This plot does not show your latest edits yet. Move a control, or press Run." : "";
    }

    #followEdits() {
      const now = JSON.stringify(edits(this.upToHere).map(({ id }) => [id, draftOf(id).code]));
      if (now === this.#edits) return;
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
      this.restoring = true;
      this.widget.showStored();
      this.restoring = false;
    }

    async run(started) {
      const { classList } = this.widget.root;
      this.#hasRun = true;
      classList.add("kcm-outdated");
      let finished;
      do { // the reader may move a control again during a run
        this.#moved = false;
        finished = await ask(this.message(), {
          started: () => {
            started();
            clear(this.result);
          },
          output: (item) => (item.controls ? this.widget.show(item) : this.show(item)),
        });
      } while (this.#moved);
      this.linkCells();
      classList.toggle("kcm-outdated", !finished);
      if (!finished) return "Failed. Fix the error below, and then move a control.";
      return edits(this.upToHere).length ? "Computed with your edits." : "Computed in your browser.";
    }
  }

  for (const controls of document.querySelectorAll(".kcm-live-cell")) {
    const entry = index.find(({ id }) => id === controls.dataset.id);
    const isWidget = entry.kind === "widget" && controls.closest(".cell").querySelector(".kcm-explorer");
    here.set(entry.id, new (isWidget ? WidgetCell : entry.kind === "blank" ? BlankCell : ChapterCell)(controls, entry));
  }
  for (const cell of here.values()) cell.load();
  addEventListener("storage", announce);
  // With a keyboard, one copies from the editor itself, so these buttons would only add tab stops.
  addEventListener("load", () => document.querySelectorAll(".cell .copybtn").forEach((button) => { button.tabIndex = -1; }));
  // The Back button can restore this page from memory, after edits in another chapter.
  addEventListener("pageshow", ({ persisted }) => persisted && here.forEach((cell) => cell.load()));

  // Sets a draft aside, or brings it back.
  function setReset(id, reset) {
    const draft = draftOf(id);
    if (draft) store(id, { ...draft, reset });
  }

  window.kcmChapter = { index, edits, draftOf, storedIds, link, setReset, announce, cells: here };
})();
