// Highlights Python with the classes of Pygments, which the theme colors in light and dark mode.
import { highlightCode, tagHighlighter, tags } from "@lezer/highlight";
import { parser } from "@lezer/python";
import { make } from "./page.mjs";

export const highlighter = tagHighlighter([
  { tag: tags.keyword, class: "k" },
  { tag: [tags.bool, tags.null], class: "kc" },
  { tag: tags.operatorKeyword, class: "ow" },
  { tag: tags.operator, class: "o" },
  { tag: tags.punctuation, class: "p" },
  { tag: tags.comment, class: "c1" },
  { tag: [tags.string, tags.escape], class: "s2" },
  { tag: tags.number, class: "mi" },
  { tag: tags.meta, class: "nd" },
  { tag: tags.name, class: "n" },
  { tag: tags.function(tags.definition(tags.variableName)), class: "nf" },
  { tag: tags.definition(tags.className), class: "nc" },
]);

/** @param {string} code */
export function highlight(code) {
  const tokens = new DocumentFragment();
  highlightCode(
    code,
    parser.parse(code),
    highlighter,
    (text, classes) => tokens.append(classes ? make("span", text, ...classes.split(" ")) : text),
    () => tokens.append("\n"),
  );
  return tokens;
}
