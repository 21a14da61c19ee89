// Draws each tree of calls on the page that has not been drawn yet. All of its data is inserted as text.
import { button, make } from "./elements.mjs";
import { Pane } from "./pane.mjs";

(() => {
  class Tree {
    constructor(root, recording) {
      const { lines, functions, unfold, needWorkers, notes } = recording;
      this.needWorkers = needWorkers;
      this.lines = lines;
      this.functions = functions;
      this.all = [];
      this.#link(lines, undefined, 0);
      if (lines.length) this.#build(root, unfold, new Pane(recording, lines[0]));
      root.append(...notes.map((note) => make("p", "note", note)));
    }

    #link(lines, parent, depth) {
      for (const line of lines) {
        Object.assign(line, { parent, root: parent?.root ?? line, depth, children: line.children ?? [], about: this.functions[line.function] });
        this.all.push(line);
        this.#link(line.children, line, depth + 1);
      }
    }

    #build(root, unfold, pane) {
      const search = Object.assign(make("input"), { type: "search", placeholder: "Find a call", spellcheck: false, autocapitalize: "off" });
      search.setAttribute("aria-label", "Find a call by its Go name");
      search.addEventListener("input", () => this.#find(search.value.trim().toLowerCase()));
      search.addEventListener("keydown", ({ key }) => key === "Enter" && this.#nextMatch());
      this.status = make("span", "status");
      this.status.setAttribute("role", "status");
      const bar = make("div", "bar");
      bar.append(search, button("Unfold all", () => this.#unfoldAll(true)), button("Fold all", () => this.#unfoldAll(false)), this.status);

      this.list = make("div", "tree");
      this.list.setAttribute("role", "tree");
      this.list.setAttribute("aria-label", "Calls. The arrow keys move, fold and unfold.");
      this.list.addEventListener("keydown", (event) => this.#onKey(event));
      this.pane = pane;
      const panes = make("div", "panes");
      panes.append(this.list, pane.element);
      root.append(bar, panes);

      this.matches = new Set(this.all.filter(({ about }) => unfold.includes(about.name) || unfold.includes(about.fullName)));
      const [first] = this.matches;
      this.#draw(first ?? this.lines[0]);
      // A notebook can attach its output to the page later, and until then nothing scrolls.
      const observer = new ResizeObserver(() => {
        if (!this.list.clientHeight) return;
        observer.disconnect();
        pane.scrollToFirstStatement();
        this.#center();
      });
      observer.observe(this.list);
    }

    #draw(selected) {
      const visible = (lines) => lines.flatMap((line) => [line, ...(line.unfolded ? visible(line.children) : [])]);
      const hadFocus = this.list.contains(document.activeElement);
      const { scrollTop } = this.list;
      this.visible = visible(this.lines);
      const rows = document.createDocumentFragment();
      for (const line of this.visible) {
        // A root sticks to the top of the tree while any of its branch is in view.
        if (!line.depth) rows.appendChild(make("div", "branch")).setAttribute("role", "none");
        rows.lastChild.append(line.row = this.#row(line));
      }
      this.list.replaceChildren(rows);
      this.list.scrollTop = scrollTop;
      while (!this.visible.includes(selected)) selected = selected.parent;
      this.#select(selected, hadFocus);
    }

    #row(line) {
      const row = make("div", "row");
      row.setAttribute("role", "treeitem");
      row.setAttribute("aria-level", line.depth + 1);
      if (line.children.length) row.setAttribute("aria-expanded", Boolean(line.unfolded));
      row.tabIndex = -1;
      row.style.setProperty("--depth", line.depth);
      const arrow = make("span", "arrow");
      arrow.setAttribute("aria-hidden", "true");
      const text = make("span", "text");
      if (!line.depth) text.append(make("span", "when", `${line.time.toFixed(3)} s · ${line.about.subject}`), " ");
      text.append(make(this.matches.has(line) ? "mark" : "span", "name", line.about.name), make("wbr"), `(${line.arguments ?? ""})`);
      if (line.result) text.append(" ", make("span", /^error\b|, error: /.test(line.result) ? "error" : "result", `→ ${line.result}`));
      const requests = line.unfolded ? line.requests : line.allRequests;
      if (requests) text.append(" ", make("span", "requests", requests));
      if (line.times) text.append(make("span", "times", line.times));
      if (line.batch) text.append(" ", make("span", "when", `in batch ${line.batch}`));
      if (line.depth && line.time !== line.parent.time) text.append(" ", make("span", "when", `at ${line.time.toFixed(3)} s`));
      row.append(arrow, text);
      // The first click on a name only shows its code, so that an unfolded branch stays open.
      row.addEventListener("click", ({ target }) => {
        if (target === arrow || !line.unfolded || line === this.selected) this.#toggle(line);
        this.#select(line, true);
      });
      return row;
    }

    #toggle(line) {
      if (!line.children.length) return;
      line.unfolded = !line.unfolded;
      this.#draw(line);
      this.#uncover();
    }

    // Scrolls up if the selected row is above the tree's view, or behind its root.
    #uncover() {
      const { row, root, depth } = this.selected;
      const top = depth ? row.offsetTop - root.row.offsetHeight : row.parentNode.offsetTop;
      this.list.scrollTop = Math.min(this.list.scrollTop, top);
    }

    #select(line, focus) {
      this.selected?.row.removeAttribute("aria-selected");
      if (this.selected) this.selected.row.tabIndex = -1;
      line.row.setAttribute("aria-selected", "true");
      line.row.tabIndex = 0;
      if (focus) line.row.focus({ preventScroll: true });
      this.pane.show(line);
      this.selected = line;
    }

    #onKey(event) {
      const { selected: line, visible } = this;
      const index = visible.indexOf(line);
      if (event.altKey || event.ctrlKey || event.metaKey || event.shiftKey) return;
      let next;
      switch (event.key) {
        case "ArrowDown": next = visible[index + 1]; break;
        case "ArrowUp": next = visible[index - 1]; break;
        case "Home": next = visible[0]; break;
        case "End": next = visible.at(-1); break;
        case "ArrowRight":
          if (line.unfolded) next = line.children[0];
          else this.#toggle(line);
          break;
        case "ArrowLeft":
          if (line.unfolded && line.children.length) this.#toggle(line);
          else next = line.parent;
          break;
        case "Enter":
        case " ": this.#toggle(line); break;
        default: return;
      }
      event.preventDefault();
      event.stopPropagation(); // the site's theme turns the page on the left and right arrows
      if (next) this.#select(next, true);
      this.#uncover();
      this.selected.row.scrollIntoView({ block: "nearest" });
    }

    #unfoldAll(unfolded) {
      for (const line of this.all) line.unfolded = unfolded;
      this.#draw(this.selected);
      this.#center();
    }

    #find(text) {
      const hasText = (name) => name.toLowerCase().includes(text);
      const isText = (name) => name.toLowerCase() === text;
      this.matches = new Set(this.all.filter(({ about }) => text && (hasText(about.name) || about.keywords.some(isText))));
      if (this.matches.size) for (const line of this.all) line.unfolded = false;
      for (const match of this.matches) {
        for (let line = match.parent; line; line = line.parent) line.unfolded = true;
      }
      const [first] = this.matches;
      this.#draw(first ?? this.selected);
      this.#center();
      if (!text) this.status.textContent = "";
      else if (first) this.status.textContent = `1 of ${this.matches.size}. Enter finds the next.`;
      else if (this.needWorkers.some(hasText)) this.status.textContent = "Pass workers=True to record the worker loop.";
      else this.status.textContent = "No such call.";
    }

    #nextMatch() {
      const matches = [...this.matches];
      if (!matches.length) return;
      const index = (matches.indexOf(this.selected) + 1) % matches.length;
      for (let line = matches[index].parent; line; line = line.parent) line.unfolded = true;
      this.#draw(matches[index]);
      this.#center();
      this.status.textContent = `${index + 1} of ${matches.length}.`;
    }

    // Scrolls only the tree, and not the page.
    #center() {
      const { row, depth } = this.selected;
      const lowest = depth ? row.offsetTop - 0.35 * this.list.clientHeight : 0;
      this.list.scrollTop = Math.max(row.parentNode.offsetTop - 0.15 * this.list.clientHeight, lowest);
      this.#uncover();
    }
  }

  for (const root of document.querySelectorAll(".kcm-calls:not([data-drawn])")) {
    root.dataset.drawn = "";
    new Tree(root, JSON.parse(root.querySelector(".kcm-data").textContent));
  }
})();
