// Makes a highlighted code block editable. A transparent <textarea> covers the block, so selection,
// undo, input methods and screen readers work as they do in any form.
(() => {
  "use strict";
  const HIGHLIGHTER = new URL("live/prism.mjs", document.currentScript.src);
  const INDENT = "    ";
  // Prism's token types as Pygments classes, which the theme colours in light and dark mode.
  const CLASSES = {
    "boolean": "kc", "builtin": "nb", "class-name": "nc", "comment": "c1", "decorator": "nd",
    "function": "nf", "keyword": "k", "number": "mi", "operator": "o", "string": "s2",
    "triple-quoted-string": "s2",
  };

  function render(token) {
    if (typeof token === "string") return token;
    const span = document.createElement("span");
    span.className = CLASSES[token.type] ?? "";
    span.append(...[token.content].flat().map(render));
    return span;
  }

  const withoutStringsAndComment = (line) =>
    line.replace(/(["'])(?:\\.|(?!\1)[^\\])*\1|#.*/g, (_, quote) => (quote ? "_" : "")).trim();

  // The indentation of the line that follows this one.
  function nextIndent(line) {
    const [indent] = line.match(/^[ \t]*/);
    const code = withoutStringsAndComment(line);
    if (/[:([{]$/.test(code)) return indent + INDENT;
    if (/^(return|raise|pass|break|continue)\b(?!.*[,\\]$)/.test(code)) return indent.slice(INDENT.length);
    return indent;
  }

  const CONTEXT = 1; // unchanged lines that stay visible next to a change
  const SHORTEST_FOLD = 4;

  // Returns the first line and the length of each run of lines that can be folded.
  function foldsOf(lines, { changed, removed }) {
    const isAtRemoval = (i) => removed.some(([next]) => next === i || next === i + 1);
    const stays = (line, i) => /^\s*(async def|def|class) /.test(line) || isAtRemoval(i) || changed.slice(Math.max(i - CONTEXT, 0), i + CONTEXT + 1).includes(true);
    const runs = lines.map((line, i) => (stays(line, i) ? " " : "x")).join("").matchAll(new RegExp(`x{${SHORTEST_FOLD},}`, "g"));
    return [...runs].map((run) => [run.index, run[0].length]);
  }

  window.KcmEditor = class {
    field = document.createElement("textarea");
    #gutter = document.createElement("div");
    #lines;
    #findChanges;
    #pre;
    #root;
    #folds = [];
    #removals = []; // for each removed line that is shown in place, the index of the next line
    #removedList = Object.assign(document.createElement("details"), { className: "kcm-removed-list", hidden: true });
    #firstLine;
    #prism;
    #loading;
    // False until the reader clicks or types, so that tabbing through the page changes no code.
    #tabIndents = false;

    constructor(pre, firstLine) {
      this.#pre = pre;
      this.#firstLine = firstLine;
      const { field } = this;
      const attributes = { wrap: "off", spellcheck: "false", autocapitalize: "off", autocomplete: "off", autocorrect: "off" };
      for (const [name, value] of Object.entries(attributes)) field.setAttribute(name, value);
      field.value = pre.textContent.trimEnd();

      const [root, scroller, layers] = ["kcm-editor", "kcm-editor-scroller", "kcm-editor-layers"]
        .map((className) => Object.assign(document.createElement("div"), { className }));
      this.#root = root;
      this.#gutter.className = "kcm-editor-gutter";
      for (const node of [pre, this.#gutter]) node.setAttribute("aria-hidden", "true");
      pre.replaceWith(root);
      layers.append(pre, field);
      scroller.append(layers);
      root.append(this.#gutter, scroller);
      this.#lines = [...pre.children]; // see kcm_lines.js
      this.#numberLines();

      field.addEventListener("input", () => this.#paint());
      field.addEventListener("keydown", (event) => this.#onKey(event));
      field.addEventListener("focus", () => {
        this.#showOnlyText();
        this.#loadHighlighter();
      });
      addEventListener("beforeprint", () => this.#unfold());
      pre.addEventListener("click", (event) => this.#editAt(event));
      field.addEventListener("pointerdown", () => { this.#tabIndents = true; });
      field.addEventListener("blur", () => { this.#tabIndents = false; });
    }

    // Sets the text without taking the focus or firing an input event.
    load(text) {
      this.#showOnlyText();
      this.field.value = text;
      this.#paint();
      this.#loadHighlighter();
    }

    // Marks lines from now on. `find` takes the lines, and returns the result of `compareLines`.
    // Long runs of unchanged lines are folded until the editor gets the focus or another text.
    markChanges(find) {
      this.#findChanges = find;
      const lines = this.field.value.split("\n");
      this.#folds = foldsOf(lines, find(lines));
      for (const [first, length] of this.#folds) {
        // The label is an attribute, so that the block's text stays the same as the code.
        const label = Object.assign(document.createElement("span"), { className: "kcm-fold" });
        label.dataset.text = `⋯ ${length} unchanged lines`;
        this.#lines[first].before(label);
        for (const line of this.#lines.slice(first, first + length)) line.classList.add("kcm-folded");
      }
      for (const [next, text] of find(lines).removed) {
        const line = Object.assign(document.createElement("span"), { className: "kcm-removed" });
        line.dataset.text = text;
        line.style.setProperty("--kcm-indent", `${text.search(/\S/)}ch`);
        this.#pre.insertBefore(line, this.#lines[next] ?? null);
        this.#removals.push(next);
      }
      this.#removedList.append(document.createElement("summary"), document.createElement("div"));
      this.#root.after(this.#removedList);
      this.#numberLines();
    }

    // The <textarea> has no room for removed lines, so during an edit they are listed below it.
    #showOnlyText() {
      for (const line of this.#pre.querySelectorAll(".kcm-removed")) line.hidden = true;
      this.#removals = [];
      this.#unfold();
    }

    #unfold() {
      this.#folds = [];
      for (const label of this.#pre.querySelectorAll(".kcm-fold")) label.hidden = true;
      for (const line of this.#lines) line.classList.remove("kcm-folded");
      this.#numberLines();
    }

    // Sets the text as an edit that Ctrl+Z can undo.
    replaceAll(text) {
      this.field.focus({ preventScroll: true });
      this.#replace(0, this.field.value.length, text);
    }

    // On a phone, the block has hanging indents until it has the focus. A <textarea> cannot have
    // them, nor folds, so it would put the caret in the wrong place.
    #editAt({ clientX: x, clientY: y, target }) {
      if (target.matches(".kcm-fold, .kcm-removed")) return this.#unfold();
      const caret = document.caretPositionFromPoint?.(x, y) ?? document.caretRangeFromPoint(x, y);
      const before = new Range();
      before.setStart(this.#pre, 0);
      before.setEnd(caret.offsetNode ?? caret.startContainer, caret.offset ?? caret.startOffset);
      const { length } = before.toString();
      const { top } = target.getBoundingClientRect();
      this.field.setSelectionRange(length, length);
      this.field.focus({ preventScroll: true });
      scrollBy({ top: target.getBoundingClientRect().top - top, behavior: "instant" });
    }

    #replace(start, end, text) {
      this.field.setSelectionRange(start, end);
      // Although it is deprecated, execCommand is the only way to edit that keeps the undo history.
      if (document.execCommand(text ? "insertText" : "delete", false, text)) return;
      this.field.setRangeText(text, start, end, "end");
      this.field.dispatchEvent(new Event("input"));
    }

    #loadHighlighter() {
      if (location.protocol === "file:") return; // browsers do not import modules from files
      this.#loading ??= import(HIGHLIGHTER).then((module) => {
        this.#prism = module.default;
        this.#paint();
      }, () => { /* editing works without colours */ });
    }

    #paint() {
      const text = `${this.field.value}\n`;
      const painted = new DocumentFragment();
      for (const token of this.#prism?.tokenize(text, this.#prism.languages.python) ?? [text]) painted.append(render(token));
      this.#pre.replaceChildren(painted);
      this.#lines = window.kcmSplitLines(this.#pre);
      this.#numberLines();
    }

    #numberLines() {
      const lines = this.field.value.split("\n");
      const { changed, removed } = this.#findChanges?.(lines) ?? {};
      this.#root.classList.toggle("kcm-has-folds", this.#folds.length + this.#removals.length > 0);
      const numbers = lines.map((_, i) => this.#firstLine + i);
      const labels = numbers.map((n, i) => (changed ? `${n} ${changed[i] ? "+" : " "}` : n));
      for (const next of this.#removals) labels[next] = next in labels ? `−\n${labels[next]}` : "−";
      for (const [first, length] of [...this.#folds].reverse()) labels.splice(first, length, " ");
      this.#gutter.textContent = labels.join("\n");
      this.#lines.forEach((line, i) => {
        line.dataset.number = numbers[i] ?? "";
        line.classList.toggle("kcm-changed", Boolean(changed?.[i]));
      });
      if (!changed) return;
      this.#removedList.hidden = !removed.length || this.#removals.length > 0;
      this.#removedList.firstChild.textContent = `Removed lines: ${removed.length}`;
      this.#removedList.lastChild.textContent = removed.map(([, text]) => text).join("\n");
      this.field.setAttribute("aria-label", `Python code. Changed lines: ${numbers.filter((_, i) => changed[i]).join(", ") || "none"}`);
    }

    #onKey(event) {
      const { key, shiftKey } = event;
      if (event.isComposing || event.ctrlKey || event.metaKey || event.altKey || key === "Shift") return;
      if (key !== "Tab") this.#tabIndents = key !== "Escape";
      const { value, selectionStart: start, selectionEnd: end } = this.field;
      const before = value.slice(0, start).split("\n").pop();
      const pastStop = before.length % INDENT.length;
      if (key === "Enter" && !shiftKey) {
        this.#replace(start, end, `\n${nextIndent(before)}`);
        this.field.closest(".kcm-editor-scroller").scrollLeft = 0;
      } else if (key === "Backspace" && start === end && /^ +$/.test(before)) {
        this.#replace(start - (pastStop || INDENT.length), end, "");
      } else if (key === "Tab" && this.#tabIndents) {
        if (start === end && !shiftKey) this.#replace(start, end, INDENT.slice(pastStop));
        else this.#shiftLines(start - before.length, shiftKey);
      } else {
        return;
      }
      event.preventDefault();
    }

    #shiftLines(from, dedent) {
      const { value, selectionStart: start, selectionEnd: end } = this.field;
      // A selection that ends at the start of a line does not include that line.
      const to = `${value}\n`.indexOf("\n", end > start ? end - 1 : end);
      const lines = value.slice(from, to);
      const shifted = dedent ? lines.replace(/^( {1,4}|\t)/gm, "") : lines.replace(/^(?=.)/gm, INDENT);
      if (shifted === lines) return;
      this.#replace(from, to, shifted);
      const newEnd = Math.max(from, end + shifted.length - lines.length);
      this.field.setSelectionRange(start === end ? newEnd : from, newEnd);
    }
  };
})();
