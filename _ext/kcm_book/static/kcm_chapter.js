// A chapter of the first part. Every run uses the reader's drafts from all chapters.
(() => {
  "use strict";
  const { Cell, Widget, ask, make, clear, runner, hasDefinition } = window.kcmLive;
  const { store, work, verdicts, importBundle, showVerdict, offerBookVersions } = window.kcmWork;
  const { pages, edition, chapter } = work.book;
  // All runnable cells of the first part, in reading order, and those of this page by ID.
  const { index } = work;
  const here = new Map();
  const OUTDATED = "The book's version of this cell has changed since you edited it. The next run combines both "
    + "changes, unless they affect the same line. If this notice stays, choose Reset, and repeat your edit. My manager keeps its text.";
  const draftOf = (id) => store.read(work.keyOf(id));
  let isLoaded = false;
  const announce = () => isLoaded && document.dispatchEvent(new Event("kcm-drafts"));

  // The edits that affect this page. Answers and the reader's own cell are not edits to the book's code.
  const isEdited = ({ id }) => draftOf(id) && !draftOf(id).reset;
  const edits = (entries = index) => entries
    .filter(({ number, kind }) => ["package", "blank"].includes(kind) || (number === chapter && !["exercise", "scratch"].includes(kind)))
    .filter(isEdited);

  function link(text, number, id) {
    if (!work.hasPage(Number(number))) return make("span", text);
    const page = Number(number) === chapter ? "" : `${pages[number - 1]}.html`;
    return Object.assign(make("a", text), { href: `${page}#cell-${id}` });
  }

  function sectionLink({ section, href }) {
    const number = pages.findIndex((page) => href.startsWith(page)) + 1;
    return work.hasPage(number) ? Object.assign(make("a", section), { href }) : section;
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

  class ChapterCell extends Cell {
    // What the last run has sent, which earlier examples it has used, and what its check has found.
    #sent = {};
    #uses = new Set();
    #checkUses = [];
    #groups = {};
    #passed;
    #notebooks;
    #verdict = make("p", "", "kcm-remembered");

    constructor(controls, { id, kind }) {
      super(controls, work.keyOf(id), kind === "download" ? "Download" : "Run");
      this.about = JSON.parse(controls.dataset.about);
      this.warning = make("p", "", "kcm-notice");
      this.notice.after(this.warning);
      this.toolbar.querySelector(".kcm-keys").textContent = "Ctrl+Enter runs. Esc, then Tab leaves the editor.";
      if (this.about.check) {
        this.result.before(this.#verdict);
        document.addEventListener("kcm-drafts", () => this.#showVerdict());
      }
      if (this.about.starter) {
        const start = make("button", "Start from my code", "kcm-secondary", "kcm-starter");
        start.addEventListener("click", runner(start, this.status, (started) => this.#startFromMyCode(started)));
        this.runButton.before(start);
      }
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
      const edited = [...work.drafts().keys()].filter((id) => isEdited({ id }));
      const each = (field) => Object.fromEntries(edited.map((id) => [id, draftOf(id)[field] ?? null]));
      const drafts = each("code");
      const ids = [this.id, this.about.example].filter(Boolean);
      const settings = chosen ?? here.get(ids.at(-1)).widget?.settings;
      const request = JSON.stringify({ cells: ids, drafts, bases: each("base"), editions: each("edition"), settings, notebooks: this.#notebooks });
      const needsEditions = edited.some((id) => draftOf(id).edition !== edition);
      return { does: "chapter", request, needsEditions, needsLibrary: this.source.includes("download_project") };
    }

    // The editor asks for messages too, so only this method records what a run has used.
    startRun() {
      const message = this.message();
      this.#sent = JSON.parse(message.request).drafts;
      this.#uses.clear();
      this.#notebooks = undefined;
      return message;
    }

    // The edited cells, apart from this one, on which the last run depended.
    get #earlierEdits() {
      const position = index.indexOf(work.entryOf(this.id));
      return Object.keys(this.#sent).filter((id) => {
        const entry = work.entryOf(id);
        if (!entry) return this.result.textContent.includes(`cell ${id}`); // the book has dropped it
        return this.#uses.has(id) || (index.indexOf(entry) < position && ["package", "blank"].includes(entry.kind));
      });
    }

    offerWayOut() {
      const output = this.result.textContent;
      const isOwnTypo = /^(Syntax|Indentation)Error/m.test(output) && output.includes(`cell ${this.id}"`);
      if (isOwnTypo || !this.#earlierEdits.length) return;
      this.result.append(offerBookVersions(work, this.#earlierEdits, output, () => {
        this.runButton.focus({ preventScroll: true });
        this.runOrStop();
      }));
    }

    #rememberVerdicts() {
      const check = this.about.check ? this : here.get(this.about.example); // a feature runs the check below it
      if (!check?.about.check) return;
      // An edited check can patch the package, so it does not speak for a chapter or a feature.
      const results = check.id in this.#sent ? {} : { ...this.#groups };
      const passed = this.#passed;
      if (passed !== undefined) results[check.id] = { passed, summary: passed ? "passed" : "not yet" };
      verdicts.remember({ cell: check.id, results, uses: this.#checkUses }, this.#sent);
      if (check !== this && !check.running) check.clearResult();
    }

    #showVerdict() {
      const { kind } = work.entryOf(this.id);
      const isAnswer = work.book.checks.some(({ name }) => name === this.id);
      const verdict = isAnswer && !isEdited(this) ? undefined : verdicts.of(this.id);
      const hasEdits = kind === "example" && this.root.matches(".kcm-affected");
      const isRunning = this.result.hasAttribute("aria-busy");
      showVerdict(this.#verdict, isRunning ? undefined : verdict, this.root.matches(".kcm-has-result"), hasEdits);
      if (verdict && !verdict.isCurrent && /^(Passed|Not yet)/.test(this.status.textContent)) this.say("");
      this.root.classList.toggle("kcm-has-verdict", Boolean(this.#verdict.textContent));
    }

    // Python assembles the text from the cells above, without running this one.
    async #startFromMyCode(started) {
      const message = this.startRun();
      message.request = JSON.stringify({ ...JSON.parse(message.request), starter: true });
      let code;
      clear(this.result);
      await ask(message, { started, output: (item) => (item.starter ? (code = item.starter) : this.show(item)) });
      this.linkCells();
      if (!code) {
        this.offerWayOut();
        return "Failed. See the error below.";
      }
      this.replaceDraft({ code, base: this.original, edition });
      this.root.scrollIntoView({ block: "start", behavior: "instant" });
      return "These are your current versions. Change them, and run the cell.";
    }

    async run(started) {
      this.#groups = {};
      this.#passed = undefined;
      this.#verdict.textContent = "";
      const needsNotebooks = /download_(project|work)/.test(this.source);
      const collected = needsNotebooks ? await (await importBundle("transfer")).collect(work) : undefined;
      this.#notebooks = collected?.files;
      const failure = await super.run(started);
      for (const warning of collected?.warnings ?? []) this.show({ warning });
      this.linkCells();
      const hasFailedRule = this.#passed === false && Object.keys(this.#groups).length > 0;
      if (hasFailedRule || this.result.querySelector(".kcm-problem")) this.offerWayOut();
      this.#rememberVerdicts();
      for (const cell of here.values()) { // the reader may correct a cell, and run only a later one
        const isCorrected = !failure && cell.#sent[cell.id] !== this.#sent[cell.id];
        if (isCorrected && !cell.running && cell.result.querySelector(".kcm-problem")) cell.clearResult();
      }
      announce();
      if (failure || !this.header) return failure;
      if (this.result.querySelector(".kcm-notice")) return "The package loads, but see the warning below.";
      return this.about.example ? "The package loads. The result of the next example is below." : "Checked. The syntax is valid, and every name is defined.";
    }

    show(item) {
      if (item.merged) {
        for (const [id, draft] of Object.entries(item.merged)) {
          if (!isEdited({ id }) || draftOf(id).code !== this.#sent[id]) continue;
          store.replace(work.keyOf(id), draft);
          this.#sent[id] = draft.code;
          here.get(id)?.load();
        }
        return;
      }
      if (item.uses) return this.#uses.add(item.uses);
      if (item.groups) this.#groups = item.groups;
      if ("verdict" in item) this.#passed = item.verdict && this.#passed !== false;
      if ("verdict" in item || item.groups) this.#checkUses = [...this.#uses]; // a blank goes on to an example
      if (item.groups) return;
      if (item.warning) return this.result.appendChild(make("p", undefined, "kcm-notice")).append(...withLinks(item.warning));
      if (item.section) return this.result.appendChild(make("p")).append("See ", sectionLink(item), ".");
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
      if (!finished) this.offerWayOut();
      if (!finished) return "Failed. Fix the error below, and then move a control.";
      return edits(this.upToHere).length ? "Computed with your edits." : "Computed in your browser.";
    }
  }

  document.addEventListener("kcm-drafts", () => {
    const [first] = edits();
    const affected = new Set(first ? index.slice(index.indexOf(first)).map(({ id }) => id) : []);
    for (const [id, cell] of here) cell.root.classList.toggle("kcm-affected", affected.has(id));
  });
  // After a load or a choice in the panel, any result may be from code that is no longer in use.
  document.addEventListener("kcm-replaced", () => here.forEach((cell) => cell.running || cell.clearResult()));
  for (const controls of document.querySelectorAll(".kcm-live-cell")) {
    const entry = index.find(({ id }) => id === controls.dataset.id);
    const isWidget = entry.kind === "widget" && controls.closest(".cell").querySelector(".kcm-explorer");
    here.set(entry.id, new (isWidget ? WidgetCell : entry.kind === "blank" ? BlankCell : ChapterCell)(controls, entry));
  }
  for (const cell of here.values()) cell.load();
  isLoaded = true;
  announce();
  // With a keyboard, one copies from the editor itself, so these buttons would only add tab stops.
  addEventListener("load", () => document.querySelectorAll(".cell .copybtn").forEach((button) => { button.tabIndex = -1; }));

  window.kcmChapter = { index, draftOf, link, cells: here };
})();
