// Marks the lines that lead to a call's children, and scrolls both listings to one child.
import { button, make } from "./elements.mjs";
import { scrollToLine } from "./listing.mjs";

/** @typedef {"Python" | "Go"} Language */
/** @typedef {{ name: string, line: Element }} Mark */

const SHARE_ABOVE = 0.3;

export class Marks {
  element = make("div", "children");
  #buttons = make("div", "child-buttons");
  #status = make("p", "aside");
  /** @type {Map<Language, (Mark & { label: Element })[]>} */
  #marks = new Map();
  #chosen = "";
  #repeats = 0;

  constructor() {
    this.#buttons.setAttribute("role", "group");
    this.#buttons.setAttribute("aria-label", "Scroll to a child call");
    this.#status.setAttribute("aria-live", "polite");
    this.element.append(this.#buttons, this.#status);
  }

  /** @param {string[]} names The children of a newly selected call. */
  list(names) {
    this.#chosen = "";
    this.element.hidden = !names.length;
    this.#status.textContent = "Select a child call to scroll to it.";
    this.#buttons.replaceChildren(...[...new Set(names)].map((name) => button(name, () => this.#choose(name))));
  }

  /** @param {Language} language */
  clear(language) {
    for (const { line, label } of this.#marks.get(language) ?? []) {
      line.removeAttribute("aria-current");
      label.remove();
    }
    this.#marks.delete(language);
  }

  /**
   * @param {Language} language
   * @param {Mark[]} marks
   */
  set(language, marks) {
    this.clear(language);
    const distinct = marks.filter((mark) => mark === marks.find(({ name, line }) => name === mark.name && line === mark.line));
    this.#marks.set(language, distinct.map(({ name, line }) => {
      // The style sheet draws the label, so that copied code does not include it.
      const label = button("", () => this.#choose(name, line));
      label.setAttribute("aria-label", name);
      line.lastChild?.before(label);
      return { name, line, label };
    }));
    if (this.#chosen) this.#scroll();
  }

  /**
   * @param {string} name
   * @param {Element} [clickedLine]
   */
  #choose(name, clickedLine) {
    this.#repeats = name === this.#chosen ? this.#repeats + 1 : 0;
    this.#chosen = name;
    for (const each of this.#buttons.children) each.setAttribute("aria-current", String(each.textContent === name));
    this.#scroll(clickedLine);
  }

  /** @param {Element} [clickedLine] */
  #scroll(clickedLine) {
    const sentences = [];
    let hasMore = false;
    for (const [language, marks] of this.#marks) {
      for (const { line } of marks) line.removeAttribute("aria-current");
      const lines = marks.filter(({ name }) => name === this.#chosen).map(({ line }) => line);
      if (!lines.length) {
        sentences.push(`The ${language} calls it indirectly, so no line is marked.`);
        continue;
      }
      const line = lines.find((each) => each === clickedLine) ?? lines[this.#repeats % lines.length];
      line.setAttribute("aria-current", "true");
      scrollToLine(line, SHARE_ABOVE);
      const position = lines.length > 1 ? ` (${lines.indexOf(line) + 1} of ${lines.length})` : "";
      sentences.push(`${language} line ${line.firstElementChild?.getAttribute("data-number")}${position}.`);
      hasMore ||= lines.length > 1;
    }
    if (hasMore) sentences.push("Select it again for the next.");
    this.#status.textContent = sentences.join(" ");
  }
}
