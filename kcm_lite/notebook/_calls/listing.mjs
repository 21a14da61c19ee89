// Draws highlighted source code.
import { make } from "./elements.mjs";
import { tokenize } from "./tokens.mjs";

const TAB_SIZE = 2;

/**
 * @param {string} source
 * @param {RegExp} language
 * @param {number[]} skipped The lines to dim, counting from 0.
 */
export function listing(source, language, skipped = []) {
  const block = make("div", "listing");
  block.style.tabSize = String(TAB_SIZE);
  for (const [index, tokens] of tokenize(source.trimEnd(), language).entries()) {
    const line = make("div", skipped.includes(index) ? "skipped" : "");
    line.append(...tokens.map(({ kind, text }) => (kind ? make("span", kind, text) : text)));
    // A long line wraps, and continues to the right of its own indentation.
    const indentation = /^\s*/.exec(tokens[0]?.text ?? "")?.[0] ?? "";
    const columns = indentation.replaceAll("\t", " ".repeat(TAB_SIZE)).length;
    line.style.setProperty("--hang", `${columns + 4}ch`);
    line.append("\n");
    block.append(line);
  }
  return block;
}

/**
 * Returns a box for listings that the keyboard can scroll.
 * @param {string} label
 * @param {Node[]} content
 */
export function sourceBox(label, content) {
  const box = Object.assign(make("div", "source"), { tabIndex: 0 });
  box.setAttribute("role", "region");
  box.setAttribute("aria-label", label);
  box.append(...content);
  return box;
}
