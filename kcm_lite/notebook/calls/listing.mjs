// Draws highlighted source code.
import { make } from "./elements.mjs";
import { tokenize } from "./tokens.mjs";

const TAB_SIZE = 2;

/**
 * @param {string} source
 * @param {RegExp} language
 * @param {number} first The number of its first line.
 * @param {number[]} skipped The lines to dim, counting from 0.
 */
export function listing(source, language, first, skipped = []) {
  const block = make("div", "listing");
  block.style.tabSize = String(TAB_SIZE);
  for (const [index, tokens] of tokenize(source.trimEnd(), language).entries()) {
    const line = make("div", skipped.includes(index) ? "skipped" : "");
    // The style sheet draws the number, so that copied code does not include it.
    const number = make("span", "line-number");
    number.dataset.number = String(first + index);
    number.setAttribute("aria-hidden", "true");
    line.append(number, ...tokens.map(({ kind, text }) => (kind ? make("span", kind, text) : text)));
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

/**
 * Scrolls a line's box, but not the page.
 * @param {Element | undefined} line
 * @param {number} share The share of the box's height that is left above the line.
 */
export function scrollToLine(line, share = 0) {
  const box = line?.closest(".kcm-calls-source");
  if (!line || !box) return;
  box.scrollTop += line.getBoundingClientRect().top - box.getBoundingClientRect().top - share * box.clientHeight;
}

/**
 * Changes the layout, and keeps the same line at the top of each box although lines wrap anew.
 * @param {Element} root
 * @param {() => void} change
 */
export function keepingLines(root, change) {
  const lines = [...root.querySelectorAll(".kcm-calls-source")].map((box) => {
    const { top } = box.getBoundingClientRect();
    return [...box.querySelectorAll(".kcm-calls-listing > div")].find((line) => line.getBoundingClientRect().top > top - 2);
  });
  change();
  for (const line of lines) scrollToLine(line);
}
